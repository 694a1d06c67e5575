/** The launcher as its callers see it: `aetherd bundle`, and the agent. */
import { claims, planners } from "../planners.ts";
import { removers } from "../removers.ts";
import type { LauncherResult } from "./events.ts";
import { Launch, type LauncherOptions, type LaunchEnvironment } from "./launch.ts";

/** Never rejects: a refusal or a failure is its result. Tests replace parts of `environment`. */
export const runLauncher = (options: LauncherOptions, environment: Partial<LaunchEnvironment> = {}): Promise<LauncherResult> =>
  new Launch(options, { planners, removers, claims, now: Date.now, ...environment }).run();
