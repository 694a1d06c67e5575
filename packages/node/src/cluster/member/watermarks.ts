/**
 * What is known of the members' disks. A member's watermark is the highest committed index that it has durably acknowledged, and the highest
 * term that it has durably been in. Both stay true for ever, because a member id is never given twice and committed entries are never
 * truncated. A member whose disk holds less than its watermark has been given an older copy of it, and may never vote under that id again.
 * The file and the failpoints call watermarks "floors". The rule and its limits are in docs/internals/cluster.md.
 */
import * as Schema from "effect/Schema";
import { failpoints } from "@aether/core/internal/kernel/failpoint";
import type { CoreStatus, EntryId, NodeId } from "@aether/raft/internal/types";
import { readIfThere, writePrivateFile } from "@aether/system/internal/durable-file";

export interface Watermark {
  readonly term: number;
  readonly index: number;
}

const Count = Schema.Number.check(Schema.isInt(), Schema.isGreaterThanOrEqualTo(0));
export const WatermarkRecord = Schema.Record(Schema.String, Schema.Struct({ term: Count, index: Count }));
const WatermarkFile = Schema.Struct({ clusterId: Schema.String, floors: WatermarkRecord });
const decodeFile = Schema.decodeUnknownSync(Schema.fromJsonString(WatermarkFile));

/** More members than any cluster has had; older ids are forgotten first. */
const membersMax = 256;

export interface Watermarks {
  of(member: NodeId): Watermark | undefined;
  /** Raises the member's term and index, each only if the given one is higher. */
  raise(member: NodeId, watermark: Watermark): void;
  all(): Readonly<Record<string, Watermark>>;
  /** Writes the file if anything rose since the last save. One write at a time; callers share it. Rejects when the disk refuses. */
  save(): Promise<void>;
}

/** A small file that is whole or absent. */
export interface TextFile {
  read(): Promise<string | null>;
  /** Durable when it resolves; a crash leaves the old text or the new one. */
  write(text: string): Promise<void>;
}

/** Reads the file at `path`. A file of another cluster, or one that cannot be parsed, counts as knowing nothing. */
export const openWatermarks = (path: string, clusterId: string): Promise<Watermarks> =>
  openWatermarksOn({ read: () => readIfThere(path), write: (text) => writePrivateFile(path, text) }, clusterId);

/** The same on any file, for the simulator. */
export async function openWatermarksOn(file: TextFile, clusterId: string): Promise<Watermarks> {
  const known = new Map<NodeId, Watermark>();
  const text = await file.read();
  if (text !== null)
    for (const [member, watermark] of Object.entries(parse(text, clusterId))) known.set(Number(member), watermark);
  let dirty = false;
  let saving: Promise<void> | null = null;

  const all = (): Record<string, Watermark> =>
    Object.fromEntries([...known].map(([member, watermark]) => [String(member), watermark]));
  // Repeats while watermarks rise during a write, so that a caller who shares this save gets its own changes written too.
  const write = async (): Promise<void> => {
    while (dirty) {
      dirty = false;
      try {
        await failpoints.at?.("beforeFloors");
        await file.write(`${JSON.stringify({ clusterId, floors: all() })}\n`);
        await failpoints.at?.("afterFloors");
      } catch (error) {
        // The file is whole, the old or the new one; what it may lack is written with the next save.
        dirty = true;
        throw error;
      }
    }
  };
  return {
    of: (member) => known.get(member),
    raise: (member, watermark) => {
      const old = known.get(member);
      const next = { term: Math.max(old?.term ?? 0, watermark.term), index: Math.max(old?.index ?? 0, watermark.index) };
      if (old !== undefined && next.term === old.term && next.index === old.index) return;
      known.set(member, next);
      if (known.size > membersMax) known.delete(Math.min(...known.keys()));
      dirty = true;
    },
    all,
    save: () => {
      saving ??= write().finally(() => (saving = null));
      return saving;
    },
  };
}

function parse(text: string, clusterId: string): Readonly<Record<string, Watermark>> {
  try {
    const file = decodeFile(text);
    return file.clusterId === clusterId ? file.floors : {};
  } catch {
    return {};
  }
}

/**
 * What a leader's own bookkeeping proves of each member: an acknowledgement counted at term T was sent after T was
 * durable there, and min(match, commit) is durable there and can never be truncated. Empty unless leader.
 */
export function watermarksOfLeader(status: CoreStatus): ReadonlyMap<NodeId, Watermark> {
  const watermarks = new Map<NodeId, Watermark>();
  if (status.role.state !== "leader") return watermarks;
  for (const [member, progress] of status.progress) {
    const index = Math.min(progress.match, status.hard.commit);
    if (index > 0) watermarks.set(member, { term: status.role.term, index });
  }
  return watermarks;
}

/** Says what is missing from a disk that holds `last` and `term`, or null when it holds all it must. */
export function missingBelow(watermark: Watermark | undefined, last: EntryId, term: number): string | null {
  if (watermark === undefined) return null;
  if (last.index < watermark.index) return `its log ends at ${last.index}, but it acknowledged entries up to ${watermark.index}`;
  if (term < watermark.term) return `its newest term is ${term}, but it took part in term ${watermark.term}`;
  return null;
}
