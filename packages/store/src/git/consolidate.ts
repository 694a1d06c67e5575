/**
 * Aether's `git gc`: every backup adds a pack, and this merges them. Of two versions of a file or tree, the older is stored as a delta of
 * the newer, so that the newest is quick to read.
 *
 * The new pack holds every object of the old ones, and is durable before they are removed, so a crash can only leave duplicates.
 * Unreachable objects are dropped only after the history was cut (shallow.ts).
 */
import { ownPace, type Pace } from "../pace.ts";
import type { StoreTiming } from "../types.ts";
import { type Oid, parseCommit } from "./object.ts";
import { OidTable } from "./oid-table.ts";
import { PackBuilder } from "./pack-builder.ts";
import type { PackFile } from "./pack-file.ts";
import { PackSource } from "./pack-source.ts";
import { kindCodes } from "./pack-format.ts";
import { Repack } from "./repack.ts";
import type { Repository } from "./repository.ts";
import { Steps } from "./steps.ts";
import { changedObjects } from "./tree-diff.ts";

/** More packs than this are merged: looking up a missing object searches every one. */
const packsMax = 50;
/** When there are too many packs, the largest is merged too only if the others exceed this fraction of its size. */
const restPart = 1 / 4;
/** The other packs are merged with the largest when they outweigh it, but not before they have this size. */
const smallBytes = 4 * 1024 * 1024;
/** Commits that were cut off are dropped once they number more than this fraction of the kept ones. */
const cutPart = 1 / 4;

export interface Consolidation {
  readonly packsBefore: number;
  readonly packs: number;
  /** In the new pack. */
  readonly objects: number;
  /** Of all packs and their indexes. */
  readonly bytesBefore: number;
  readonly bytes: number;
}

export interface ConsolidateOptions {
  /** How it rests between steps of a few milliseconds. */
  readonly pace?: Pace;
  /** Everything into one pack, whether that is due or not. */
  readonly always?: boolean;
  /** Keeps unreachable objects too: for a repository that others use as well. */
  readonly leavesNothing?: boolean;
  readonly signal?: AbortSignal;
  readonly timing?: Pick<StoreTiming, "now" | "immediate">;
}

/**
 * Null when nothing is due. One at a time in a repository; backups may be written meanwhile. Rejects with ObjectDamaged, the signal's
 * reason, or what the file system says, and leaves the repository as it was.
 */
export async function consolidate(repository: Repository, options: ConsolidateOptions = {}): Promise<Consolidation | null> {
  const { pace = ownPace(), always = false, leavesNothing = false, signal, timing } = options;
  const steps = new Steps(pace, signal, timing);
  await repository.refresh();
  const before = repository.packFiles;
  const head = await repository.head();
  if (head === null) return null;
  const dropsUnreachable = !leavesNothing && (await hasManyCutCommits(repository, head, always ? 0 : cutPart));
  const merged = choosePacks(before, always || dropsUnreachable, dropsUnreachable);
  if (merged === null) return null;
  const whole = merged.length === before.length;
  const made = await mergePacks({ repository, packs: merged, head, steps, whole, reachable: dropsUnreachable });
  await repository.refresh();
  return {
    packsBefore: before.length,
    packs: repository.packFiles.length,
    objects: made,
    bytesBefore: weightOf(before),
    bytes: weightOf(repository.packFiles),
  };
}

/**
 * The packs to merge, the largest last; null when all stay as they are. `all`: merge every pack, due or not. `single`: rewrite even a
 * single pack, to drop objects from it.
 */
function choosePacks(packs: readonly PackFile[], all: boolean, single: boolean): readonly PackFile[] | null {
  const sorted = packs.toSorted((a, b) => a.bytes - b.bytes);
  const largest = sorted.at(-1);
  if (largest === undefined || (sorted.length === 1 && !single)) return null;
  const rest = sorted.slice(0, -1);
  const weight = weightOf(rest);
  if (all || weight > Math.max(largest.bytes, smallBytes)) return sorted;
  if (packs.length <= packsMax) return null;
  return weight > largest.bytes * restPart ? sorted : rest;
}

const weightOf = (packs: readonly PackFile[]): number => packs.reduce((sum, { bytes }) => sum + bytes, 0);

interface Merge {
  readonly repository: Repository;
  /** The largest last. */
  readonly packs: readonly PackFile[];
  readonly head: Oid;
  readonly steps: Steps;
  /** These are all packs. */
  readonly whole: boolean;
  /** Only what commits reach comes into the new pack. */
  readonly reachable: boolean;
}

