export {
  type Area,
  ConditionArea as FleetArea,
  InstanceConditionResolved as FleetMended,
  InstanceConditionRaised as FleetTroubled,
  TargetsReconciled,
  TargetsWanted,
  areas,
  conditionEvents as fleetEvents,
  reconciled,
  targetsWanted,
  conditionFields as troubled,
} from "../../src/instance-condition/events.ts";
