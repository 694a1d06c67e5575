import type { CommandSpec } from "../shell/command.ts";

export const agentCommands: readonly CommandSpec[] = [];
