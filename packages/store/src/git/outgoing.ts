/**
 * Builds the pack of a push: the objects that the remote lacks. A `Line` names the commits to send, newest first. `common` is our newest
 * commit that the remote has, and `cut` our oldest one if the history was cut off before that. With `copied`, the commits are rewritten onto
 * another parent and get new ids, because git servers refuse a history that was cut off. An object's "name" is its id as 20 bytes.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { fileFolder } from "../file-folder.ts";
import { copiesOnto } from "./copied-commits.ts";
import type { Oid } from "./object.ts";
import { OidTable } from "./oid-table.ts";
import { PackBuilder } from "./pack-builder.ts";
import type { PackFile } from "./pack-file.ts";
import type { PackIndex } from "./pack-index.ts";
import { PackSource } from "./pack-source.ts";
import type { Line } from "./push-line.ts";
import { Repack } from "./repack.ts";
import type { Repository } from "./repository.ts";
import type { Steps } from "./steps.ts";
import { changedObjects } from "./tree-diff.ts";

/** The prefix of the temporary folders in which packs are built for a push. One that is older than this process is a leftover. */
export const outgoing = "outgoing-";
/** Tries at opening the packs while a consolidation replaces them, which happens only once in many backups. */
const openTries = 3;
/** The clock is looked at after so many objects that cost next to nothing. */
const clockCheckEvery = 2_048;

export interface OutgoingPack {
  readonly path: string;
  /** The id that the newest commit will have at the remote. */
  readonly as: Oid;
  readonly objects: number;
  readonly bytes: number;
}

/** Builds the pack as a file, which lasts until `send` has settled. `send` may put further files beside it. */
export async function withOutgoingPack<T>(
  repository: Repository,
  line: Line,
  steps: Steps,
  send: (pack: OutgoingPack) => Promise<T>,
): Promise<T> {
  // Not in the system's temporary folder, which may be in memory, nor among the packs, which are all copied to the other members.
  const dir = await mkdtemp(join(repository.dir, outgoing));
  try {
    const builder = new PackBuilder(fileFolder(dir), "push");
    const as = await gather(repository, line, builder, steps);
    const { pack, bytes } = await builder.assemble(steps);
    return await send({ path: join(dir, pack), as, objects: builder.size, bytes });
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Adds the objects that the remote lacks for these commits to the pack. Gives the id that the newest commit will have there. */
export async function gather(repository: Repository, line: Line, builder: PackBuilder, steps: Steps): Promise<Oid> {
  const names = await collectObjectIds(repository, line, steps);
  const sources: PackSource[] = [];
  try {
    await openHolding(repository, names, sources, steps);
    const wanted = (name: Uint8Array): boolean => names.find(name) >= 0;
    const repack = await Repack.over({ repository, sources, builder, steps, wanted });
    for (const source of sources) await repack.copyAll(source);
  } finally {
    for (const source of sources) await source.close();
  }
  // What no pack holds is a loose object, written by git itself.
  for (let i = 0; i < names.size; i++) {
    const name = names.nameAt(i);
    if (builder.find(name) >= 0) continue;
    builder.add(await repository.read(name.toString("hex")));
    if (builder.full) await builder.flush();
  }
  let [newest = line.common ?? ""] = line.commits;
  if (line.copied === null) return newest;
  newest = line.copied.parent ?? "";
  for await (const { as, bytes } of copiesOnto(repository, line.commits, line.copied.parent, steps)) {
    builder.add({ kind: "commit", bytes }, as);
    if (builder.full) await builder.flush();
    newest = as;
  }
  return newest;
}

/** Opens the packs that hold any of these, the largest last. */
async function openHolding(repository: Repository, names: OidTable, sources: PackSource[], steps: Steps): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      for (const pack of repository.packFiles.toSorted((a, b) => a.bytes - b.bytes))
        if (await holdsAny(pack.index, names, steps)) sources.push(await PackSource.open(repository.packFolder, pack, steps));
      return;
    } catch (error) {
      // A consolidation has removed a pack meanwhile: list them again. A pack that is open already stays readable.
      if (tries === openTries || (error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
      for (const source of sources.splice(0)) await source.close();
      await repository.refresh();
    }
  }
}

async function holdsAny(index: PackIndex, names: OidTable, steps: Steps): Promise<boolean> {
  // Walks the smaller of the two sets, and looks each name up in the other.
  const fewer = index.count < names.size;
  for (let i = 0; i < (fewer ? index.count : names.size); i++) {
    const there = fewer ? names.find(index.nameAt(i)) >= 0 : index.find(names.nameAt(i).toString("hex")) !== null;
    if (there) return true;
    if (i % clockCheckEvery === 0 && steps.due) await steps.rest();
  }
  return false;
}

async function collectObjectIds(repository: Repository, line: Line, steps: Steps): Promise<OidTable> {
  const packs = repository.packFiles;
  const packed = (oid: Oid): boolean => packs.some(({ index }) => index.find(oid) !== null);
  const all = line.common === null && line.cut === null && line.copied === null && line.commits.every(packed);
  return all ? namesIn(packs, steps) : namesReached(repository, line, steps);
}

/** Every packed object, for a remote that has none of our commits. Finding the reachable ones would cost more than sending the rest. */
async function namesIn(packs: readonly PackFile[], steps: Steps): Promise<OidTable> {
  const names = new OidTable(packs.reduce((sum, { index }) => sum + index.count, 0));
  for (const { index } of packs) {
    for (let i = 0; i < index.count; i++) {
      names.add(index.nameAt(i));
      if (i % clockCheckEvery === 0 && steps.due) await steps.rest();
    }
  }
  return names;
}

/** The objects that each commit adds to its parent, and the commits themselves unless they are sent as copies. */
async function namesReached(repository: Repository, { commits, cut, copied }: Line, steps: Steps): Promise<OidTable> {
  const names = new OidTable();
  const seen = (oid: Oid): boolean => {
    const { size } = names;
    return names.add(Buffer.from(oid, "hex")) < size;
  };
  for (const oid of commits) {
    if (copied === null) seen(oid);
    const { tree, parents } = await repository.commit(oid);
    const [parent] = oid === cut ? [] : parents;
    const older = parent !== undefined && (await repository.has(parent)) ? (await repository.commit(parent)).tree : null;
    const objects = changedObjects((each) => repository.read(each), { older, newer: tree }, seen);
    for await (const _ of objects) if (steps.due) await steps.rest();
  }
  return names;
}
