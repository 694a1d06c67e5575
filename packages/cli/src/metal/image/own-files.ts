/** `aether image system --files FOLDER`: an operator's own files in the system. */
import { hash } from "node:crypto";
import { copyFile, chmod, lstat, mkdir, readdir, readlink, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { unreadable } from "../../base/terminal/text-file.ts";
import { computeDigest } from "./parts.ts";

/** `path` is the system's, without a leading slash. */
export type OwnFile = { readonly path: string } & (
  | { readonly link: string }
  | { readonly from: string; readonly digest: string; readonly isExecutable: boolean }
);

const filesMax = 10_000;
/** In Debian 12 these are links into /usr. */
const mergedFolders = /^(?=(?:bin|sbin|lib|lib64)\/)/;

/** Files and links, by path. Links are not followed. */
export async function listOwnFiles(folder: string): Promise<readonly OwnFile[]> {
  const files: OwnFile[] = [];
  const refusal = (name: string, why: string, hint: string) => usage(`${printable(join(folder, name))} ${why}`, hint);
  const walk = async (below: string): Promise<void> => {
    for (const name of (await readdir(join(folder, below))).toSorted().map((one) => join(below, one))) {
      const from = join(folder, name);
      const path = name.replace(mergedFolders, "usr/");
      const stats = await lstat(from);
      if (stats.isDirectory()) await walk(name);
      else if (stats.isSymbolicLink()) files.push({ path, link: await readlink(from) });
      else if (!stats.isFile()) throw refusal(name, "is neither a file nor a link", "remove it");
      else files.push({ path, from, digest: computeDigest(from), isExecutable: (stats.mode & 0o100) !== 0 });
      if (files.length > filesMax)
        throw refusal("", `has more than ${filesMax} files`, "name the folder that holds etc/ or usr/");
    }
  };
  await walk("").catch((error: unknown) => {
    throw error instanceof Error && "errno" in error ? unreadable(`the folder ${printable(folder)}`, error) : error;
  });
  // A file below a link would be written through it, to the computer that builds.
  const paths = files.map(({ path }) => `${path}/`).toSorted();
  const twice = paths.find((path, at) => paths[at + 1]?.startsWith(path));
  if (twice !== undefined)
    throw refusal("", `has /${printable(twice.slice(0, -1))} twice`, "in the system, /bin, /sbin and /lib lie in /usr");
  return files;
}

/** The digest leaves out the source paths, so moving the folder does not change it. */
export const ownFilesDigest = (files: readonly OwnFile[]): string =>
  hash("sha256", JSON.stringify(files.map((file) => ({ ...file, from: undefined }))));

export async function copyOwnFiles(files: readonly OwnFile[], target: string): Promise<void> {
  await mkdir(target);
  for (const file of files) {
    const path = join(target, file.path);
    await mkdir(dirname(path), { recursive: true });
    if ("link" in file) await symlink(file.link, path);
    else await copyFile(file.from, path).then(() => chmod(path, file.isExecutable ? 0o755 : 0o644));
  }
}
