export * from "../../src/operator/commands.ts";
export { operatorRules as operatorCommands } from "../../src/operator/decide.ts";
