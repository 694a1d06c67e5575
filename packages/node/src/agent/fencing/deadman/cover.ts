/** A cover is a file in memory that tells the deadman how to end one run of a singleton, so that the deadman never needs the data disk. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { pidFile } from "../../workloads/runtime/container/podman.ts";
import { signalFile } from "../../workloads/runtime/container/stop-signal.ts";
import type { Whereabouts } from "../../workloads/runtime/guard.ts";
import { runPath } from "../../workloads/runtime/launcher.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { powerButtonCommand } from "../../workloads/runtime/vm/power-button.ts";

const stopDockerContainerSource = embed(import.meta.url, "./stop-docker-container.sh");

/** The cover's shell variables. The caller adds `since`, `start` and `pid`, which are known only once the process exists. */
export function renderCoverScript(task: Task, { cgroups, mark, daemonCgroup }: Whereabouts): string {
  const { kind, stop } = task.template;
  const variables = {
    folder: task.folder,
    cgroup: cgroups[0] ?? "",
    mark,
    pidfile: kind === "container" ? pidFile(task) : "",
    grace: String(stop.graceMs),
    ask: daemonCgroup === undefined ? renderStopRequest(task) : renderDaemonStopRequest(task),
    ...(kind === "container" && task.type === "job" && { over: daemonCgroup === undefined ? podmanEnded : dockerEnded }),
  };
  return Object.entries(variables)
    .map(([name, value]) => `${name}=${quoted(value)}`)
    .join(" ");
}

/** `Engine.hasEnded` in shell. `found` says that the cgroup has a process. */
const podmanEnded = 'inner=; read -r inner <"$pidfile"; [ -n "$inner" ] && ! lives "$inner"';
const dockerEnded = '[ -z "$found" ] && read -r _ used <"$cgroup/cpu.stat" && [ "$used" -gt 0 ]';

/** The shell command that asks the task to stop. `aside`, `contained` and `group` are shell functions of deadman.sh. */
function renderStopRequest(task: Task): string {
  const { kind, vm, stop } = task.template;
  if (vm !== undefined) return `aside ${quoted(powerButtonCommand(vm.engine, runPath(task)).map(quoted).join(" "))}`;
  if (kind === "container") return `${renderSignal(task)}; contained && kill -s "$stopsignal" "$inner"`;
  return `group ${quoted(stop.signal.slice("SIG".length))}`;
}

/** Sets `stopsignal`, as `readStopSignal` does. */
function renderSignal(task: Task): string {
  const file = quoted(signalFile(task));
  return `stopsignal=${quoted(task.template.stop.signal.slice("SIG".length))}; [ ! -s ${file} ] || read -r stopsignal <${file}`;
}

const renderDaemonStopRequest = (task: Task): string => `${renderSignal(task)}; ${stopDockerContainerSource}`;
