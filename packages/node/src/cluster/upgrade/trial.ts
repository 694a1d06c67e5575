/** Runs a member's new release on trial. If that computes another state than the other members, its state folder is set aside. */
import { join } from "node:path";
import { setAside } from "@aether/store/internal/events/open";
import { orMissing } from "@aether/store/internal/log/folder";
import type { Log } from "../../base/process/log.ts";
import type { ReleaseFolder, Selection, Trial } from "./folder.ts";
import { commandLineOf } from "./program.ts";
import type { TrialMonitor } from "./trial-monitor.ts";
import { superviseTrial } from "./trial-supervisor.ts";

export interface TrialParts {
  readonly dataDir: string;
  readonly folder: ReleaseFolder;
  readonly args: readonly string[];
  readonly monitor: TrialMonitor;
  readonly log: Log;
  /** The member is asked to stop. */
  readonly stopped: AbortSignal;
}

/** Resolves when the child has ended. */
export async function runTrial(p: TrialParts, selection: Selection, trial: Trial): Promise<void> {
  const release = await p.folder.find(trial.id);
  const commandLine = release && commandLineOf(p.folder.folderOf(trial.id), release, p.args);
  const onDiffers = (): Promise<void> => setAside(join(p.dataDir, "state")).catch(orMissing);
  return superviseTrial({ ...p, evaluator: p.monitor, role: "member", commandLine, onDiffers }, selection, trial);
}
