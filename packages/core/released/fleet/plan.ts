export * from "../../src/fleet/plan.ts";
export type { Observation as Sight } from "../../src/fleet/plan.ts";
