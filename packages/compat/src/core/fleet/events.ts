/** The events of instance conditions under their former types, which every feature level reads. */
import {
  ConditionArea,
  conditionFields,
  TargetsReconciled,
  TargetsWanted,
} from "@aether/core/internal/cluster/cloud-instance-condition/events";
import { defineEvent } from "@aether/core/internal/kernel/define";

export { type Area, areas, reconciled, targetsWanted } from "@aether/core/internal/cluster/cloud-instance-condition/events";
export { ConditionArea as FleetArea, conditionFields as troubled, TargetsReconciled, TargetsWanted };

export const FleetTroubled = defineEvent({ type: "FleetTroubled", v: 1, level: 1, fields: conditionFields });
export const FleetMended = defineEvent({ type: "FleetMended", v: 1, level: 1, fields: { area: ConditionArea } });
export const fleetEvents = [FleetTroubled, FleetMended, TargetsWanted, TargetsReconciled];
