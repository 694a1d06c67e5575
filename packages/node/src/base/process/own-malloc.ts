/** Gives a daemon the variables for glibc's allocator, which glibc reads only when a program starts. */
import { mallocVariables } from "@aether/core/internal/kernel/malloc-variables";

/** For a member or an agent that replaces this process. An operator's own values stay. */
export const withMallocVariables = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv => ({ ...mallocVariables, ...env });

/** The programs that this one starts, such as HAProxy and git, keep glibc's defaults. */
export function keepMallocVariablesFromChildren(env: NodeJS.ProcessEnv): void {
  for (const [name, value] of Object.entries(mallocVariables)) if (env[name] === value) delete env[name];
}
