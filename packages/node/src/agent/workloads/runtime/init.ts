/** `[init]` is a shell in front of the command. So it has the command's user, limits, log and signals, and outlives the agent too. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { textIn } from "@aether/system/internal/read-or-empty";
import { fillCommand, fillWord } from "./references.ts";
import type { Inputs, Task } from "./runtime.ts";

const initSource = embed(import.meta.url, "./init.sh");

const shellName = "aether-init";

/** `pid` is the instance's first process. Before its first exec that is the shim's `sh -s`, and during one it has no command line. */
export function isInitShell(pid: number | null | undefined): boolean {
  const line = typeof pid === "number" ? textIn(`/proc/${pid}/cmdline`) : "";
  return line === "" || line === "sh\0-s\0" || line.includes(`\0${shellName}\0`);
}

/** What a start runs inside the instance. */
export function startCommand(task: Task, inputs: Inputs, command = task.template.command): readonly string[] {
  const { init } = task.template;
  if (init === undefined) return fillCommand(task, command, inputs);
  const script = fillScript(initSource, {
    aether_creates: fillWord(task, init.creates ?? ""),
    init_command: fillCommand(task, init.command, inputs),
  });
  return ["/bin/sh", "-c", script, shellName, ...fillCommand(task, command, inputs)];
}
