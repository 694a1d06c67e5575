import { readdirSync, readFileSync, statSync } from "node:fs";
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
    return { isFolder, isEmpty: isEmpty === true, isExecutable: (found.mode & 0o100) !== 0 };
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

function unlessFailing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
