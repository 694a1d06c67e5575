import * as current from "../../src/instance/decide.ts";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "../../src/instance/commands.ts";
export const instanceCommands = commandsWithOwnWorld(current.instanceRules);
