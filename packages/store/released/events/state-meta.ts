export * from "../../src/events/state-meta.ts";
export { RunningSum as SumKeeper } from "../../src/events/state-meta.ts";
