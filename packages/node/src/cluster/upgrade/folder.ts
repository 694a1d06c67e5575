/** `releases/` of a data folder: the releases that a member or an agent holds, and which of them is to run. */
import { readdir, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { parseAetherRelease } from "@aether/core/internal/cluster/upgrade/manifest";
import type { AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import { isReleaseId, releaseIdPattern } from "@aether/core/internal/cluster/upgrade/release-id";
import { isRecord } from "@aether/core/internal/kernel/json";
import { readIfThere, writePrivateFile } from "@aether/system/internal/durable-file";
import type { ProcessId } from "@aether/system/internal/process-table";
import type { Contact } from "../../agent/ports.ts";

/** A release on trial. The release that ran before starts it as a child process, and goes on itself unless the child passes in time. */
export interface Trial {
  readonly id: string;
  readonly withinMs: number;
  /** Whether it may be a step back to an older release. After such a trial there is no `previous`. */
  readonly back: boolean;
  /** The process that watches the trial. A member's is null until that process has started. */
  readonly supervisor: ProcessId | null;
  readonly child?: ProcessId;
  /** Of an agent: the order that asked for it, and its contact with the cluster at that time. */
  readonly order?: string;
  readonly contact?: Contact;
}

/** The content of `selected.json`. `current` is null while the installed program runs, and `previous` is the release to go back to. */
export interface Selection {
  readonly current: string | null;
  readonly previous: string | null;
  readonly trial: Trial | null;
  readonly failed: { readonly id: string; readonly why: string; readonly at: number; readonly order?: string } | null;
  /** Of an agent: the release that was installed when `current` was selected. */
  readonly installed?: string;
}

export const nothingSelected: Selection = { current: null, previous: null, trial: null, failed: null };

/** Throws when the text is no selection. By hand, because agents load no Schema. */
export function parseSelection(json: string): Selection {
  const selection: unknown = JSON.parse(json);
  const { current, previous, trial, failed } = isRecord(selection) ? selection : {};
  const areIds = [current, previous].every((id) => id === null || isReleaseId(id));
  if (!areIds || !(trial === null || isTrial(trial)) || !(failed === null || isFailure(failed)))
    throw new Error("this is no selection of releases");
  return selection as Selection;
}

const isProcess = (value: unknown): boolean =>
  isRecord(value) && typeof value["pid"] === "number" && typeof value["start"] === "string";

function isTrial(value: unknown): boolean {
  const { id, withinMs, back, supervisor, child } = isRecord(value) ? value : {};
  const hasProcesses = (supervisor === null || isProcess(supervisor)) && (child === undefined || isProcess(child));
  return isReleaseId(id) && typeof withinMs === "number" && typeof back === "boolean" && hasProcesses;
}

const isFailure = (value: unknown): boolean =>
  isRecord(value) && isReleaseId(value["id"]) && typeof value["why"] === "string" && typeof value["at"] === "number";

export class ReleaseFolder {
  readonly path: string;
  readonly selectionFile: string;

  constructor(dataDir: string) {
    this.path = join(dataDir, "releases");
    this.selectionFile = join(this.path, "selected.json");
  }

  folderOf(id: string): string {
    return join(this.path, id);
  }

  /** The path for a release that is still being put together, or is being removed. `clearScratch` deletes all such paths. */
  scratch(name: string): string {
    return join(this.path, `incoming-${name}`);
  }

  /** Rejects when the file is there and is no selection. */
  async selection(): Promise<Selection> {
    const text = await readIfThere(this.selectionFile);
    return text === null ? nothingSelected : parseSelection(text);
  }

  select(selection: Selection): Promise<void> {
    return writePrivateFile(this.selectionFile, `${JSON.stringify(selection, null, 2)}\n`);
  }

  /** Null unless the folder has that release with a readable manifest. */
  async find(id: string): Promise<AetherRelease | null> {
    if (!releaseIdPattern.test(id)) return null;
    return parseAetherRelease(await readFile(join(this.folderOf(id), "release.json"), "utf8").catch(() => ""));
  }

  async list(): Promise<readonly AetherRelease[]> {
    const found = await Promise.all((await this.#names()).map((name) => this.find(name)));
    return found.filter((release) => release !== null);
  }

  /** Removes all other releases, and what interrupted work has left. */
  async keepOnly(ids: readonly (string | null)[]): Promise<void> {
    await this.clearScratch();
    const others = (await this.#names()).filter((name) => releaseIdPattern.test(name) && !ids.includes(name));
    // Half a release must not be found under its name.
    for (const id of others) await rename(this.folderOf(id), this.scratch(id));
    await this.clearScratch();
  }

  async clearScratch(): Promise<void> {
    for (const name of await this.#names())
      if (name.startsWith("incoming-")) await rm(join(this.path, name), { recursive: true, force: true });
  }

  #names(): Promise<readonly string[]> {
    return readdir(this.path).catch(() => []);
  }
}
