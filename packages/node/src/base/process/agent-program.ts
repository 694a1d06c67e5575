/** The agent has a smaller bundle of its own: Node would hold about 12 MiB for the parts of aetherd.js that an agent never runs. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { agentNodeOptions, daemonNodeOptions } from "./node-options.ts";
import { withMallocVariables } from "./own-malloc.ts";

export const agentProgramName = "aetherd-agent.js";

/** Null where there is no such bundle: when run from the sources, and in a member's copy of its release. */
export function agentProgramBeside(daemon: string): string | null {
  const file = join(dirname(daemon), agentProgramName);
  return existsSync(file) ? file : null;
}

/** Replaces this process with the agent's bundle, or returns if it cannot. */
export function becomeAgentProgram(daemon: string, args: readonly string[]): void {
  const program = agentProgramBeside(daemon);
  if (program === null) return;
  const others = process.execArgv.filter((option) => ![...daemonNodeOptions, ...agentNodeOptions].includes(option));
  const line = [process.execPath, ...agentNodeOptions, ...others, program, ...args];
  process.execve?.(process.execPath, line, withMallocVariables(process.env));
}
