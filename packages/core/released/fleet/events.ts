/** The events of instance conditions under their former types, which every feature level reads. */
import { ConditionArea, conditionFields, TargetsReconciled, TargetsWanted } from "../../src/instance-condition/events.ts";
import { defineEvent } from "../../src/kernel/define.ts";

export { type Area, areas, reconciled, targetsWanted } from "../../src/instance-condition/events.ts";
export { ConditionArea as FleetArea, conditionFields as troubled, TargetsReconciled, TargetsWanted };

export const FleetTroubled = defineEvent({ type: "FleetTroubled", v: 1, level: 1, fields: conditionFields });
export const FleetMended = defineEvent({ type: "FleetMended", v: 1, level: 1, fields: { area: ConditionArea } });
export const fleetEvents = [FleetTroubled, FleetMended, TargetsWanted, TargetsReconciled];
