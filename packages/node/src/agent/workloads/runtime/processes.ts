/** Processes as proc_pid_stat(5) describes them. */
import { openSync } from "node:fs";
import { realTimeNumber, type StopSignal } from "@aether/core/internal/workloads/spec/signals";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";

/** A pid with its start time. Pids are reused, but within one boot no two processes share both. */
export interface ProcessId {
  readonly pid: number;
  readonly start: number;
}

export interface ProcessStat extends ProcessId {
  readonly isZombie: boolean;
  readonly parent: number;
  readonly session: number;
  /** CPU time in hundredths of a second, with that of the children that it has waited for. */
  readonly ticks: number;
}

export function parseProcess(stat: string): ProcessStat | null {
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const field = (place: number): number => Number(fields[place - 3]);
  if (fields.length < 21) return null;
  return {
    pid: Number.parseInt(stat, 10),
    start: field(22),
    isZombie: fields[0] === "Z" && field(20) <= 1,
    parent: field(4),
    session: field(6),
    ticks: field(14) + field(15) + field(16) + field(17),
  };
}

export const processOf = (pid: number): ProcessStat | null => parseProcess(textIn(`/proc/${pid}/stat`));
export const bootId = (): string => textIn("/proc/sys/kernel/random/boot_id").trim();

export function isAlive(id: ProcessId | null): boolean {
  const now = id && processOf(id.pid);
  return now !== null && now.start === id?.start && !now.isZombie;
}

/** The kernel gives no new process the number of a group that has members. So another process with that number means that the group is gone. */
export function signalGroup(leader: ProcessId | null, signal: NodeJS.Signals | StopSignal): void {
  if (leader === null) return;
  const current = processOf(leader.pid);
  if (current === null || current.start === leader.start) sendSignal(-leader.pid, signal);
}

export function sendSignal(target: number, signal: NodeJS.Signals | StopSignal): void {
  try {
    if (Math.abs(target) > 1) process.kill(target, realTimeNumber(signal) ?? signal);
  } catch {
    // It has ended, or is another user's by now. Callers look at what still runs.
  }
}

const closeOnExec = 0o2_000_000;
let devNull: number | undefined;

/** `stdio` from 3 on. It puts /dev/null over each descriptor that a child would inherit: a terminal's, or a lock of the agent's parent. */
export function maskedDescriptors(): readonly (number | "ignore")[] {
  const flagsOf = (fd: string): string => /^flags:\s*(\d+)/m.exec(textIn(`/proc/self/fdinfo/${fd}`))?.[1] ?? "-1";
  const inherited = namesIn("/proc/self/fd", /./).filter((fd) => (Number.parseInt(flagsOf(fd), 8) & closeOnExec) === 0);
  const length = Number(inherited.at(-1) ?? 0) - 2;
  return Array.from({ length }, (_, at) =>
    inherited.includes(String(at + 3)) ? (devNull ??= openSync("/dev/null", "r")) : "ignore",
  );
}
