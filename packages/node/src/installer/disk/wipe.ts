/** Clears a disk: its metadata, or every block. */
import type { FoundDisk } from "../../host/hardware/disks.ts";
import { isEsp } from "../../host/hardware/gpt.ts";
import { mib, usableEnd } from "./layout.ts";
import { writeExtent, zeros, type Extent, type Progress } from "./write.ts";

/** Ceph keeps copies of its label at these offsets of a device. */
const labelCopies = [1, 10, 100, 1_000].map((gib) => ({ start: gib * 2 ** 30, bytes: 4096 }));

/** Where tables, file systems, RAID, LVM, ZFS and LUKS keep their signatures: the first and the last MiB, and some copies. */
export const signatureExtents = ({ start, bytes }: Extent): readonly Extent[] => [
  ...labelCopies.filter((copy) => copy.start + copy.bytes <= bytes).map((copy) => ({ ...copy, start: start + copy.start })),
  { start: start + Math.max(0, bytes - mib), bytes: Math.min(bytes, mib) },
  // The second header of LUKS2 lies up to 4 MiB in.
  { start, bytes: Math.min(bytes, 5 * mib) },
];

export const wholeDisk = ({ facts }: FoundDisk): Extent => ({ start: 0, bytes: facts.bytes });

/** Where the two copies of a GPT lie. */
export const tableExtents = ({ facts }: FoundDisk): readonly Extent[] => [
  { start: usableEnd(facts.bytes), bytes: 2 * mib },
  { start: 0, bytes: mib },
];

/** Boot loaders go first, so that no half system starts. The table goes last, so that a second attempt still finds the partitions. */
export function wipeExtents(disk: FoundDisk, wipe: "metadata" | "erase"): readonly Extent[] {
  const partitions = (disk.contents?.partitions ?? []).toSorted((a, b) => Number(isEsp(b)) - Number(isEsp(a)));
  const signatures = [...partitions, wholeDisk(disk)].flatMap(signatureExtents);
  return wipe === "erase" ? [...partitions.filter(isEsp).flatMap(signatureExtents), wholeDisk(disk)] : signatures;
}

/** Writes zeros, except where an extent is `spared` or leaves the disk. */
export async function clear(
  disk: FoundDisk,
  extents: readonly Extent[],
  spared: readonly Extent[],
  progress?: Progress,
): Promise<void> {
  const outside = { start: disk.facts.bytes, bytes: Number.POSITIVE_INFINITY };
  const left = [...spared, outside].reduce((rest, hole) => rest.flatMap((extent) => without(extent, hole)), extents);
  const total = left.reduce((sum, { bytes }) => sum + bytes, 0);
  let done = 0;
  for (const extent of left) {
    const before = done;
    done += await writeExtent(disk.path, extent, zeros(extent.bytes), (bytes) => progress?.(before + bytes, total));
  }
}

function without({ start, bytes }: Extent, hole: Extent): Extent[] {
  const end = start + bytes;
  const after = Math.max(start, hole.start + hole.bytes);
  const parts = [
    { start, bytes: Math.min(end, hole.start) - start },
    { start: after, bytes: end - after },
  ];
  return parts.filter((part) => part.bytes > 0);
}
