export * from "../../src/instance/commands.ts";
export { instanceRules as instanceCommands } from "../../src/instance/decide.ts";
