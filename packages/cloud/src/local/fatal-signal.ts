/** A daemon that a signal ends cannot log why. Only its parent learns the signal, so the parent writes that line while it still runs. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { constants } from "node:os";
import { readStartTime } from "@aether/system/internal/process-table";

const advice: Partial<Record<NodeJS.Signals, string>> = {
  // LevelDB maps its tables into memory, where a failed read is a signal and not an error.
  SIGBUS:
    "the disk could not read a database file: check dmesg and the disk's health; " +
    "while the other members have a quorum, move this node's data folder away and start it again",
  SIGKILL: "if nobody killed it, the computer ran out of memory: check dmesg",
};

const children = new Set<ChildProcess>();

/** Appends a line in the daemon's own format to `logFile` if a signal ends `child`. */
export function logFatalSignal(child: ChildProcess, node: string, logFile: string): void {
  children.add(child);
  child.once("exit", (_code, signal) => {
    children.delete(child);
    if (signal === null || signal === "SIGTERM") return;
    const next = advice[signal] ?? "keep this log for a bug report, and start it again";
    const fields = `node=${node} signal=${signal} code=${128 + constants.signals[signal]} next=${JSON.stringify(next)}`;
    try {
      appendFileSync(logFile, `${new Date().toISOString()} error killed ${fields}\n`, { mode: 0o600 });
    } catch {
      // The folder is deleted, or the log is on the disk that fails.
    }
  });
}

/** Resolves when that line is written for every child that has ended: /proc shows an end before the parent is told. */
export async function fatalSignalsLogged(): Promise<void> {
  for (const child of children) {
    if (child.pid === undefined || readStartTime(child.pid) !== null) continue;
    child.ref();
    // A thread that hangs on the disk delays the notice without limit.
    await once(child, "exit", { signal: AbortSignal.timeout(2_000) }).catch(() => child.unref());
  }
}
