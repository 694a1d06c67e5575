/** Reads files of a data folder. The database's container controls that folder, so no link below it is followed. */
import { constants, open, rm, type FileHandle } from "node:fs/promises";
import { ifErrno, OpenFolder } from "../../workloads/runtime/container/filling/open-folder.ts";

const ifAbsent = ifErrno("ENOENT", "ENOTDIR", "ELOOP", "ENXIO");

/** It resolves with undefined if `path` leads to no plain file. */
export function withFile<T>(folder: string, path: string, work: (file: FileHandle) => Promise<T>): Promise<T | undefined> {
  const steps = path.split("/");
  const name = steps.pop() ?? "";
  const inParent = async (parent: OpenFolder): Promise<T | undefined> => {
    const file = await open(parent.at(name), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      return (await file.stat()).isFile() ? await work(file) : undefined;
    } finally {
      await file.close();
    }
  };
  return withFolder(folder, steps, inParent).catch(ifAbsent);
}

/** The caller answers for the path of `folder` itself, which may be that of a descriptor. */
export const withFolder = <T>(folder: string, steps: readonly string[], work: (found: OpenFolder) => Promise<T>): Promise<T> =>
  OpenFolder.use(`${folder}/.`, (top) => top.below(steps, false, work));

/** For calls that take no descriptor. It leads to this very file, whatever has its name by now. */
export const pathOf = ({ fd }: FileHandle): string => `/proc/self/fd/${fd}`;

/** Fewer bytes if the file ends before. */
export function readBytes(folder: string, path: string, from: number, bytes: number): Promise<Buffer | undefined> {
  return withFile(folder, path, async (file) => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(bytes), 0, bytes, from);
    return buffer.subarray(0, bytesRead);
  });
}

/** Of a small file, with one character for each byte. */
export const readText = async (folder: string, path: string): Promise<string | undefined> =>
  (await readBytes(folder, path, 0, 2 ** 20))?.toString("latin1");

export function removeFile(folder: string, name: string): Promise<void> {
  return withFolder(folder, [], async (parent) => {
    await rm(parent.at(name), { force: true });
    await parent.handle.sync();
  });
}
