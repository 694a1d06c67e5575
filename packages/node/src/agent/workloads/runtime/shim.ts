/** The shell scripts between the agent and a workload. Their files are described in docs/internals/workloads.md. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { captureFunctions } from "./log-capture.ts";

const startWorkloadSource = embed(import.meta.url, "./start-workload.sh");

export { logName } from "./log-format.ts";
export const systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

export const shimScript = fillScript(embed(import.meta.url, "./shim.sh"), { capture_functions: captureFunctions });

export interface Program {
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly cwd: string;
  readonly oomScore?: number;
}

/** What the shim reads from its standard input, so the environment reaches neither the shim nor a command line. */
export function startScript(
  { command, environment, cwd, oomScore = 500 }: Program,
  folder: string,
  cgroups: readonly string[],
  gate = "",
): string {
  const variables = Object.entries(environment).map(([name, value]) => {
    if (!/^[A-Za-z_]\w*$/.test(name)) throw new Error(`${name} cannot name a variable; use letters, digits and _`);
    if (value.includes("\0")) throw new Error(`the variable ${name} holds a zero byte; pass it as a file`);
    return `export ${name}=${quoted(value)} 2>/dev/null`;
  });
  return fillScript(startWorkloadSource, {
    cgroups,
    gate,
    oom_score: oomScore,
    cwd,
    pid_file: `${folder}/pid`,
    export_variables: variables,
    command,
  });
}
