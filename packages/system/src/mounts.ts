/**
 * Finds what is mounted inside a folder, before that is deleted or renamed. A deletion would empty the mounted share, and a rename would take
 * it along to a place that is deleted later. Only the kernel's table tells: a bind mount has the device number of its surroundings.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { runToEnd } from "./run-to-end.ts";

export class MountInTheWay extends Error {
  constructor(mountPoint: string) {
    super(`${mountPoint} is a mount point, and Aether deletes, moves or hands over nothing across one; unmount it first`);
  }
}

/** Rejects if the folder is a mount point or holds one. A link counts as itself, and not as its target, unless the path ends with a slash. */
export async function refuseMounts(path: string): Promise<void> {
  const top = await resolveLinks(path);
  const found = listMountPoints().find((point) => point === top || point.startsWith(`${top}/`));
  if (found !== undefined) throw new MountInTheWay(found);
}

/** The same for a folder that stays where it is, and so may be a mount point itself. */
export async function refuseMountsInside(folder: string): Promise<void> {
  const top = await resolveLinks(`${folder}/`);
  const found = listMountPoints().find((point) => point.startsWith(`${top}/`));
  if (found !== undefined) throw new MountInTheWay(found);
}

export const isMountPoint = async (folder: string): Promise<boolean> =>
  listMountPoints().includes(await resolveLinks(`${folder}/`));

/** The mount point that holds the path. It touches no file system, so it cannot hang, and it follows no link. */
export function findMountPoint(path: string): string {
  const holders = listMountPoints().filter((point) => `${path}/`.startsWith(`${point}/`));
  return holders.toSorted((a, b) => b.length - a.length)[0] ?? "/";
}

/** The fifth field of proc_pid_mountinfo(5), which has octal escapes for white space. */
function listMountPoints(): readonly string[] {
  const lines = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  const decode = (_escape: string, octal: string): string => String.fromCodePoint(Number.parseInt(octal, 8));
  return lines.flatMap((line) => line.split(" ")[4]?.replaceAll(/\\([0-7]{3})/g, decode) ?? []);
}

/** The table has real paths. A child process resolves them, because a file server can hang whoever asks it. */
async function resolveLinks(path: string): Promise<string> {
  const nameAt = path.lastIndexOf("/") + 1;
  const words = ["--canonicalize-missing", "--zero", "--", path.slice(0, nameAt) || "."];
  const { error, stdout } = await runToEnd("realpath", words, { timeout: 30_000, killSignal: "SIGKILL" });
  if (error !== null) throw new Error(`cannot tell what is mounted in ${path}: ${error.message}`);
  return join(stdout.slice(0, -1), path.slice(nameAt));
}
