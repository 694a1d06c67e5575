/** What is mounted where, from the kernel's table: proc_pid_mountinfo(5). */
import { readFile, realpath } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { Disk } from "./disks.ts";
import { runProgram } from "./program.ts";

export interface Mount {
  /** "MAJOR:MINOR" of its file system. */
  readonly device: string;
  /** What of that file system is mounted. */
  readonly root: string;
  readonly path: string;
  readonly isReadOnly: boolean;
  readonly type: string;
}

const unescape = (text = ""): string =>
  text.replaceAll(/\\([0-7]{3})/g, (_, octal) => String.fromCodePoint(Number.parseInt(octal, 8)));

export const parseMounts = (table: string): readonly Mount[] =>
  table.split("\n").flatMap((line) => {
    const words = line.split(" ");
    const [, , device, root, path, options] = words;
    if (device === undefined || options === undefined) return [];
    const type = words[words.indexOf("-", 6) + 1] ?? "";
    return { device, root: unescape(root), path: unescape(path), isReadOnly: options.split(",").includes("ro"), type };
  });

export const listMounts = async (): Promise<readonly Mount[]> => parseMounts(await readFile("/proc/self/mountinfo", "utf8"));

/** The topmost one. The path itself is not touched, since its disk may be gone. */
export async function findMount(path: string): Promise<Mount | undefined> {
  const real = join(await realpath(dirname(path)).catch(() => dirname(path)), basename(path));
  return (await listMounts()).findLast((mount) => mount.path === real);
}

export const isFileSystemOf = (mount: Mount, disk: Disk): boolean => mount.device === disk.device;
/** A raw block volume is published as a bind mount of its file in /dev. */
export const isDeviceOf = (mount: Mount, disk: Disk): boolean => mount.type.endsWith("tmpfs") && mount.root === `/${disk.name}`;

export const mount = (source: string, path: string, options: readonly string[], type?: string): Promise<void> =>
  runProgram("mount", [
    "-n",
    ...(type === undefined ? [] : ["-t", type]),
    "-o",
    options.join(",") || "defaults",
    "--",
    source,
    path,
  ]);

/** Never lazily: the disk is unplugged next. */
export async function unmount(path: string): Promise<void> {
  while ((await findMount(path)) !== undefined) await runProgram("umount", ["-n", "--", path]);
}
