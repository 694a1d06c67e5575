/** One source's repository on the leader: from the remote's head to the commit's outcome in the log. */
import { join } from "node:path";
import type { Command } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { failpoints } from "@aether/core/internal/kernel/failpoint";
import type { World } from "@aether/core/internal/kernel/world";
import { findMention } from "@aether/core/internal/sources/file/foreign";
import { placeAt } from "@aether/core/internal/sources/file/read";
import type { CommitAnswer } from "@aether/core/internal/sources/git-source/apply-commit";
import {
  ApplyGitCommit,
  RecordGitFetch,
  RefuseGitCommit,
  type Comparison,
  type Mention,
  type Neighbour,
} from "@aether/core/internal/sources/git-source/commands";
import { faultsMax, type Commit, type Faults, type Pin } from "@aether/core/internal/sources/git-source/events";
import { listDropped, listNeighbours } from "@aether/core/internal/sources/git-source/handover";
import { cutLine, cutLines } from "@aether/core/internal/sources/git-source/lines";
import { listOverridden } from "@aether/core/internal/sources/git-source/overrides";
import { needsReapply } from "@aether/core/internal/sources/git-source/progress";
import type { DriftPatch } from "@aether/core/internal/sources/git-source/routes";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { actorOf, type GitSource } from "@aether/core/internal/sources/git-source/state";
import { parseId, type DeclaredObject } from "@aether/core/internal/sources/object/object";
import { artifacts, tagsFor } from "@aether/core/internal/workloads/artifact/state";
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import type { Answer } from "@aether/store/internal/types";
import { InputFault } from "../../base/process/input-fault.ts";
import { FileReader } from "./commit-files.ts";
import { parseCommit } from "./commit-header.ts";
import { AgeKeyFault } from "./commit-rules.ts";
import { CommitTree } from "./commit-tree.ts";
import { compareWithBase, withUnaskedChanges, type ComparedCommits } from "./compare-base.ts";
import { makeDriftPatch, proposePatch } from "./drift-patch.ts";
import { Mirror } from "./mirror.ts";
import { Pinner, withArtifactFile, type PinnerParts } from "./pins.ts";
import { placedText, readCommit, type Reading, type SecretPorts } from "./read-commit.ts";
import { readNeighbours } from "./read-neighbours.ts";
import { GitFault, runGit } from "./run-git.ts";

export interface RepositoryPorts extends SecretPorts {
  readonly world: World;
  /** Cluster time. */
  readonly clock: () => number;
  /** As the member, unless an actor is given. */
  readonly submit: (command: Command, actor?: Identity) => Promise<Answer>;
  /** Each throws an InputFault. */
  readonly resolveImage: (name: string, spec: SourceSpec, signal: AbortSignal) => Promise<string>;
  readonly readImageSettings: (reference: string, spec: SourceSpec, signal: AbortSignal) => Promise<ImageSettings>;
  readonly storeArtifact: (path: string, digest: string, actor: Identity, signal: AbortSignal) => Promise<void>;
}

/** Call one method at a time. */
export class Repository {
  readonly #folder: string;
  readonly #ports: RepositoryPorts;
  readonly #digests: PinnerParts["digests"] = new Map();
  readonly #imageSettings: PinnerParts["imageSettings"] = new Map();
  /** So that a refused commit does not ask the registries for every tag at each poll. */
  #resolved: { readonly commit: string; readonly pins: readonly Pin[] } | undefined;

  constructor(folder: string, ports: RepositoryPorts) {
    this.#folder = folder;
    this.#ports = ports;
  }

  /** Polls, and brings the newest commit to an outcome. Without `retries`, one that was refused or waits is left so. */
  async sync(source: GitSource, retries: boolean, signal: AbortSignal): Promise<void> {
    const { id, row } = source;
    const { world, submit } = this.#ports;
    const mirror = this.#openMirror(source, signal);
    let fault = "";
    try {
      const head = await mirror.findHead();
      const isSettled =
        row.blocked === null
          ? head.commit === row.applied?.commit.id && !needsReapply(world, source)
          : head.commit === row.blocked.commit.id && !retries;
      if (!isSettled) await this.#conclude(source, mirror, await mirror.fetch(head, row.base));
    } catch (error) {
      if (!(error instanceof GitFault) || signal.aborted) throw error;
      fault = error.message;
    }
    if (cutLine(fault) !== (row.fetchFault?.text ?? "")) await submit(RecordGitFetch.of(id, { revision: row.revision, fault }));
  }

