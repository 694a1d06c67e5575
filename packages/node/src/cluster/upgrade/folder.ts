/** `releases/` of a data folder: the releases that a member holds, and which of them is to run. */
import { readdir, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import * as Schema from "effect/Schema";
import { readIfThere, writePrivateFile } from "@aether/cloud/internal/local/durable-file";
import { FailedTrial, parseAetherRelease, ReleaseId, type AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import { releaseIdPattern } from "@aether/core/internal/cluster/upgrade/versions";

const ProcessId = Schema.Struct({ pid: Schema.Number, start: Schema.String });
const Trial = Schema.Struct({
  id: ReleaseId,
  withinMs: Schema.Number,
  back: Schema.Boolean,
  supervisor: Schema.NullOr(ProcessId),
  child: Schema.optionalKey(ProcessId),
});
export type Trial = typeof Trial.Type;

const Selection = Schema.Struct({
  current: Schema.NullOr(ReleaseId),
  previous: Schema.NullOr(ReleaseId),
  trial: Schema.NullOr(Trial),
  failed: Schema.NullOr(FailedTrial),
});
export type Selection = typeof Selection.Type;

export const nothingSelected: Selection = { current: null, previous: null, trial: null, failed: null };
export const parseSelection = (json: string): Selection => Schema.decodeUnknownSync(Selection)(JSON.parse(json));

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

  /** For what is not a release yet, or no longer. */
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
