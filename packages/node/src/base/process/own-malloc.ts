/** Gives a daemon the variables for glibc's allocator, which glibc reads only when a program starts. */
import { mallocVariables } from "@aether/core/internal/kernel/malloc-variables";
import { ownCommandLine } from "../../host/own-command-line.ts";

/** Prevents a loop where the system removes the allocator's variables, as it does for a program with capabilities. */
const restartedVariable = "AETHER_MALLOC_SET";

/** For a member or an agent that replaces this process. An operator's own values stay. */
export const withMallocVariables = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv => ({ ...mallocVariables, ...env });

/**
 * Starts this program again in the same process if systemd has started it without the variables. The units that Aether writes on hosts and
 * cloud machines cannot name them: their text must stay that of earlier releases. It returns under `hasLifeline`, as `becomeAgentProgram` does.
 */
export function restartWithMallocVariables(): void {
  const { env } = process;
  const isSet = [restartedVariable, ...Object.keys(mallocVariables)].some((name) => name in env);
  if (isSet || !("INVOCATION_ID" in env) || "hasLifeline" in globalThis) return;
  process.execve?.(process.execPath, ownCommandLine(), { ...withMallocVariables(env), [restartedVariable]: "1" });
}

/** The programs that this one starts, such as HAProxy and git, keep glibc's defaults. */
export function keepMallocVariablesFromChildren(env: NodeJS.ProcessEnv): void {
  delete env[restartedVariable];
  for (const [name, value] of Object.entries(mallocVariables)) if (env[name] === value) delete env[name];
}
