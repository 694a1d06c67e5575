/** Writes the disks of a machine's backup. Child processes do the writing, because the target may be on a file server. */
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { readTar, tarTypes } from "../../../../host/tar.ts";
import { syncPaths } from "../../../workloads/runtime/host-files.ts";
import { runTool } from "../../../workloads/runtime/tool.ts";
import { chunkBytes } from "../../../workloads/runtime/vm/backup-bitmaps.ts";
import { slow, type Disk } from "../../drivers/content.ts";
import { diskFile, type Job } from "../job.ts";
import type { Restic } from "../restic.ts";
import { diskFolder, hashChunk, manifestFile, parseChunkPath, parseManifest, type Manifest, type StoredDisk } from "./format.ts";

export interface BackupSource {
  readonly restic: Restic;
  /** restic's id of the backup. */
  readonly backup: string;
  readonly signal: AbortSignal;
  /** Called after each chunk. */
  readonly onChunk?: () => void;
}

/** UEFI's variables have at most 4 MiB, and swtpm's state less. */
const firmwareBytesMax = 64 * 2 ** 20;

export const readManifest = async ({ restic, backup }: Pick<BackupSource, "restic" | "backup">): Promise<Manifest> =>
  parseManifest(await restic.run(["dump", "--no-lock", backup, `/${manifestFile}`]));

/** An `onChunk` that reports the progress of restoring these disks. */
export function countChunks(
  { reportProgress }: Pick<Job, "reportProgress">,
  step: string,
  disks: readonly StoredDisk[],
): () => void {
  const totalBytes = disks.reduce((sum, { chunks }) => sum + chunks * chunkBytes, 0);
  let doneBytes = 0;
  reportProgress({ step });
  return () => {
    doneBytes += chunkBytes;
    reportProgress({ step, doneBytes, totalBytes });
  };
}

/** `target` is an empty folder, or a device that reads as zeros. Rejects unless all chunks are there, each with its hash. */
export async function restoreDisk(source: BackupSource, disk: StoredDisk, target: Disk): Promise<void> {
  const { restic, backup, signal } = source;
  const file = target.type === "device" ? target.path : join(target.path, diskFile);
  const damaged = (why: string): Error =>
    new Error(`the backup of the disk ${disk.name} is damaged: ${why}; choose another backup`);
  await prepareTarget(disk, target, file);
  if (disk.chunks + disk.firmware.length === 0) return;

  const offsets = new Set<number>();
  const firmware = new Set(disk.firmware);
  const archive = restic.output(["dump", backup, `/${diskFolder(disk.name)}`], ['exec "$@"', "restic"], { takesLock: true });
  for await (const { name, type, size, body } of readTar(archive)) {
    if (type !== tarTypes.file) continue;
    const path = name.replace(/^\/+/, "");
    const chunk = parseChunkPath(path);
    const firmwareFile = path.slice(diskFolder(disk.name).length + 1);
    if (chunk === undefined) {
      if (!firmware.delete(firmwareFile) || size > firmwareBytesMax) throw damaged("it has an unknown file");
      await writeAt(join(target.path, firmwareFile), 0, await buffer(body), signal);
      continue;
    }
    if (size > chunkBytes || chunk.offset + size > (disk.bytes ?? 0))
      throw damaged(`the chunk at byte ${chunk.offset} is too long`);
    const content = await buffer(body);
    if ((await hashChunk(content)) !== chunk.hash) throw damaged(`the chunk at byte ${chunk.offset} has another checksum`);
    await writeAt(file, chunk.offset, content, signal);
    offsets.add(chunk.offset);
    source.onChunk?.();
  }
  if (offsets.size !== disk.chunks || firmware.size > 0) throw damaged("files are missing");
  if (disk.bytes !== null) await syncPaths([file], { ...slow, signal });
}

async function prepareTarget({ name, bytes, firmware }: StoredDisk, target: Disk, file: string): Promise<void> {
  if (target.type === "folder") {
    if (bytes !== null) await runTool("sh", ["-c", 'umask 77; exec truncate --size "$1" -- "$0"', file, String(bytes)]);
    return;
  }
  if (firmware.length > 0)
    throw new Error(`the backup of ${name} has the state of the firmware, which a device cannot hold; restore it with --as`);
  const deviceBytes = Number(await runTool("blockdev", ["--getsize64", file]));
  if (deviceBytes < (bytes ?? 0)) throw new Error(`the disk ${name} had ${bytesText(bytes ?? 0)}; give its volume that size`);
}

/** Zeros are not written, so that a thin disk stays thin. */
async function writeAt(file: string, offset: number, input: Buffer, signal: AbortSignal): Promise<void> {
  const script = 'umask 77; exec dd of="$0" seek="$1" bs=64K iflag=fullblock oflag=seek_bytes conv=notrunc,sparse status=none';
  await runTool("sh", ["-c", script, file, String(offset)], { input, signal });
}
