/** The signal that stops a container is noted in memory at each start. So a stop needs neither the engine nor the data disk. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chooseStopSignal, takesImageSignal } from "@aether/core/internal/workloads/spec/image-signal";
import type { StopSignal } from "@aether/core/internal/workloads/spec/signals";
import { makeRunFolder, runPath } from "../launcher.ts";
import type { Task } from "../runtime.ts";

/** It holds the name without "SIG", as the deadman's `kill -s` takes it. */
export const signalFile = (task: Task): string => join(runPath(task), "stop-signal");

export function noteStopSignal(task: Task, imageSignal: string | undefined): void {
  if (!takesImageSignal(task.template)) return;
  const signal = chooseStopSignal(task.template, imageSignal);
  makeRunFolder(task);
  writeFileSync(signalFile(task), `${signal.slice("SIG".length)}\n`);
}

export function readStopSignal(task: Task): StopSignal {
  try {
    return chooseStopSignal(task.template, `SIG${readFileSync(signalFile(task), "utf8").trim()}`);
  } catch {
    // The file names its own signal, or an earlier release has started the container.
    return task.template.stop.signal;
  }
}
