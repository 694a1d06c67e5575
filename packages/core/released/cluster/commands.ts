import * as current from "../../src/cluster-rules/decide.ts";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "../../src/cluster/commands.ts";
export const clusterCommands = commandsWithOwnWorld(current.clusterRules);
