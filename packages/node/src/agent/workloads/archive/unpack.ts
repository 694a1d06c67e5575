/** Unpacks an artifact that is an archive. */
import { chmod, link, mkdir, statfs, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { UnfitArchive } from "./entries.ts";
import { readArchive } from "./read.ts";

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
  await readArchive(file, async ({ path, type, mode, bytes, target, content }) => {
    signal?.throwIfAborted();
    if ((room -= bytes + bsize) < 0) throw new UnfitArchive("does not fit on the node's disk");
    if ((allowed -= bytes) < 0) throw new UnfitArchive("is compressed, and so takes more room than was reserved");
    await makeFolder(type === "folder" ? path : dirname(path));
    const place = join(folder, path);
    if (type === "link") await symlink(target, place);
    if (type === "hard link") await link(join(folder, target), place);
    if (type !== "file") return;
    await writeFile(place, await content(), { signal });
    await chmod(place, (mode & 0o755) | 0o600);
  });
}
