/** Unpacks an artifact that is an archive. */
import { chmod, link, mkdir, statfs, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { UnfitArchive, type ArchiveEntry } from "./entries.ts";
import { readArchive } from "./read.ts";
import { smallFileBytesMax, SmallFiles } from "./small-files.ts";

/** The room that is left free, as in artifacts/folder.ts: a member on the same disk needs it for its log. */
const reserveBytesMax = 2 * 2 ** 30;

/**
 * Into an empty folder that nobody else can reach. Owners and set-id bits are not restored. Nor are times: a packed folder has the same
 * ones in each release, and web servers and Python tell a changed file by them.
 */
export async function unpack(file: string, folder: string, signal?: AbortSignal, bytesMax = Infinity): Promise<void> {
  let allowed = bytesMax;
  const { bavail, blocks, bsize } = await statfs(folder);
  let room = bavail * bsize - Math.min(reserveBytesMax, (blocks * bsize) / 10);
  const made = new Set(["."]);
  // `chmod` sets the mode, so that the agent's umask cannot make folders unreadable.
  const makeFolder = async (path: string): Promise<void> => {
    if (made.has(path)) return;
    await makeFolder(dirname(path));
    await mkdir(join(folder, path));
    await chmod(join(folder, path), 0o755);
    made.add(path);
  };
  const smallFiles = new SmallFiles();
  const take = async ({ path, type, mode, bytes, target, content }: ArchiveEntry): Promise<void> => {
    signal?.throwIfAborted();
    if ((room -= bytes + bsize) < 0) throw new UnfitArchive("does not fit on the node's disk");
    if ((allowed -= bytes) < 0) throw new UnfitArchive("is compressed, and so takes more room than was reserved");
    const needed = type === "folder" ? path : dirname(path);
    if (!made.has(needed)) await makeFolder(needed);
    const place = `${folder}/${path}`;
    if (type === "link") await symlink(target, place);
    // An entry may replace an earlier file, or link to it.
    if (type === "hard link" || smallFiles.has(place)) await smallFiles.finish();
    if (type === "hard link") await link(join(folder, target), place);
    if (type !== "file") return;
    const safeMode = (mode & 0o755) | 0o600;
    if (bytes <= smallFileBytesMax) return smallFiles.add(place, safeMode, await content());
    // A small file that waits keeps the archive's whole chunk in memory.
    await smallFiles.send();
    await writeFile(place, await content(), { signal });
    await chmod(place, safeMode);
  };
  try {
    await readArchive(file, take, { isStored: true });
    await smallFiles.finish();
  } finally {
    await smallFiles.close();
  }
}
