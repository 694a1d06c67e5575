export * from "../../src/cluster/commands.ts";
export { clusterRules as clusterCommands } from "../../src/cluster-rules/decide.ts";
