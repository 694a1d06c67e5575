/** A bundle that arrives in parts: a slow line needs no long request, and a broken one goes on where it was. */
import { appendFile, mkdir, stat, statfs } from "node:fs/promises";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { bundleBytesMax } from "./archive.ts";
import type { ReleaseFolder } from "./folder.ts";

/** The bundle, its files and a copy of the running release take about 300 MiB; the rest stays for the log. */
const freeBytesMin = 512 * 1024 * 1024;

export const uploadFile = (folder: ReleaseFolder, sha256: string): string => folder.scratch(`${sha256}.tar.gz`);

export interface Part {
  readonly sha256: string;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** Takes the part if it is the next one. Either way the answer says where to go on. */
export async function receivePart(
  folder: ReleaseFolder,
  { sha256, offset, bytes }: Part,
): Promise<{ readonly received: number } | Rejection> {
  const file = uploadFile(folder, sha256);
  const received = await stat(file).then(
    ({ size }) => size,
    () => 0,
  );
  if (offset !== received) return { received };
  if (received + bytes.length > bundleBytesMax)
    return reject("too_large", `a bundle has at most ${bundleBytesMax >> 20} MiB`, "");
  if (received === 0) await folder.clearScratch();
  const refusal = received === 0 ? await lackOfRoom(folder) : null;
  if (refusal !== null) return refusal;
  // Synced part by part: much unwritten data at once would hold up the syncs of the log.
  await appendFile(file, bytes, { mode: 0o600, flush: true });
  return { received: received + bytes.length };
}

/** `archiveBytes`: of a bundle that is about to be unpacked. */
export async function lackOfRoom(folder: ReleaseFolder, archiveBytes?: number): Promise<Rejection | null> {
  await mkdir(folder.path, { recursive: true, mode: 0o700 });
  const { bavail, bsize } = await statfs(folder.path);
  const needed = archiveBytes === undefined ? freeBytesMin : freeBytesMin / 2 + 4 * archiveBytes;
  if (bavail * bsize >= needed) return null;
  const message = `${folder.path} has ${Math.floor((bavail * bsize) / 2 ** 20)} MiB free, and an upgrade needs ${Math.ceil(needed / 2 ** 20)}`;
  return reject("conflict", message, "make room on that disk, then run this again");
}
