export * from "../../src/cluster/feature-level.ts";
export { decideRaise } from "../../src/cluster-rules/decide.ts";
