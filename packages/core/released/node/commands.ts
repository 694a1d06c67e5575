import * as current from "../../src/node/decide.ts";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "../../src/node/commands.ts";
export const nodeCommands = commandsWithOwnWorld(current.nodeRules);
