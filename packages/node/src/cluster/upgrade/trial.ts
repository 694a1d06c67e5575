/** One trial, supervised by the release that ran before: afterwards the selection names the one that is to run. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ownProcess } from "@aether/cloud/internal/local/process-table";
import { setAside } from "@aether/store/internal/events/open";
import { orMissing } from "@aether/store/internal/log/folder";
import type { Log } from "../../base/process/log.ts";
import type { ReleaseFolder, Selection, Trial } from "./folder.ts";
import { commandLineOf } from "./program.ts";
import type { TrialMonitor, Verdict } from "./trial-monitor.ts";
import { startOnTrial, type TrialProcess } from "./trial-process.ts";

export interface TrialParts {
  readonly dataDir: string;
  readonly folder: ReleaseFolder;
  readonly args: readonly string[];
  readonly judge: TrialMonitor;
  readonly log: Log;
  /** The member is asked to stop. */
  readonly stopped: AbortSignal;
}

const pollMs = 100;

/** Resolves when the child has ended. */
export async function runTrial(p: TrialParts, selection: Selection, trial: Trial): Promise<void> {
  const { folder, log } = p;
  const release = await folder.find(trial.id);
  if (release === null) return recordFailure(folder, log, selection, trial, "its files are gone");
  await folder.select({ ...selection, trial: { ...trial, supervisor: ownProcess() } });
  log.info("trial", { release: trial.id, within_ms: trial.withinMs });
  const child = startOnTrial(commandLineOf(folder.folderOf(trial.id), release, p.args));
  try {
    await folder.select({ ...selection, trial: { ...trial, supervisor: ownProcess(), child: child.id } });
    const verdict = await awaitVerdict(p, child, trial.withinMs);
    if (verdict.v !== "passed") {
      await child.stop(p.stopped.aborted ? "SIGTERM" : "SIGKILL");
      if (verdict.v === "differs") await setAside(join(p.dataDir, "state")).catch(orMissing);
      return await recordFailure(folder, log, selection, trial, verdict.why);
    }
    await folder.select({ current: trial.id, previous: trial.back ? null : selection.current, trial: null, failed: null });
    log.info("trial-passed", { release: trial.id });
    // It serves meanwhile, however long another member is away.
    while (child.ending() === null && !p.stopped.aborted && !(await p.judge.canBeSpared())) await sleep(5 * pollMs);
  } finally {
    await child.stop("SIGTERM");
  }
}

async function awaitVerdict({ judge, stopped }: TrialParts, child: TrialProcess, withinMs: number): Promise<Verdict> {
  const until = performance.now() + withinMs;
  for (;;) {
    await sleep(pollMs);
    const verdict = await judge.look();
    if (verdict.v === "differs") return verdict;
    const ending = stopped.aborted ? "the member was stopped during its trial" : child.ending();
    if (ending !== null) return { v: "open", why: ending };
    if (verdict.v === "passed") return verdict;
    if (performance.now() >= until) return { v: "open", why: `after ${withinMs / 1000} s ${verdict.why}` };
  }
}

export function recordFailure(folder: ReleaseFolder, log: Log, selection: Selection, { id }: Trial, why: string): Promise<void> {
  log.error("trial-failed", { release: id, why, next: "the release of before runs again" });
  return folder.select({ ...selection, trial: null, failed: { id, why, at: Date.now() } });
}
