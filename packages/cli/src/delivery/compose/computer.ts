import { existsSync, readdirSync, readFileSync, realpathSync, statSync, type Stats } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, relative } from "node:path";
import type { Computer } from "@aether/node/internal/delivery/compose/read/computer";
import { readerOf, type EntryType, type FileSystem } from "@aether/node/internal/delivery/compose/read/file-system";
import { faultText } from "../../base/terminal/machine-fault.ts";
import { listCommittable } from "../../workloads/artifact/pack.ts";

const disk: FileSystem = {
  stat(path) {
    const found = statSync(path);
    return { type: typeOf(found), bytes: found.size, mode: found.mode };
  },
  list: (folder) => readdirSync(folder, { withFileTypes: true }).map((entry) => ({ name: entry.name, type: typeOf(entry) })),
  read: (path) => readFileSync(path),
  explain: faultText,
};

export const thisComputer = (env: Computer["env"]): Computer => ({ env, home: homedir(), ...readerOf(disk) });

/** The working tree around this folder, as a git source would find it after `git add -A`. */
export async function readAsCommit(folder: string): Promise<Computer> {
  const top = findWorkingTree(folder);
  const committable = await listCommittable(top);
  const isCommitted = (path: string): boolean => path === top || (committable?.has(relative(top, path)) ?? true);
  const explainUnreachable = (path: string): string | undefined => {
    if (/^\.\.(?:\/|$)/.test(relative(top, path))) return "it lies outside of the repository";
    const isLinked =
      committable !== undefined && existsSync(path) && relative(realpathSync(top), realpathSync(path)) !== relative(top, path);
    return isLinked ? "a symbolic link is not followed" : undefined;
  };
  const system: FileSystem = {
    ...disk,
    stat(path) {
      const cause = explainUnreachable(path) ?? (isCommitted(path) ? undefined : "the commit has no such file");
      if (cause !== undefined) throw new Error(cause);
      const found = disk.stat(path);
      // Git keeps only whether the owner may run a file.
      return { ...found, mode: (found.mode & 0o100) === 0 ? 0o644 : 0o755 };
    },
    list: (path) => disk.list(path).filter(({ name }) => isCommitted(join(path, name))),
  };
  return { env: {}, home: homedir(), commit: { explainUnreachable }, ...readerOf(system) };
}

/** Outside of any, the root of the file system. */
const findWorkingTree = (folder: string): string =>
  folder === dirname(folder) || existsSync(join(folder, ".git")) ? folder : findWorkingTree(dirname(folder));

function typeOf(entry: Pick<Stats, "isFile" | "isDirectory">): EntryType {
  if (entry.isDirectory()) return "folder";
  return entry.isFile() ? "file" : "other";
}
