import * as current from "../../src/operator/decide.ts";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "../../src/operator/commands.ts";
export const operatorCommands = commandsWithOwnWorld(current.operatorRules);
