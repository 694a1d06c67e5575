import { lstatSync, readdirSync, readFileSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { decodeIncluded } from "@aether/core/internal/workloads/file/included-text";
import { faultText } from "../../base/terminal/machine-fault.ts";
import type { Computer } from "./read/computer.ts";

const textBytesMax = 1024 * 1024;

export const thisComputer = (env: Computer["env"]): Computer => ({
  env,
  home: homedir(),
  inspect(path) {
    const found = unlessFailing(() => statSync(path));
    if (found === undefined) return undefined;
    const isFolder = found.isDirectory();
    // A database's folder often belongs to another user. It is not empty then.
    const isEmpty = isFolder
      ? unlessFailing(() => readdirSync(path))?.every((name) => /^\.(?:git)?(?:keep|ignore)$/.test(name))
      : found.size === 0;
    return { isFolder, isEmpty: isEmpty === true, isExecutable: (found.mode & 0o100) !== 0, mode: found.mode & 0o777 };
  },
  listFiles(top) {
    const folders = [top];
    const files: string[] = [];
    for (const folder of folders) {
      for (const entry of unlessFailing(() => readdirSync(folder, { withFileTypes: true })) ?? [])
        if (!/^(?:\.git|node_modules|vendor|\.?venv)$/.test(entry.name))
          (entry.isDirectory() ? folders : files).push(join(folder, entry.name));
    }
    return files;
  },
  survey: (path, limits) => unlessFailing(() => surveyFiles(path, limits)) ?? "unreadable",
  readText(path) {
    try {
      const found = statSync(path);
      if (!found.isFile() || found.size > textBytesMax) return { cause: "it is no file of at most 1 MiB" };
      return decodeIncluded(readFileSync(path));
    } catch (error) {
      return { cause: faultText(error) };
    }
  },
});

const headBytes = 64 * 1024;

/** It stops at the limits, so a folder of any size costs little. */
const surveyFiles: Computer["survey"] = (top, limits) => {
  const paths = [top];
  const files: string[] = [];
  let bytes = 0;
  for (const path of paths) {
    const found = path === top ? statSync(path) : lstatSync(path);
    if (found.isFile()) files.push(path);
    for (const name of found.isDirectory() ? readdirSync(path) : []) if (name !== ".git") paths.push(join(path, name));
    bytes += found.isFile() ? found.size : 0;
    if (bytes > limits.bytes || paths.length > limits.files) return "large";
  }
  return files.map((file) => ({ file, head: readFileSync(file).toString("latin1", 0, headBytes) }));
};

function unlessFailing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
