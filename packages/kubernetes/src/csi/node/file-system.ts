/**
 * The ext4 on a disk (docs/internals/kubernetes.md).
 * Invariant: a disk is formatted only after this process has read it and found it blank, or found the mark that says so. Any error while it
 * reads is an error of the call. No other program is asked, since its failure could pass for "no file system".
 */
import { open, type FileHandle } from "node:fs/promises";
import { log } from "../../base/log.ts";
import { CsiError } from "../protocol/messages.ts";
import { findDisk, type Disk } from "./disks.ts";
import { runProgram } from "./program.ts";

const blockBytes = 4_096;
const MiB = 2 ** 20;
/** In the disk's last block while it is being formatted, since an interrupted mke2fs leaves a disk that is neither blank nor ext4. */
const mark = Buffer.from("csi.aether.infra: this disk was blank, and is being formatted\n".padEnd(blockBytes, "\0"));

/** Formats the disk if it is blank, and otherwise repairs what is safe to repair. It must not be mounted. */
export async function prepareFileSystem(disk: Disk, isReadOnly: boolean): Promise<void> {
  const handle = await open(disk.path, "r+");
  try {
    // While it is open, no other disk can get its name.
    if ((await findDisk(disk.volume))?.name !== disk.name)
      throw new CsiError("ABORTED", `${disk.volume} was unplugged meanwhile`);
    const superblock = await readSuperblock(handle);
    const markAt = (Math.floor(disk.bytes / blockBytes) - 1) * blockBytes;
    // Once it has been mounted, the last block may be part of a file.
    const isUnfinished = superblock?.wasMounted !== true && (await read(handle, markAt, blockBytes)).equals(mark);
    // Exit code 4: errors are left. One above 4 is no finding, such as a feature that e2fsck does not know.
    if (superblock !== undefined && !isUnfinished) return await runProgram("e2fsck", ["-p", disk.path], (code) => code !== 4);
    if (isReadOnly) throw new CsiError("FAILED_PRECONDITION", `volume ${disk.volume} has no ext4, and is to be read-only`);
    if (!isUnfinished) await refuseUnlessBlank(handle, disk);
    await write(handle, mark, markAt);
    const options = ["-q", "-F", "-t", "ext4", "-T", "default", "-b", `${blockBytes}`, "-m", "0", "-E", "nodiscard"];
    await runProgram("mke2fs", [...options, disk.path, `${markAt / blockBytes}`]);
    await write(handle, Buffer.alloc(blockBytes), markAt);
    log("info", "disk-formatted", { volume: disk.volume, device: disk.path, bytes: disk.bytes });
  } finally {
    await handle.close();
  }
}

/** Makes a mounted file system fill its disk. */
export async function growFileSystem(disk: Disk): Promise<void> {
  const handle = await open(disk.path, "r");
  try {
    const superblock = await readSuperblock(handle);
    if (superblock !== undefined && disk.bytes - superblock.bytes >= MiB) await runProgram("resize2fs", [disk.path]);
  } finally {
    await handle.close();
  }
}

/**
 * Reading all of a large disk would take hours. Both ends hold the signatures of partition tables, RAID, LVM, LUKS, ZFS and file systems. The
 * powers of two hold the spare superblocks of an ext4 or a btrfs whose beginning is lost.
 */
async function refuseUnlessBlank(handle: FileHandle, { volume, bytes }: Disk): Promise<void> {
  const endBytes = Math.min(4 * MiB, bytes);
  const pieces = [0, bytes - endBytes].map((at) => ({ at, length: endBytes }));
  for (let at = 4 * MiB; at < bytes; at += at) pieces.push({ at, length: Math.min(128 * 1_024, bytes - at) });
  for (const { at, length } of pieces)
    if (!(await read(handle, at, length)).equals(Buffer.alloc(length))) {
      const hint = "to use or repair what it holds, give it to a pod with volumeMode: Block";
      throw new CsiError("FAILED_PRECONDITION", `volume ${volume} has data and no ext4, so it is not formatted; ${hint}`);
    }
}

/** Offsets: Linux, Documentation/filesystems/ext4/super.rst. */
async function readSuperblock(handle: FileHandle): Promise<{ readonly bytes: number; readonly wasMounted: boolean } | undefined> {
  const block = await read(handle, 1_024, 1_024);
  if (block.readUInt16LE(0x38) !== 0xef_53) return undefined;
  const is64Bit = (block.readUInt32LE(0x60) & 0x80) !== 0;
  const blocks = block.readUInt32LE(0x4) + (is64Bit ? block.readUInt32LE(0x1_50) * 2 ** 32 : 0);
  const bytesPerBlock = 2 ** (10 + block.readUInt32LE(0x18));
  return { bytes: blocks * bytesPerBlock, wasMounted: block.readUInt32LE(0x2c) !== 0 };
}

async function read(handle: FileHandle, at: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(length), 0, length, at);
  if (bytesRead < length) throw new Error(`the disk gave ${bytesRead} of ${length} bytes at ${at}`);
  return buffer;
}

async function write(handle: FileHandle, block: Buffer, at: number): Promise<void> {
  await handle.write(block, 0, block.length, at);
  await handle.sync();
}
