export * from "../../src/restoration/commands.ts";
export {
  restorationRules as restorationCommands,
  restorationPartRules as restorationPartCommands,
} from "../../src/restoration/decide.ts";
