/** A machine's default root volume is at least as large as the disk in its image, if that is a file on this computer. */
import { createReadStream, existsSync } from "node:fs";
import { stat } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import type { ParsedWorkload } from "@aether/core/internal/workloads/file/parse";

const GiB = 2 ** 30;

export async function withRoomForImage({ file, sources, hasDefaultRootSize }: ParsedWorkload): Promise<ParsedWorkload["file"]> {
  const path = sources.find(({ key, from }) => key === "image" && from === "file")?.text;
  if (hasDefaultRootSize !== true || path === undefined || !existsSync(path)) return file;
  const sizeBytes = Math.ceil((await readDiskBytes(path)) / GiB) * GiB;
  const volumes = (file.volumes ?? []).map((entry) =>
    entry.path === "/" && (entry.size ?? 0) < sizeBytes ? { ...entry, size: sizeBytes } : entry,
  );
  return { ...file, volumes };
}

/** The size that the guest sees. */
async function readDiskBytes(path: string): Promise<number> {
  const stats = await stat(path);
  if (!stats.isFile()) return 0;
  // Every `aether run` loads this file, and few need the agent's drivers.
  const { headBytes, parseQcow2Header } = await import("@aether/node/internal/agent/storage/drivers/disk-head");
  const head = await buffer(createReadStream(path, { end: headBytes - 1 }));
  const { isQcow2, sizeBytes } = parseQcow2Header(Buffer.concat([head], headBytes));
  return isQcow2 ? sizeBytes : stats.size;
}
