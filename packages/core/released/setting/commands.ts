import * as current from "../../src/setting/decide.ts";
import { commandsWithOwnWorld } from "../parameters.ts";

export * from "../../src/setting/commands.ts";
export const settingCommands = commandsWithOwnWorld(current.settingRules);