/** Gives the number of objects in the new pack. */
async function mergePacks(merge: Merge): Promise<number> {
  const { repository, packs, head, steps } = merge;
  const lone = await repository.lonePacks();
  const sources: PackSource[] = [];
  const builder = new PackBuilder(
    repository.packFolder,
    "consolidated",
    packs.reduce((sum, { index }) => sum + index.count, 0),
  );
  try {
    for (const pack of packs) sources.push(await PackSource.open(repository.packFolder, pack, steps));
    const reached = merge.reachable ? await reachedFrom(repository, sources, builder, head, steps) : null;
    const wanted = (name: Uint8Array): boolean => reached === null || reached.find(name) >= 0;
    const repack = await Repack.over({ repository, sources, builder, steps, wanted });
    await makeDeltas(merge, repack, merge.whole ? (sources.at(-1) ?? null) : null);
    for (const source of sources) await repack.copyAll(source);
    const going = new Set(packs.map(({ name }) => name));
    if (reached !== null) for (const name of await packsOfPendingCommits(sources, reached, head)) going.delete(name);
    const made = await builder.finish(steps);
    if (made === null) throw new Error("packs that hold nothing are none");
    going.delete(made.name);
    await repository.refresh();
    // A pack that had no index when the merge began, and still has none, is a leftover: a live writer would have finished by now.
    const left = (await repository.lonePacks()).filter((name) => lone.includes(name));
    await repository.removePacks([...going, ...left]);
    return made.objects;
  } catch (error) {
    await builder.discard().catch(() => undefined);
    throw error;
  } finally {
    for (const source of sources) await source.close();
  }
}

/**
 * Stores older versions as deltas of newer ones. Commits within one pack were compared when it was made, so only the newest commit of each
 * pack is compared here. The walk ends at `largest`, which holds the oldest commits; null if that is not known.
 */
async function makeDeltas({ repository, head, steps }: Merge, repack: Repack, largest: PackSource | null): Promise<void> {
  const trees: Oid[] = [];
  let source: PackSource | null = null;
  for await (const { oid, commit } of repository.log(Number.POSITIVE_INFINITY, head)) {
    const at = repack.placeOf(oid);
    if (at === null && source !== null) break;
    // A commit that is in none of the source packs belongs to a backup that was written after they were listed.
    if (at === null || at.source === source) continue;
    ({ source } = at);
    trees.push(commit.tree);
    if (source === largest) break;
  }
  for (const [i, older] of trees.entries()) {
    const changes = changedObjects((oid) => repack.content(oid), { older, newer: trees[i - 1] ?? older });
    for await (const change of changes) {
      if (change.older !== null) await repack.makeDelta(change.older, change.newer);
      else if (steps.due) await steps.rest();
    }
  }
}

/** The ids of all objects that the commits need, from `head` back to where the history was cut. Nothing is added to `builder`. */
async function reachedFrom(
  repository: Repository,
  sources: readonly PackSource[],
  builder: PackBuilder,
  head: Oid,
  steps: Steps,
): Promise<OidTable> {
  const reached = new OidTable(sources.reduce((sum, { count }) => sum + count, 0));
  const reader = await Repack.over({ repository, sources, builder, steps });
  // Marks the object as reached, and tells whether it was already: only a new one gets the number `size`.
  const seen = (oid: Oid): boolean => {
    const { size } = reached;
    return reached.add(Buffer.from(oid, "hex")) < size;
  };
  const cut = await repository.boundary();
  const waiting = [head];
  for (let oid = waiting.pop(); oid !== undefined; oid = waiting.pop()) {
    if (seen(oid)) continue;
    const commit = parseCommit(await reader.content(oid));
    if (!cut.has(oid)) waiting.push(...commit.parents);
    const objects = changedObjects((each) => reader.content(each), { older: null, newer: commit.tree }, seen);
    for await (const _ of objects) if (steps.due) await steps.rest();
  }
  return reached;
}

/**
 * The packs with a child of `head` that is not reachable yet. They must stay: a concurrent backup publishes its pack first, and moves the
 * branch afterwards.
 */
async function packsOfPendingCommits(sources: readonly PackSource[], reached: OidTable, head: Oid): Promise<readonly string[]> {
  const names: string[] = [];
  for (const source of sources) {
    for (let place = 0; place < source.count; place++) {
      if (source.codeOf(place) !== kindCodes.commit || reached.find(source.nameAt(place)) >= 0) continue;
      const { parents } = parseCommit(await source.whole(place));
      if (parents[0] === head) names.push(source.name);
    }
  }
  return names;
}

/** Whether the packs still hold cut-off commits that number more than `part` of the kept ones. */
async function hasManyCutCommits(repository: Repository, head: Oid, part: number): Promise<boolean> {
  const cut = await repository.boundary();
  if (cut.size === 0 || (await repository.hasOtherRefs())) return false;
  let kept = 0;
  let oldest: Oid = head;
  for await (const { oid } of repository.log(Number.POSITIVE_INFINITY, head)) {
    kept++;
    oldest = oid;
  }
  let dropped = 0;
  for (let [lost] = (await repository.commit(oldest)).parents; lost !== undefined; dropped++) {
    if (dropped > kept * part) return true;
    if (!(await repository.has(lost))) return false;
    [lost] = (await repository.commit(lost)).parents;
  }
  return dropped > kept * part;
}
