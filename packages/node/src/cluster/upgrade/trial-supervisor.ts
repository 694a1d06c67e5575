/** One trial, supervised by the release that ran before: afterwards the selection names the one that is to run. Members and agents share it. */
import { setTimeout as sleep } from "node:timers/promises";
import { ownProcess } from "@aether/system/internal/process-table";
import type { Log } from "../../base/process/log.ts";
import type { ReleaseFolder, Selection, Trial } from "./folder.ts";
import type { CommandLine } from "../../host/own-command-line.ts";
import { startOnTrial, type TrialProcess } from "./trial-process.ts";

/** `open`: the trial goes on while there is time. `differs`: a member has computed another state. */
export type Verdict = { readonly kind: "passed" } | { readonly kind: "open" | "failed" | "differs"; readonly why: string };

export interface TrialEvaluator {
  poll(): Promise<Verdict>;
  /** Whether the child, which has passed, may be stopped now. */
  canBeSpared(): Promise<boolean>;
}

export interface Supervision {
  readonly role: "member" | "agent";
  readonly folder: ReleaseFolder;
  /** Of the release on trial. Null when its files are gone. */
  readonly commandLine: CommandLine | null;
  readonly evaluator: TrialEvaluator;
  readonly log: Log;
  /** The node is asked to stop. */
  readonly stopped: AbortSignal;
  /** After the child has ended, and before the failure is on disk. */
  readonly onDiffers?: () => Promise<void>;
}

const pollMs = 100;

/** Resolves when the child has ended. */
export async function superviseTrial(s: Supervision, selection: Selection, trial: Trial): Promise<void> {
  const { folder, log } = s;
  if (s.commandLine === null) return recordFailure(folder, log, selection, trial, "its files are gone");
  await folder.select({ ...selection, trial: { ...trial, supervisor: ownProcess() } });
  log.info("trial", { release: trial.id, within_ms: trial.withinMs });
  const child = startOnTrial(s.commandLine);
  try {
    await folder.select({ ...selection, trial: { ...trial, supervisor: ownProcess(), child: child.id } });
    const verdict = await awaitVerdict(s, child, trial.withinMs);
    if (verdict.kind !== "passed") {
      await child.stop(s.stopped.aborted ? "SIGTERM" : "SIGKILL");
      if (verdict.kind === "differs") await s.onDiffers?.();
      return await recordFailure(folder, log, selection, trial, verdict.why);
    }
    const previous = trial.back ? null : selection.current;
    await folder.select({ ...selection, current: trial.id, previous, trial: null, failed: null });
    log.info("trial-passed", { release: trial.id });
    // The child keeps serving until it can be stopped safely, however long another member is away.
    while (child.ending() === null && !s.stopped.aborted && !(await s.evaluator.canBeSpared())) await sleep(5 * pollMs);
  } finally {
    await child.stop("SIGTERM");
  }
}

async function awaitVerdict({ role, evaluator, stopped }: Supervision, child: TrialProcess, withinMs: number): Promise<Verdict> {
  const until = performance.now() + withinMs;
  for (;;) {
    await sleep(pollMs);
    const verdict = await evaluator.poll();
    if (verdict.kind === "differs") return verdict;
    const ending = stopped.aborted ? `the ${role} was stopped during its trial` : child.ending();
    if (ending !== null) return { kind: "failed", why: ending };
    if (verdict.kind !== "open") return verdict;
    if (performance.now() >= until) return { kind: "failed", why: `after ${withinMs / 1000} s ${verdict.why}` };
  }
}

export function recordFailure(folder: ReleaseFolder, log: Log, selection: Selection, trial: Trial, why: string): Promise<void> {
  const { id, order } = trial;
  log.error("trial-failed", { release: id, why, next: "the release of before runs again" });
  return folder.select({ ...selection, trial: null, failed: { id, why, at: Date.now(), ...(order !== undefined && { order }) } });
}
