/** What a disk holds: its partition table, and the signatures of file systems and volume managers. It only reads. */
import { open, type FileHandle } from "node:fs/promises";
import { readGpt, type Partition, type ReadAt } from "./gpt.ts";

export interface Signature {
  /** As blkid names it. */
  readonly type: string;
  readonly label: string;
}

export interface DiskContents {
  readonly table: "gpt" | "mbr" | null;
  /** The GUID of a GPT. */
  readonly tableUuid: string | null;
  /** Of the disk as a whole. */
  readonly signature: Signature | null;
  readonly partitions: readonly (Partition & { readonly signature: Signature | null })[];
  /** Whether the first and the last MiB are all zero. Some RAID formats mark a member only at its end. */
  readonly isBlank: boolean;
}

/** Type, offset of the magic bytes, those bytes, and offset and length of the label. Containers first: they show their content too. */
const signatures: readonly (readonly [string, number, string, number?, number?])[] = [
  ["linux_raid_member", 4096, "\xfc\x4e\x2b\xa9", 4128, 32],
  ["linux_raid_member", 0, "\xfc\x4e\x2b\xa9", 32, 32],
  ["crypto_LUKS", 0, "LUKS\xba\xbe"],
  ["LVM2_member", 536, "LVM2 001"],
  ["ceph_bluestore", 0, "bluestore block device"],
  ["zfs_member", 16_384 + 32, "version"],
  ["iso9660", 32_769, "CD001", 32_808, 32],
  ["xfs", 0, "XFSB", 108, 12],
  ["btrfs", 65_600, "_BHRfS_M", 65_835, 256],
  ["ext4", 1080, "\x53\xef", 1144, 16],
  ["swap", 4086, "SWAPSPACE2", 1052, 16],
  ["squashfs", 0, "hsqs"],
  ["BitLocker", 3, "-FVE-FS-"],
  ["ntfs", 3, "NTFS    "],
  ["exfat", 3, "EXFAT   "],
  ["vfat", 82, "FAT32   ", 71, 11],
  ["vfat", 54, "FAT1", 43, 11],
];
const headBytes = 68 * 1024;
const edgeBytes = 2 ** 20;
const partitionsMax = 128;

export const createReader =
  (file: FileHandle): ReadAt =>
  async (offset, bytes) => {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(bytes), 0, bytes, offset);
    return buffer.subarray(0, bytesRead);
  };

export async function readContents(path: string, diskBytes: number, sectorBytes: number): Promise<DiskContents> {
  const file = await open(path, "r");
  try {
    const read = createReader(file);
    const head = await read(0, headBytes);
    const signature = detectSignature(head);
    const mbr = findMbrPartitions(head, signature, sectorBytes);
    // An MBR image that was copied over a GPT leaves the GPT's backup at the disk's end. It is ignored unless the MBR is protective (type
    // ee).
    const lastSector = mbr.length > 0 && mbr.every(({ type }) => type !== "ee") ? null : Math.floor(diskBytes / sectorBytes) - 1;
    const gpt = (await readGpt(read, sectorBytes)) ?? (lastSector === null ? null : await readGpt(read, sectorBytes, lastSector));
    const found = gpt?.partitions ?? mbr;
    const partitions = [];
    for (const partition of found.slice(0, partitionsMax))
      partitions.push({
        ...partition,
        signature: detectSignature(await read(partition.start, Math.min(headBytes, partition.bytes))),
      });
    const tableWithoutGpt = mbr.length > 0 ? "mbr" : null;
    const table = gpt === null ? tableWithoutGpt : "gpt";
    const isZero = async (start: number): Promise<boolean> => {
      const bytes = await read(start, edgeBytes);
      return bytes.equals(Buffer.alloc(bytes.length));
    };
    const isBlank = table === null && (await isZero(0)) && (await isZero(Math.max(0, diskBytes - edgeBytes)));
    return { table, tableUuid: gpt?.uuid ?? null, signature, partitions, isBlank };
  } finally {
    await file.close();
  }
}

function detectSignature(head: Buffer): Signature | null {
  const found = signatures.find(([, at, magic]) => head.toString("latin1", at, at + magic.length) === magic);
  if (found === undefined) return null;
  const [type, , , at = 0, length = 0] = found;
  const label = (head.toString("utf8", at, at + length).split("\0")[0] ?? "").trim();
  return { type, label: type === "vfat" && label === "NO NAME" ? "" : label };
}

/** A disk that has a signature as a whole has no MBR, unless it is a hybrid ISO. */
function findMbrPartitions(head: Buffer, signature: Signature | null, sectorBytes: number): Partition[] {
  if (signature === null) return mbrPartitions(head, sectorBytes);
  // The MBR of a hybrid ISO counts in sectors of 512 bytes, also on a CD.
  return signature.type === "iso9660" ? mbrPartitions(head, 512) : [];
}

/** The four primary partitions of a master boot record. */
function mbrPartitions(head: Buffer, sectorBytes: number): Partition[] {
  if (head.length < 512 || head.readUInt16BE(510) !== 0x55_aa) return [];
  return [0, 1, 2, 3].flatMap((at) => {
    const entry = head.subarray(446 + 16 * at);
    const type = entry.toString("hex", 4, 5);
    const start = entry.readUInt32LE(8);
    const bytes = entry.readUInt32LE(12);
    if (type === "00" || bytes === 0) return [];
    return { number: at + 1, start: start * sectorBytes, bytes: bytes * sectorBytes, type, uuid: "", name: "", attributes: 0n };
  });
}
