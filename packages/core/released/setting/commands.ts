export * from "../../src/setting/commands.ts";
export { settingRules as settingCommands } from "../../src/setting/decide.ts";
