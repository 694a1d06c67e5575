/**
 * Variables that hold a secret. Docker writes all variables that it is given to its disk. So these are in a file in memory, which a
 * shell reads before it becomes the command.
 */
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import type { Inputs, Task } from "../../runtime.ts";
import { isSecret } from "../environment.ts";
import { lentCommand } from "./lent-shell.ts";

/** In the container. */
export const secretsPath = "/.aether-secrets";

export const withSecrets = (command: readonly string[], hasLentShell: boolean): readonly string[] => [
  ...(hasLentShell ? lentCommand("sh") : ["/bin/sh"]),
  "-c",
  `. ${secretsPath} && exec "$@"`,
  "aether-secrets",
  ...command,
];

const isShellName = (name: string): boolean => /^[A-Za-z_]\w*$/.test(name);

/** `plain`: NAME=VALUE of all other variables, also the image's. dash drops those whose names it cannot use, so `env` sets them again. */
export function renderSecrets(task: Task, { environment }: Inputs, plain: readonly string[], hasLentShell: boolean): string {
  const secrets = Object.entries(environment).filter(([name]) => isSecret(task, name));
  const exports = secrets.flatMap(([name, value]) => (isShellName(name) ? `export ${name}=${quoted(value)}\n` : []));
  const all = [...plain, ...secrets.map(([name, value]) => `${name}=${value}`)];
  const dropped = all.filter((variable) => !isShellName(variable.split("=")[0] ?? ""));
  const env = hasLentShell ? lentCommand("env").join(" ") : "env";
  return exports.join("") + (dropped.length === 0 ? "" : `set -- ${env} ${dropped.map(quoted).join(" ")} "$@"\n`);
}
