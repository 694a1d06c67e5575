/**
 * A backup in passes is two of restic's snapshots with the same tag `capture` (docs/internals/storage.md).
 * The first part is the live files, under the volume's host. The second has the changes up to the pause, and is stored last. So a first part
 * alone is no backup.
 */
import type { Stored } from "./restic-output.ts";

export const captureTag = "capture";
/** The second part has it if the first is whole by itself. */
export const unchangedTag = "unchanged";

/** It is no volume's, so restic's rules of retention and earlier releases pass the second parts over. */
export const secondHostOf = (host: string): string => `changes:${host}`;

/** The backups among restic's snapshots. A backup in passes has the id of the part without which it would be wrong. */
export function joinBackups(snapshots: readonly Stored[]): readonly Stored[] {
  const keyOf = (host: string, { tags }: Stored): string => `${host} ${tags.get(captureTag)}`;
  const byKey = new Map(snapshots.map((snapshot) => [keyOf(snapshot.host, snapshot), snapshot]));
  return snapshots.flatMap((first) => {
    if (!first.tags.has(captureTag)) return first;
    const second = byKey.get(keyOf(secondHostOf(first.host), first));
    if (second === undefined) return [];
    const tags = new Map([...first.tags, ...second.tags]);
    const joined = { ...first, tags, parts: [first.id, second.id], ...(second.upload && { upload: second.upload }) };
    return second.tags.has(unchangedTag) ? joined : { ...joined, id: second.id, firstPart: first.id };
  });
}

/** The tag `empty` tells only of the first part. */
export const hasFiles = ({ tags, firstPart }: Stored): boolean => !tags.has("empty") || firstPart !== undefined;

/** restic's ids of all that belongs to the backup. */
export const partsOf = ({ id, parts = [id] }: Stored): readonly string[] => parts;

/** The parts of this host's backups whose other part was never stored, or has been forgotten. */
export function listLoneParts(snapshots: readonly Stored[], host: string): readonly Stored[] {
  const used = new Set(joinBackups(snapshots).flatMap(partsOf));
  return snapshots.filter((each) => [host, secondHostOf(host)].includes(each.host) && !used.has(each.id));
}
