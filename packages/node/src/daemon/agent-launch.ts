/** Starts the release that is selected for an agent, and supervises the trial of a new one (docs/internals/cluster.md). */
import { isSameRelease } from "@aether/core/internal/cluster/upgrade/versions";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { awaitEnd, isAlive, signalProcess } from "@aether/system/internal/process-table";
import { bootClock } from "../agent/boot-clock.ts";
import { askAgent } from "../agent/control.ts";
import { AgentFault } from "../agent/host.ts";
import { AgentTrialEvaluator, keepLateAnswers } from "../agent/maintenance/upgrade/trial-evaluator.ts";
import type { Log } from "../base/process/log.ts";
import { releaseToRun, type AgentPrograms } from "../cluster/upgrade/agent-programs.ts";
import { nothingSelected, type Selection, type Trial } from "../cluster/upgrade/folder.ts";
import { become } from "../cluster/upgrade/program.ts";
import type { CommandLine } from "../host/own-command-line.ts";
import { endWithSupervisor, isOnTrial } from "../cluster/upgrade/trial-process.ts";
import { recordFailure, superviseTrial } from "../cluster/upgrade/trial-supervisor.ts";

/** A verdict must not wait for an agent that hangs. */
const askMs = 500;

/**
 * Does not return when another release replaces this process. No operator watches an agent's host, so some agent must always run: this one,
 * if the selected release cannot.
 */
export async function launchAgent(programs: AgentPrograms, dataDir: string, log: Log): Promise<"run" | "stopped"> {
  if (isOnTrial()) {
    endWithSupervisor();
    return "run";
  }
  const selection = await becomeSelected(programs, log);
  const { trial } = selection;
  if (trial === null) return "run";
  const { supervisor, child } = trial;
  const isOwn = supervisor?.pid === process.pid && isAlive(supervisor);
  if (!isOwn && supervisor !== null && isAlive(supervisor))
    throw new AgentFault("in-use", `process ${supervisor.pid} upgrades the agent in ${dataDir}`, "try again in a minute");
  const stop = new AbortController();
  const onSignal = (): void => stop.abort();
  process.on("SIGTERM", onSignal).on("SIGINT", onSignal);
  try {
    if (isOwn && child === undefined) await supervise(programs, dataDir, { log, stopped: stop.signal }, selection, trial);
    else {
      if (child !== undefined && signalProcess(child, "SIGKILL")) await awaitEnd(child, 10_000);
      const why = "the agent was killed, or its machine restarted, during its trial";
      await recordFailure(programs.folder, log, selection, trial, why);
    }
  } catch (error) {
    log.error("trial-failed", { release: trial.id, why: errorText(error), next: "the release of before runs again" });
  }
  if (!stop.signal.aborted) await becomeSelected(programs, log);
  process.off("SIGTERM", onSignal).off("SIGINT", onSignal);
  return stop.signal.aborted ? "stopped" : "run";
}

async function becomeSelected(programs: AgentPrograms, log: Log): Promise<Selection> {
  const { folder, running, installed } = programs;
  const giveUp = (why: string): void =>
    log.warn("release-not-started", { why, next: `${running} runs; to select another release: aether cluster upgrade` });
  const selection = await folder.selection().catch((error: NodeJS.ErrnoException) => {
    // A folder that cannot be read at all is reported by whoever locks it.
    if (error.code === undefined) giveUp(`${folder.selectionFile} is damaged`);
    return nothingSelected;
  });
  const id = releaseToRun(selection, installed.id);
  if (isSameRelease(id, running)) return selection;
  const line = await programs.commandLineOf(id);
  giveUp(`${id}: ${tryToBecome(line, id)}`);
  return selection;
}

/** Replaces this process by the program of that command line. Returns only if that fails, with the reason. */
function tryToBecome(line: CommandLine | null, id: string): string {
  if (line === null) return "its files are gone";
  // If the command line names this very program, it would restart itself for ever.
  if (line.includes(process.argv[1] ?? "")) return "its files have changed";
  return become(line, id);
}

async function supervise(
  programs: AgentPrograms,
  dataDir: string,
  parts: { readonly log: Log; readonly stopped: AbortSignal },
  selection: Selection,
  trial: Trial,
): Promise<void> {
  const clock = bootClock();
  const rules = new AgentTrialEvaluator(
    trial.id,
    trial.contact ?? { heardAt: clock.now(), hasReported: false, needsLease: true },
  );
  const ask = keepLateAnswers(() => askAgent(dataDir, { t: "status" }), askMs);
  const monitor = { poll: async () => rules.evaluate(await ask(), clock.now()), canBeSpared: () => Promise.resolve(true) };
  const commandLine = await programs.commandLineOf(trial.id);
  return superviseTrial({ ...parts, role: "agent", folder: programs.folder, commandLine, evaluator: monitor }, selection, trial);
}
