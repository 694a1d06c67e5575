import * as current from "@aether/core/internal/cluster/member/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/member/commands";
export const nodeCommands = commandsWithOwnWorld(current.nodeRules);
