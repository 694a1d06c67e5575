/** A folder and a commit are read by the same rules, so that both give the same blueprint. */
import { join } from "node:path";
import { decodeIncluded } from "@aether/core/internal/workloads/file/included-text";
import type { Computer } from "./computer.ts";

export type EntryType = "file" | "folder" | "other";

/** The first three throw for a path that cannot be read. */
export interface FileSystem {
  readonly stat: (path: string) => { readonly type: EntryType; readonly bytes: number; readonly mode: number };
  /** A link has the type "other". */
  readonly list: (folder: string) => readonly { readonly name: string; readonly type: EntryType }[];
  readonly read: (path: string) => Buffer;
  readonly explain: (error: unknown) => string;
}

const textBytesMax = 1024 * 1024;
const headBytes = 64 * 1024;

export const readerOf = (system: FileSystem): Pick<Computer, "inspect" | "listFiles" | "survey" | "readText"> => ({
  inspect(path) {
    const found = unlessFailing(() => system.stat(path));
    if (found === undefined) return undefined;
    const isFolder = found.type === "folder";
    // A database's folder often belongs to another user. It is not empty then.
    const isEmpty = isFolder
      ? unlessFailing(() => system.list(path))?.every(({ name }) => /^\.(?:git)?(?:keep|ignore)$/.test(name))
      : found.bytes === 0;
    return { isFolder, isEmpty: isEmpty === true, isExecutable: (found.mode & 0o100) !== 0, mode: found.mode & 0o777 };
  },
  listFiles(top) {
    const folders = [top];
    const files: string[] = [];
    for (const folder of folders) {
      for (const { name, type } of unlessFailing(() => system.list(folder)) ?? [])
        if (!/^(?:\.git|node_modules|vendor|\.?venv)$/.test(name)) (type === "folder" ? folders : files).push(join(folder, name));
    }
    return files;
  },
  survey: (path, limits) => unlessFailing(() => surveyFiles(system, path, limits)) ?? "unreadable",
  readText(path) {
    try {
      const { type, bytes } = system.stat(path);
      if (type !== "file" || bytes > textBytesMax) return { cause: "it is no file of at most 1 MiB" };
      return decodeIncluded(system.read(path));
    } catch (error) {
      return { cause: system.explain(error) };
    }
  },
});

/** It stops at the limits, so a folder of any size costs little. */
function surveyFiles(system: FileSystem, top: string, limits: Parameters<Computer["survey"]>[1]): ReturnType<Computer["survey"]> {
  const entries = [{ path: top, type: system.stat(top).type }];
  const files: string[] = [];
  let bytes = 0;
  for (const { path, type } of entries) {
    if (type === "file") {
      files.push(path);
      bytes += system.stat(path).bytes;
    }
    for (const entry of type === "folder" ? system.list(path) : [])
      if (entry.name !== ".git") entries.push({ path: join(path, entry.name), type: entry.type });
    if (bytes > limits.bytes || entries.length > limits.files) return "large";
  }
  return files.map((file) => ({ file, head: system.read(file).toString("latin1", 0, headBytes) }));
}

function unlessFailing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
