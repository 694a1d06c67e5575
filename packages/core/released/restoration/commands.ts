import * as current from "../../src/restoration/decide.ts";
import { givingCommands } from "../parameters.ts";

export * from "../../src/restoration/commands.ts";
export const restorationCommands = givingCommands(current.restorationRules);
export const restorationPartCommands = givingCommands(current.restorationPartRules);
