/** Replaces a file of the host so that a power cut leaves the old one or the new one. */
import { createReadStream } from "node:fs";
import { lchown, lstat, open, rename, rm, symlink } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { ifMissing, syncFolder } from "@aether/system/internal/durable-file";
import type { Owner } from "./accounts.ts";

export type Content = { readonly bytes: Uint8Array | string } | { readonly copyOf: string } | { readonly linkTo: string };

/** sudo, sshd, udev and systemd all pass over a name of this form. */
const draftOf = (path: string): string => join(dirname(path), `.${basename(path).slice(0, 200)}.draft`);

export async function replaceFile(path: string, content: Content, mode: number, { uid, gid }: Owner): Promise<void> {
  const draft = draftOf(path);
  await rm(draft, { force: true });
  if ("linkTo" in content) await symlink(content.linkTo, draft).then(() => lchown(draft, uid, gid));
  else {
    const file = await open(draft, "wx", 0o600);
    try {
      if ("bytes" in content) await file.writeFile(content.bytes);
      else for await (const chunk of createReadStream(content.copyOf, { highWaterMark: 1 << 20 })) await file.writeFile(chunk);
      // In this order, because chown clears the setuid bit.
      await file.chown(uid, gid);
      await file.chmod(mode);
      await file.sync();
    } finally {
      await file.close();
    }
  }
  await rename(draft, path);
  await syncFolder(dirname(path));
}

export async function removeFile(path: string): Promise<void> {
  for (const one of [path, draftOf(path)]) await rm(one, { force: true });
  await syncFolder(dirname(path)).catch(ifMissing(null));
}

/**
 * The folders above `path` that do not exist, outermost first. Throws for a path that leaves the root, and for one that leads through a
 * link of an ordinary user, who could so have root write anywhere.
 */
export async function listMissingFolders(root: string, path: string): Promise<readonly string[]> {
  const [first, ...parts] = path.split("/");
  if (first !== "" || parts.length === 0 || parts.some((part) => ["", ".", ".."].includes(part)))
    throw new Error(`${JSON.stringify(path)} is no plain absolute path`);
  const missing: string[] = [];
  for (let count = 1; count < parts.length; count++) {
    const folder = `/${parts.slice(0, count).join("/")}`;
    const found = await lstat(join(root, folder)).catch(ifMissing(null));
    if (found === null) missing.push(folder);
    else if (found.isSymbolicLink() && found.uid !== 0 && found.uid !== process.getuid?.())
      throw new Error(`${folder} is a link that belongs to user ${found.uid}: remove it`);
  }
  return missing;
}
