export * from "../../src/node/commands.ts";
export { nodeRules as nodeCommands } from "../../src/node/decide.ts";
