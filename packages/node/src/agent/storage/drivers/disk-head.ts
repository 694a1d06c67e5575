/** The first bytes of a disk's file. A child process reads them: the file may be on a file server. */
import { runTool } from "../../workloads/runtime/tool.ts";
import { unlessMissing } from "../../workloads/runtime/host-files.ts";
import { dirname, join } from "node:path";

/** A raw disk counts as blank if this many bytes at its start are zero. LVM zeroes as much of a new volume. */
export const headBytes = 4096;

/** Zeros where the file is missing or shorter. `from` must lie within it. */
export async function readHead(file: string, from = 0, bytes = headBytes): Promise<Buffer> {
  const hex = await unlessMissing(file, () => runTool("od", ["-An", "-v", "-tx1", `-j${from}`, `-N${bytes}`, "--", file]));
  return Buffer.concat([Buffer.from((hex ?? "").replaceAll(/\s/g, ""), "hex")], bytes);
}

/** The fields of a qcow2 header, whether or not `head` is one. Offsets: QEMU's docs/interop/qcow2. */
export function parseQcow2Header(head: Buffer) {
  const version = head.readUInt32BE(4);
  const numberAt = (at: number) => Number(head.readBigUInt64BE(at));
  return {
    isQcow2: head.toString("latin1", 0, 4) === "QFI\xfb",
    version,
    backingName: { at: numberAt(8), bytes: head.readUInt32BE(16) },
    clusterBytes: 2 ** head.readUInt32BE(20),
    sizeBytes: numberAt(24),
    isEncrypted: head.readUInt32BE(32) !== 0,
    firstTableAt: numberAt(40),
    snapshots: { count: head.readUInt32BE(60), at: numberAt(64) },
    incompatibleFeatures: version >= 3 ? head.readBigUInt64BE(72) : 0n,
  };
}

/** It holds 1,000 snapshots with the longest names that Aether gives. */
const snapshotTableBytesMax = 2 ** 18;

/** The size that the disk had when the snapshot was taken, which qemu-img does not tell. Undefined if the image does not say. */
export async function readSnapshotSize(image: string, name: string): Promise<number | undefined> {
  const { snapshots } = parseQcow2Header(await readHead(image));
  const table = await readHead(image, snapshots.at, Math.min(snapshots.count * 256, snapshotTableBytesMax));
  for (let at = 0, left = snapshots.count; left > 0 && at + 56 <= table.length; left--) {
    const extraBytes = table.readUInt32BE(at + 36);
    const nameAt = at + 40 + extraBytes + table.readUInt16BE(at + 12);
    const end = nameAt + table.readUInt16BE(at + 14);
    if (table.toString("utf8", nameAt, end) === name) return extraBytes < 16 ? undefined : Number(table.readBigUInt64BE(at + 48));
    at = Math.ceil(end / 8) * 8;
  }
  return undefined;
}

const dataFileFeature = 4n;

/** The kind of file, other than `backing`, that a qcow2 header names. */
export function findNamedFile(head: Buffer, backing?: string): "data" | "backing" | undefined {
  const { incompatibleFeatures, backingName } = parseQcow2Header(head);
  if ((incompatibleFeatures & dataFileFeature) !== 0n) return "data";
  const { at, bytes } = backingName;
  return at === 0 || (at + bytes <= headBytes && head.toString("utf8", at, at + bytes) === backing) ? undefined : "backing";
}

/** The backing file of a linked clone's image, beside that image. It is a hard link that all clones of one template share. */
export const baseName = "disk.base";

/** For a volume's image. Its base must name no further file, and must be nothing that QEMU could read in another format. */
export async function refuseChangedImage(image: string): Promise<void> {
  await refuseChangedHeader(image, baseName);
  if (parseQcow2Header(await readHead(image)).backingName.at === 0) return;
  const base = join(dirname(image), baseName);
  const { isQcow2, version } = parseQcow2Header(await readHead(base));
  if (!isQcow2 || version !== 3)
    throw new Error(`${image} is a linked clone, and ${base} is missing or damaged: restore the disk`);
  await refuseChangedHeader(base);
}

/** A guest that has taken over its QEMU can write its image's header, and root would open any file of the node that is named there. */
export async function refuseChangedHeader(image: string, backing?: string): Promise<void> {
  const kind = findNamedFile(await readHead(image), backing);
  if (kind !== undefined)
    throw new Error(`${image} names a ${kind} file that Aether has not given it: distrust this machine, and restore its disk`);
}
