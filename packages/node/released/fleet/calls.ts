export * from "../../src/fleet/calls.ts";
export { type ConditionText as TroubleText, conditionOf as troubleOf } from "../../src/fleet/calls.ts";
