/** What a member keeps only for convenience must leave room for its log. */
import { statfs } from "node:fs/promises";

const reserveBytesMax = 1024 ** 3;

/** Bytes that may be added to this folder's file system before less than a tenth of it, or 1 GiB, is free. Negative below that. */
export async function growthLeft(dir: string): Promise<number> {
  const { bavail, blocks, bsize } = await statfs(dir);
  return bavail * bsize - Math.min(reserveBytesMax, (blocks * bsize) / 10);
}
