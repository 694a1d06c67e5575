/** `[init]` is a shell in front of the command. So it has the command's user, limits, log and signals, and outlives the agent too. */
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { textIn } from "@aether/system/internal/read-or-empty";
import { fillCommand } from "./references.ts";
import type { Task } from "./runtime.ts";

const shellName = "aether-init";

/** `pid` is the instance's first process. Before its first exec that is the shim's `sh -s`, and during one it has no command line. */
export function isInitShell(pid: number | null | undefined): boolean {
  const line = typeof pid === "number" ? textIn(`/proc/${pid}/cmdline`) : "";
  return line === "" || line === "sh\0-s\0" || line.includes(`\0${shellName}\0`);
}

/** What a start runs inside the instance. */
export function startCommand(task: Task, command = task.template.command): readonly string[] {
  const { init } = task.template;
  if (init === undefined) return fillCommand(task, command);
  const [creates] = fillCommand(task, init.creates === undefined ? [] : [init.creates]).map(quoted);
  const run = `(exec ${fillCommand(task, init.command).map(quoted).join(" ")}) || {
  set -- $?; echo "aether: init has failed with exit code $1"; exit $1
}`;
  const once = `if [ ! -e ${creates} ]; then
${run}
[ -e ${creates} ] || { printf 'aether: init has not made %s; correct "creates"\\n' ${creates}; exit 1; }
fi`;
  return ["/bin/sh", "-c", `${creates === undefined ? run : once}\nexec "$@"`, shellName, ...fillCommand(task, command)];
}
