/** A cover tells the deadman how to end one run, so that it needs nothing of the data disk. */
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { pidFile } from "../../workloads/runtime/container/podman.ts";
import type { Whereabouts } from "../../workloads/runtime/guard.ts";
import { runPath } from "../../workloads/runtime/launcher.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { powerButtonCommand } from "../../workloads/runtime/vm/power-button.ts";

/** Assignments of shell variables, without those that name the process. */
export function renderCoverScript(task: Task, { cgroups, mark }: Whereabouts): string {
  const { kind, stop } = task.template;
  const variables = {
    folder: task.folder,
    cgroup: cgroups[0] ?? "",
    mark,
    pidfile: kind === "container" ? pidFile(task) : "",
    grace: String(stop.graceMs),
    ask: renderStopRequest(task),
  };
  return Object.entries(variables)
    .map(([name, value]) => `${name}=${quoted(value)}`)
    .join(" ");
}

/** In the functions of script.ts. */
function renderStopRequest(task: Task): string {
  const { kind, vm, stop } = task.template;
  if (vm !== undefined) return `aside ${quoted(powerButtonCommand(vm.engine, runPath(task)).map(quoted).join(" "))}`;
  const signal = quoted(stop.signal.slice("SIG".length));
  return kind === "container" ? `contained && kill -s ${signal} "$inner"` : `group ${signal}`;
}
