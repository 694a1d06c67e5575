/** The working folder of a process. The process may have put links anywhere in it, and the agent may be root. */
import { constants, lchown, mkdir, open, rename, rm, unlink, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import type { Task } from "./runtime.ts";

export const workFolderOf = ({ folder }: Task): string => join(folder, "work");

/** `make` writes a file or link where the process cannot reach it. It is then renamed to `path`, past no link. */
export async function putInWorkFolder(task: Task, path: string, make: (temporary: string) => Promise<void>): Promise<void> {
  const parents = path.split("/");
  if (parents.some((part) => part === "" || part === "..")) throw new Error(`${path} is outside the working folder`);
  const name = parents.pop() ?? "";
  const staging = join(task.folder, "draft");
  const { account } = task;
  await rm(staging, { force: true });
  await make(staging);
  if (account) await lchown(staging, account.uid, account.gid);
  let folder = await openFolder(workFolderOf(task));
  try {
    for (const part of parents) {
      const parent = folder;
      folder = await openFolder(inside(parent, part));
      await parent.close();
      if (account) await folder.chown(account.uid, account.gid);
    }
    await rename(staging, inside(folder, name));
  } catch (error) {
    throw new Error(`cannot write ${path} in the working folder: ${(error as NodeJS.ErrnoException).code}`, { cause: error });
  } finally {
    await folder.close();
  }
}

/** Node has no openat(2). */
const inside = ({ fd }: FileHandle, name: string): string => `/proc/self/fd/${fd}/${name}`;

/** Makes it, in place of anything else of that name. */
function openFolder(path: string): Promise<FileHandle> {
  const flags = constants.O_DIRECTORY | constants.O_NOFOLLOW;
  return open(path, flags).catch(async () => {
    await unlink(path).catch(() => undefined);
    await mkdir(path);
    // Whatever the agent's umask is, a child that has dropped privileges must pass.
    const made = await open(path, flags);
    await made.chmod(0o755);
    return made;
  });
}
