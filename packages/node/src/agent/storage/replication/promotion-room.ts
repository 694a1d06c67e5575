/** Whether this node could unpack its replicas. A promotion writes the volume beside its replica, and deletes that only afterwards. */
import { readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";
import { replicaFolder } from "../drivers/folder.ts";
import { chunkBytes, hole, segmentation, type Entry, type Listing } from "./listing.ts";
import { hasRoom } from "./store.ts";

/** A replica in a folder of this node. */
export interface Replica {
  readonly id: string;
  readonly primary: string;
  readonly place: string;
  readonly driver: string;
}

const blockBytes = 4_096;
const noteOf = (place: string): string => join(replicaFolder(place), "unpacked-bytes");

/** Notes the room that the listing's files take, so that the check need not read the listing. */
export function noteUnpackedBytes(place: string, listing: Listing): Promise<void> {
  const bytes = [...listing.values()].reduce((sum, entry) => sum + Math.ceil(contentBytes(entry) / blockBytes) * blockBytes, 0);
  return writeFile(noteOf(place), String(bytes), { mode: 0o600 });
}

/** The ids of the replicas that lack room. Those of one primary count together, because its loss promotes them all. */
export async function listWithoutRoom(replicas: readonly Replica[]): Promise<ReadonlySet<string>> {
  const measured = (await Promise.all(replicas.map(measure))).flat();
  const ids = new Set<string>();
  for (const group of Map.groupBy(measured, ({ primary, device }) => `${primary} ${device}`).values()) {
    const bytes = group.reduce((sum, each) => sum + each.bytes, 0);
    if (!(await hasRoom(replicaFolder(group[0]!.place), bytes))) for (const { id } of group) ids.add(id);
  }
  return ids;
}

/** Empty for a replica that has no copy yet. */
async function measure(replica: Replica) {
  const note = await readFile(noteOf(replica.place), "utf8").catch(() => null);
  if (note === null) return [];
  const { dev: device } = await stat(noteOf(replica.place));
  // An image is unpacked as a raw disk, and then converted.
  const copies = isImage(replica.driver) ? 2 : 1;
  return [{ ...replica, device, bytes: copies * Number(note) }];
}

/** Holes are not written. */
function contentBytes(entry: Entry): number {
  if (entry.type !== "file") return entry.type === "folder" ? blockBytes : 0;
  const pieceBytes = entry.segments === undefined ? chunkBytes : chunkBytes * segmentation.chunks;
  const pieces = (entry.segments ?? entry.chunks).filter((digest) => digest !== hole);
  return Math.min(entry.size, pieces.length * pieceBytes);
}
