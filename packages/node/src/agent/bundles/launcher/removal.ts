/**
 * Takes a role off its host (docs/internals/bundles.md). Each kind of component has a remover, which is planned, journaled
 * and verified as a planner is. The order is that of the installation, reversed, so that a service stops before what it needs goes.
 * But sudo and ssh come first: their guard may refuse, and then no service has been stopped in vain.
 */
import { rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Component, ComponentKind } from "@aether/core/internal/bundles/format/role-index";
import { listFolder, makeFolder } from "@aether/system/internal/durable-file";
import type { LauncherHost, Step } from "./component.ts";
import { converge, describeStep, plan, type Work } from "./converge.ts";
import type { PlannedStep } from "./events.ts";
import type { Journal } from "./journal.ts";
import { originalPath, planOriginalFiles, readOriginals } from "./originals.ts";
import { replaceFile } from "./replace-file.ts";
import { lockState, stateFolder, statePath } from "./state.ts";

export interface Remover {
  /** Changes nothing. The component is removed when it returns no step. */
  readonly plan?: (component: Component, host: LauncherHost) => Promise<readonly Step[]>;
  /** What stays on the host, and how a person removes it. */
  readonly listKept?: (component: Component, host: LauncherHost) => Promise<readonly string[]> | readonly string[];
}

/** Not partial: a new kind of component must say what becomes of it. */
export type Removers = Readonly<Record<ComponentKind, Remover>>;

/** Copies of the files that somebody had changed, and that a removal has replaced or removed, and of the host's own that have not returned. */
export const changedFolder = `${stateFolder}/changed`;

const guardedKinds: readonly ComponentKind[] = ["sudoers", "ssh"];

export class Removal {
  readonly #work: Work;
  readonly #removers: Removers;
  readonly #components: readonly Component[];

  /** `host.index` is the installed bundle. */
  constructor({ removers, ...parts }: Pick<Work, "host" | "store" | "emit"> & { readonly removers: Removers }) {
    const reversed = parts.host.index.components.toReversed().filter(({ kind }) => removers[kind].plan !== undefined);
    const planners = Object.fromEntries(reversed.map(({ kind }) => [kind, removers[kind].plan]));
    const isGuarded = ({ kind }: Component): boolean => guardedKinds.includes(kind);
    this.#work = { ...parts, planners, claims: {}, previous: undefined };
    this.#removers = removers;
    this.#components = [...reversed.filter(isGuarded), ...reversed.filter((component) => !isGuarded(component))];
  }

  async plan(): Promise<readonly PlannedStep[]> {
    const steps: PlannedStep[] = [];
    for (const component of this.#components)
      steps.push(...(await plan(this.#work, component)).map((step) => describeStep(component.kind, step)));
    this.#work.emit({ type: "planned", steps });
    return steps;
  }

  /** Rejects if a guard would refuse. It takes the lock, because a run that begins meanwhile would use the same scratch files. */
  async tryOut(): Promise<void> {
    let { host } = this.#work;
    const release = await lockState(host.root, "exclusive");
    try {
      for (const component of this.#components.filter(({ kind }) => guardedKinds.includes(kind)))
        for (const { tryOut } of await plan(this.#work, component)) host = (await tryOut?.(host)) ?? host;
    } finally {
      await rm(statePath(host.root, "scratch"), { recursive: true, force: true }).catch(() => undefined);
      await release();
    }
  }

  async apply(journal: Journal): Promise<void> {
    for (const component of this.#components) await converge(this.#work, journal, component);
    await this.#saveOriginals();
  }

  /** Where the role's file stays, the launcher has the only copy of the host's own, and deletes its copies after the removal. */
  async #saveOriginals(): Promise<void> {
    const { host } = this.#work;
    const { files } = await readOriginals(host.root);
    const replaced = Object.keys(files).filter((path) => files[path] !== null);
    for (const path of (await planOriginalFiles(host, replaced)).keys()) {
      const original = files[path];
      if (original == null) continue;
      const isCopy = "copy" in original;
      const saved = join(host.root, changedFolder, `${path}.original${isCopy ? `-${original.digest.slice(7, 15)}` : ""}`);
      await makeFolder(join(host.root, changedFolder), 0o700);
      await makeFolder(dirname(saved), 0o700);
      await replaceFile(saved, isCopy ? { copyOf: originalPath(host.root, original.copy) } : original, original.mode, original);
    }
  }

  async listKept(): Promise<readonly string[]> {
    const { host } = this.#work;
    const kept: string[] = [];
    for (const component of host.index.components)
      kept.push(...((await this.#removers[component.kind].listKept?.(component, host)) ?? []));
    if ((await listFolder(join(host.root, changedFolder))).length > 0)
      kept.push(`copies of changed or replaced files, in ${changedFolder}`);
    return kept;
  }
}
