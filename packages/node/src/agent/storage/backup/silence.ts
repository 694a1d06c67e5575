/**
 * Notices that a restic process gets nowhere. restic waits for ever for a server that accepts a connection and sends nothing, and from 0.17
 * on it retries any other failure for 15 minutes. Most of its commands print no progress, so the kernel's counters of the process are read.
 */
import { textIn } from "@aether/system/internal/read-or-empty";
import { openingVerbs } from "./restic-output.ts";

/** How long restic may be without progress. Tests lower these. */
export const silenceLimits = {
  /** From then on the job reports that it waits. */
  noticeMs: 30_000,
  /** For a command that reads or writes only a few small files. */
  openingMs: 60_000,
  /** A prune that is cut off from its store must have ended before another cluster removes its lock (stale-locks.ts). */
  pruningMs: 4 * 60_000,
  workingMs: 10 * 60_000,
};

export interface Watched {
  readonly pid: number;
  /** restic's command, such as "backup". */
  readonly verb: string;
  /** The bytes that it has printed. They are no progress, because it prints its status also while it hangs. */
  readonly printedBytes: () => number;
  /** The last count of files or packs in its status, if any. Deleting a file moves no byte. */
  readonly printedCount: () => string | undefined;
  /** Whether it only waits for the reader of its output. */
  readonly isHeldBack: () => boolean;
  /** Called repeatedly while the silence lasts, and once with false when it is over. */
  readonly onSilence: (isSilent: boolean) => void;
  readonly onLimit: (limitMs: number) => void;
}

interface Activity {
  readonly movedBytes: number;
  readonly cpuTicks: number;
  readonly printedCount: string | undefined;
}

const sampleMs = 1_000;
/** Retries and the renewals of a lock stay below these. A tick is 10 ms. */
const progressBytes = 256 * 1_024;
const progressTicks = 100;

/** Returns the function that ends the watch. */
export function watchSilence(watched: Watched): () => void {
  const limitMs = limitOf(watched.verb);
  let lastActivity = readActivity(watched);
  let lastProgressAt = performance.now();
  let isSilent = false;
  const endSilence = (): void => {
    if (isSilent) watched.onSilence(false);
    isSilent = false;
  };
  const timer = setInterval(() => {
    const activity = readActivity(watched);
    if (watched.isHeldBack() || hasProgressed(lastActivity, activity)) {
      lastActivity = activity;
      lastProgressAt = performance.now();
      return endSilence();
    }
    const silentMs = performance.now() - lastProgressAt;
    if (silentMs >= limitMs) {
      clearInterval(timer);
      watched.onLimit(limitMs);
    } else if (silentMs >= silenceLimits.noticeMs) {
      isSilent = true;
      watched.onSilence(true);
    }
  }, sampleMs);
  return () => {
    clearInterval(timer);
    endSilence();
  };
}

function limitOf(verb: string): number {
  if (openingVerbs.includes(verb)) return silenceLimits.openingMs;
  return verb === "prune" ? silenceLimits.pruningMs : silenceLimits.workingMs;
}

/** Counters that cannot be read prove no silence. */
function hasProgressed(before: Activity | undefined, now: Activity | undefined): boolean {
  if (before === undefined || now === undefined) return true;
  if (now.printedCount !== before.printedCount) return true;
  return now.movedBytes - before.movedBytes >= progressBytes || now.cpuTicks - before.cpuTicks >= progressTicks;
}

/** See proc_pid_io(5) and proc_pid_stat(5). The bytes include those of sockets and pipes. */
function readActivity({ pid, printedBytes, printedCount }: Watched): Activity | undefined {
  const [, read, written] = /^rchar: (\d+)\nwchar: (\d+)/.exec(textIn(`/proc/${pid}/io`)) ?? [];
  const [, userTicks, systemTicks] = /\) (?:\S+ ){11}(\d+) (\d+) /.exec(textIn(`/proc/${pid}/stat`)) ?? [];
  if (read === undefined || userTicks === undefined) return undefined;
  return {
    movedBytes: Number(read) + Number(written) - printedBytes(),
    cpuTicks: Number(userTicks) + Number(systemTicks),
    printedCount: printedCount(),
  };
}
