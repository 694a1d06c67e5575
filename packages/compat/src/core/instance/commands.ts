import * as current from "@aether/core/internal/cluster/cloud-instance/decide";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/cloud-instance/commands";
export const instanceCommands = commandsWithOwnWorld(current.cloudInstanceRules);
