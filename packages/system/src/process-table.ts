/**
 * Identifies processes by pid and start time. The system reuses pids, so a signal sent by pid alone could hit an unrelated process. Reads
 * Linux's /proc.
 */
import { existsSync, readFileSync, readdirSync, realpathSync } from "node:fs";
import { errnoOf } from "./durable-file.ts";
import { waitUntil } from "./wait.ts";

export interface ProcessId {
  readonly pid: number;
  /** First 8 digits of the boot id, "-", clock ticks since boot (proc(5): field 22 of stat). */
  readonly start: string;
}

const bootId = (): string => readFileSync("/proc/sys/kernel/random/boot_id", "utf8").slice(0, 8);

/** When the process with this pid started, or null if there is none. A zombie is none: it only waits to be reaped. */
export function readStartTime(pid: number): string | null {
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  } catch (error) {
    if (errnoOf(error) === "ENOENT" || errnoOf(error) === "ESRCH") return null;
    throw error;
  }
  // The command's name stands in parentheses and may hold anything, also spaces and ")".
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  if (fields[0] === "Z" || fields[0] === "X") return null;
  return `${bootId()}-${fields[19]}`;
}

/** This very process. */
export function ownProcess(): ProcessId {
  const start = readStartTime(process.pid);
  if (start === null) throw new Error("/proc does not show this process");
  return { pid: process.pid, start };
}

export function isAlive({ pid, start }: ProcessId): boolean {
  const found = readStartTime(pid);
  return found === null ? start.startsWith(`${bootId()}-`) && isHidden(pid) : found === start;
}

/** With the mount option hidepid, /proc omits other users' processes. EPERM from signal 0 shows that one exists, and it may be the one meant. */
function isHidden(pid: number): boolean {
  try {
    process.kill(pid, 0);
    // One of ours that /proc calls ended: it only waits to be reaped.
    return false;
  } catch (error) {
    return errnoOf(error) === "EPERM";
  }
}

/** Sends the signal if it is still the same process; says whether it was. */
export function signalProcess(target: ProcessId, signal: "SIGTERM" | "SIGKILL"): boolean {
  if (!isAlive(target)) return false;
  try {
    process.kill(target.pid, signal);
    return true;
  } catch (error) {
    if (errnoOf(error) === "ESRCH") return false;
    throw error;
  }
}

/** Resolves true when the process has ended, false when it has not within `withinMs`. */
export const awaitEnd = (target: ProcessId, withinMs: number): Promise<boolean> => waitUntil(() => !isAlive(target), withinMs);

/**
 * Finds a process by two of its arguments standing together (`--config`, the file) and a line of its environment. This is
 * how an instance is found again when its starter died after the spawn and before it could write down the pid.
 */
export function findProcess(args: readonly [string, string], environment: string): ProcessId | null {
  const wanted = `\0${args[0]}\0${args[1]}\0`;
  for (const name of readdirSync("/proc")) {
    if (!/^\d+$/.test(name)) continue;
    const pid = Number(name);
    const start = readProc(pid, "cmdline").includes(wanted) ? readStartTime(pid) : null;
    if (start !== null && readProc(pid, "environ").split("\0").includes(environment)) return { pid, start };
  }
  return null;
}

/** Also in another mount namespace. Linux lets such a folder be renamed or removed, and the process then loses what it has mounted there. */
export function isMountPointOfAnyProcess(folder: string): boolean {
  if (!existsSync(folder)) return false;
  const escaped = realpathSync(folder).replaceAll(
    /[ \t\n\\]/g,
    (char) => `\\${char.codePointAt(0)?.toString(8).padStart(3, "0")}`,
  );
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  return pids.some((pid) =>
    readProc(Number(pid), "mountinfo")
      .split("\n")
      .some((line) => line.split(" ")[4] === escaped),
  );
}

/** Empty for a process that has ended or belongs to someone else: neither can be ours. */
function readProc(pid: number, file: "cmdline" | "environ" | "mountinfo"): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8");
  } catch {
    return "";
  }
}