  /** Throws a GitFault or an InputFault. */
  async makePatch(
    source: GitSource,
    commit: string,
    signal: AbortSignal,
    proposed?: readonly DeclaredObject[],
  ): Promise<DriftPatch> {
    const mirror = this.#openMirror(source, signal);
    await mirror.obtain(commit);
    const tree = await CommitTree.open(commit, mirror.call);
    try {
      const pinner = this.#makePinner(source, commit, tree, signal);
      const parts = { tree, pinner, reader: new FileReader(tree, source.row.spec, pinner.projectPorts) };
      const { world, clock } = this.#ports;
      const made = proposed ? proposePatch(world, source, proposed, clock(), parts) : makeDriftPatch(world, source, parts);
      return { commit, ...(await made) };
    } finally {
      tree.close();
    }
  }

  async #conclude(
    source: GitSource,
    mirror: Mirror,
    { commit: id, descends }: { commit: string; descends: boolean },
  ): Promise<void> {
    const { revision, base, spec } = source.row;
    const { call } = mirror;
    let tree: CommitTree | undefined;
    try {
      const { commit, faults: unsigned } = parseCommit(
        id,
        (await runGit(["cat-file", "commit", id], call)) as Buffer,
        spec.signers,
        this.#ports.clock(),
      );
      // Nothing of an unsigned commit is parsed.
      tree = unsigned.length > 0 ? undefined : await CommitTree.open(id, call);
      const faults = tree === undefined ? unsigned : await this.#apply(source, mirror, tree, commit, descends).catch(asFaults);
      if (faults.length === 0) return;
      const cut = faults
        .slice(0, faultsMax)
        .map((fault) => ({ ...fault, message: cutLine(fault.message), hint: cutLine(fault.hint) }));
      call.signal.throwIfAborted();
      await this.#ports.submit(RefuseGitCommit.of(source.id, { revision, base, commit, faults: cut }));
    } catch (error) {
      // The copy may be damaged.
      if (error instanceof GitFault && !call.signal.aborted) await mirror.drop();
      throw error;
    } finally {
      tree?.close();
    }
  }

  /** Gives the faults for which the commit is to be refused. */
  async #apply(source: GitSource, mirror: Mirror, tree: CommitTree, commit: Commit, descends: boolean): Promise<Faults> {
    const { signal } = mirror.call;
    const { id, row } = source;
    const { world, submit, storeArtifact } = this.#ports;
    const actor = actorOf(id, row.spec);
    const pinner = this.#makePinner(source, commit.id, tree, signal);
    this.#resolved = { commit: commit.id, pins: pinner.pins };
    const reading = await readCommit(tree, row.spec, pinner, this.#ports);
    const { faults, objects, places, secrets, notes } = reading;
    if (faults.length > 0) return faults;
    await failpoints.at?.("afterGitRead");
    const missing = [...pinner.files].filter(([digest]) => tagsFor(actor, world.get(artifacts, digest)?.row).length === 0);
    const fields = {
      revision: row.revision,
      base: row.base,
      commit,
      descends,
      objects,
      secrets,
      sinceBase: commit.id === row.base ? [] : await this.#compareWithBase(source, mirror, { tree, reading }),
      neighbours: await this.#readNeighbours(source, tree, objects, signal),
      mentions: this.#findMentions(source, reading),
      projects: await this.#listProjects(source, mirror, { tree, reading }),
      pins: pinner.pins,
      notes: cutLines(notes),
    };
    const attempt = async (uploads: readonly string[]): Promise<CommitAnswer> => {
      signal.throwIfAborted();
      const command = ApplyGitCommit.parse(ApplyGitCommit.unparsed(id, { ...fields, uploads }));
      if ("rejected" in command) throw new InputFault(command.message, "split the files among several sources");
      const answer = await submit(command, actor);
      if (answer.ok) return answer.answer ?? {};
      throw new Error(`${answer.rejection.reason}: ${answer.rejection.message}`);
    };
    // Only a commit that will be applied stores artifacts.
    let answer = await attempt(missing.map(([digest]) => digest));
    if (answer.needsUploads === true) {
      for (const [digest, entry] of missing)
        await withArtifactFile(tree, entry, join(this.#folder, "scratch"), (path) => storeArtifact(path, digest, actor, signal));
      await failpoints.at?.("afterGitUpload");
      answer = await attempt([]);
    }
    if (answer.faults === undefined) await failpoints.at?.("afterGitApply");
    return (answer.faults ?? []).map((fault) => {
      const object = places.get(fault.object ?? "");
      return object === undefined ? { message: fault.message, hint: fault.hint } : placedText(placeAt(object, fault));
    });
  }

  /** The applied commit is read only if something overrides it. */
  async #compareWithBase(source: GitSource, mirror: Mirror, next: ComparedCommits["next"]): Promise<readonly Comparison[]> {
    const overridden = new Set(listOverridden(this.#ports.world, source, next.reading.secrets));
    if (overridden.size === 0) return [];
    return (await this.#withBase(source, mirror, next, (commits) => compareWithBase(overridden, commits, this.#ports))) ?? [];
  }

  async #listProjects(source: GitSource, mirror: Mirror, next: ComparedCommits["next"]): Promise<Reading["projects"]> {
    const { projects } = next.reading;
    if (projects.every(({ sensitiveChanges }) => sensitiveChanges.length === 0)) return projects;
    const compared = (await this.#withBase(source, mirror, next, withUnaskedChanges)) ?? projects;
    return compared.map((project) => ({ ...project, sensitiveChanges: cutLines(project.sensitiveChanges) }));
  }

  /** Undefined without the applied commit. The fetch has brought it, unless the history was rewritten. */
  async #withBase<T>(
    source: GitSource,
    mirror: Mirror,
    next: ComparedCommits["next"],
    compare: (commits: ComparedCommits) => Promise<T>,
  ): Promise<T | undefined> {
    const { base, spec } = source.row;
    if (base === null || !(await mirror.has(base))) return undefined;
    const tree = await CommitTree.open(base, mirror.call);
    try {
      return await compare({ spec, base: { tree, pinner: this.#makePinner(source, base, tree, mirror.call.signal) }, next });
    } finally {
      tree.close();
    }
  }

  async #readNeighbours(
    source: GitSource,
    tree: CommitTree,
    objects: readonly DeclaredObject[],
    signal: AbortSignal,
  ): Promise<readonly Neighbour[]> {
    const { world } = this.#ports;
    const dropped = new Set(listDropped(world, source, objects).map(({ id }) => id));
    return dropped.size === 0 ? [] : readNeighbours(tree, listNeighbours(world, source), dropped, { world, signal });
  }

  #findMentions(source: GitSource, { objects, foreign }: Reading): readonly Mention[] {
    const dropped = foreign.length === 0 ? [] : listDropped(this.#ports.world, source, objects);
    return dropped.flatMap(({ id }) => {
      const file = findMention(foreign, parseId(id));
      return file === undefined ? [] : { object: id, file: cutLine(file) };
    });
  }

  #makePinner({ id, row }: GitSource, commit: string, tree: CommitTree, signal: AbortSignal): Pinner {
    const { applied, blocked, spec } = row;
    const known = [
      { commit: applied?.commit.id, pins: applied?.pins },
      { commit: blocked?.commit.id, pins: blocked?.gate?.pins },
      this.#resolved,
    ].find((each) => each?.commit === commit && each.pins !== undefined);
    return new Pinner(tree, {
      world: this.#ports.world,
      actor: actorOf(id, spec),
      known: known?.pins ?? [],
      resolveImage: (name) => this.#ports.resolveImage(name, spec, signal),
      readImageSettings: (reference) => this.#ports.readImageSettings(reference, spec, signal),
      imageSettings: this.#imageSettings,
      digests: this.#digests,
      scratch: join(this.#folder, "scratch"),
      signal,
    });
  }

  #openMirror = ({ row: { spec } }: GitSource, signal: AbortSignal): Mirror =>
    new Mirror({ folder: this.#folder, spec, lookUp: this.#ports.lookUp, signal });
}

function asFaults(error: unknown): Faults {
  if (!(error instanceof InputFault)) throw error;
  return [{ message: error.message, hint: error.hint, ...(error instanceof AgeKeyFault && { setting: "ageKey" }) }];
}
