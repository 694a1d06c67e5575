/** The agent's own bundle. Node holds about 12 MiB for the parts of aetherd.js that an agent never runs. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { agentNodeOptions, daemonNodeOptions } from "./node-options.ts";

export const agentProgramName = "aetherd-agent.js";

/** Null beside the sources, and in a member's copy of its release. */
export function agentProgramBeside(daemon: string): string | null {
  const file = join(dirname(daemon), agentProgramName);
  return existsSync(file) ? file : null;
}

/** Replaces this process, or returns. It must not close the pipe by which bin/launch.js ties it to an older Node. */
export function becomeAgentProgram(daemon: string, args: readonly string[]): void {
  const program = agentProgramBeside(daemon);
  if (program === null || "hasLifeline" in globalThis) return;
  const others = process.execArgv.filter((option) => ![...daemonNodeOptions, ...agentNodeOptions].includes(option));
  process.execve?.(process.execPath, [process.execPath, ...agentNodeOptions, ...others, program, ...args], process.env);
}
