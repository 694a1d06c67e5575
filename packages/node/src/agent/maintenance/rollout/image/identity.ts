/**
 * Carries what identifies this machine, such as its host keys, network and accounts, from the running system into the next generation. A
 * generation is a read-only image of the system under an overlay. Its local changes lie in the overlay's upper folder.
 */
import { existsSync, type Stats } from "node:fs";
import { chmod, copyFile, lchown, lstat, mkdir, readdir, readlink, realpath, rm, symlink, utimes } from "node:fs/promises";
import { basename, dirname, join, normalize, relative } from "node:path";
import { ifMissing, listFolder, readIfThere, writeAtomically } from "@aether/system/internal/durable-file";
import { sharedFolders } from "../../../../host/boot/generations.ts";
import { accountFiles, mergeAccounts, type Accounts } from "./accounts.ts";

/** The file in which an operator lists further paths to carry, one in a line. */
export const keepFile = "etc/aether/keep";

const units = "etc/systemd/system";
const programFolder = "opt/aether";
const memberUnit = `${units}/aetherd.service`;

/** Paths from the root. A `*` at the end stands for the rest of a name. */
const identityPaths = [
  ...["aether", "machine-id", "hostname", "hosts", "fstab", "resolv.conf", "subuid", "subgid"].map((name) => `etc/${name}`),
  "etc/ssh/ssh_host_*",
  "etc/systemd/network/10-aether-*",
  `${units}/aether-agent.service.d`,
  `${units}/aether-agent-*`,
  `${units}/aetherd*`,
  `${units}/multi-user.target.wants/aether-agent-*`,
  `${units}/multi-user.target.wants/aetherd*`,
];

/** Top-level folders that are in no system's image, so `keepFile` may not name paths in them. */
const foreignFolders = new Set(["", "aether", "dev", "proc", "run", "sys", "tmp", ...sharedFolders]);

export async function carriedPaths(root: string): Promise<readonly string[]> {
  const kept = ((await readIfThere(join(root, keepFile))) ?? "").split("\n").map((line) => line.trim());
  const paths = kept.filter((line) => line !== "" && !line.startsWith("#")).map(parseKeptPath);
  // A member keeps its programs, because only `aether cluster upgrade` may change a member's version.
  return [...identityPaths, ...(existsSync(join(root, memberUnit)) ? [programFolder] : []), ...paths];
}

function parseKeptPath(line: string): string {
  const path = normalize(line).replace(/\/$/, "").slice(1);
  if (!line.startsWith("/") || path.slice(0, -1).includes("*") || path === "*")
    throw new Error(`/${keepFile} has ${JSON.stringify(line)}; write absolute paths, with a * only at the end of a name`);
  if (foreignFolders.has(path.split("/")[0] ?? ""))
    throw new Error(`/${keepFile} has ${JSON.stringify(line)}, which is in no system's image; remove that line`);
  return path;
}

export const isCarried = (paths: readonly string[], path: string): boolean =>
  paths.some((one) => (one.endsWith("*") ? path.startsWith(one.slice(0, -1)) : path === one || path.startsWith(`${one}/`)));

/**
 * `own` and `target` are the upper folders, or the installed root, of the running generation and of one that does not run. Only what is in
 * `own` is carried, so that a file of the running image does not outlive it. Nothing is synced. The exception is a member's program folder,
 * which is carried whole.
 */
export async function carryIdentity(root: string, own: string, target: string): Promise<void> {
  const realRoot = await realpath(root);
  for (const path of await carriedPaths(root)) {
    // In an upper folder, a folder `lib` would hide the image's link to `usr/lib`.
    const parent = await realpath(join(root, dirname(path))).catch(ifMissing(null));
    if (parent === null) continue;
    const folder = relative(realRoot, parent);
    const source = path === programFolder ? root : own;
    const namesIn = async (base: string) =>
      (await listFolder(join(base, folder))).filter((name) => isCarried([basename(path)], name));
    const seen = await namesIn(root);
    const carried = await namesIn(source);
    // Remove from the target what is about to be replaced, and what the running system no longer has.
    for (const name of await namesIn(target))
      if (carried.includes(name) || !seen.includes(name)) await rm(join(target, folder, name), { recursive: true });
    for (const name of carried) {
      await makeFolderLikeRoot(root, target, folder);
      await copy(join(source, folder, name), join(target, folder, name));
    }
  }
}

/**
 * Merges the machine's users and groups with the image's, whose account files are in `imageFolder`, and writes them below `target`. Returns
 * the user and group numbers that differ, so that the initramfs can change the owners of the image's files.
 */
export async function carryAccounts(root: string, imageFolder: string, target: string): Promise<string> {
  const read = async (folder: string): Promise<Accounts> => {
    const texts = await Promise.all(accountFiles.map(async (name) => [name, (await readIfThere(join(folder, name))) ?? ""]));
    return Object.fromEntries(texts) as Accounts;
  };
  const { accounts, numbers } = mergeAccounts(await read(join(root, "etc")), await read(imageFolder));
  await makeFolderLikeRoot(root, target, "etc");
  for (const name of accountFiles) {
    const path = join(target, "etc", name);
    await writeAtomically(path, accounts[name], { mode: 0o600, flush: true });
    await copyOwnerAndMode(path, await lstat(join(root, "etc", name)));
  }
  return numbers;
}

/**
 * Makes `folder` and its parents below `target`, with the owners and modes that they have below `root`. An overlay shows the mode of the
 * upper folder, and the agent's umask would close it to everybody but root.
 */
async function makeFolderLikeRoot(root: string, target: string, folder: string): Promise<void> {
  if (folder === "" || folder === ".") return;
  await makeFolderLikeRoot(root, target, dirname(folder));
  await mkdir(join(target, folder), { recursive: true });
  await copyOwnerAndMode(join(target, folder), await lstat(join(root, folder)));
}

async function copy(from: string, to: string): Promise<void> {
  const stats = await lstat(from);
  if (stats.isDirectory()) {
    await mkdir(to);
    for (const name of await readdir(from)) await copy(join(from, name), join(to, name));
  } else if (stats.isSymbolicLink()) await symlink(await readlink(from), to);
  else if (stats.isFile()) await copyFile(from, to);
  else return;
  await copyOwnerAndMode(to, stats);
  if (stats.isFile()) await utimes(to, stats.atimeMs / 1_000, stats.mtimeMs / 1_000);
}

/** A change of owner clears the set-user-id bit, so the mode comes second. */
async function copyOwnerAndMode(path: string, like: Stats): Promise<void> {
  await lchown(path, like.uid, like.gid);
  if (!like.isSymbolicLink()) await chmod(path, like.mode & 0o7777);
}
