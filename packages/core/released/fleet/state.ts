export {
  type ConditionsRow as FleetRow,
  type Target,
  type Targets,
  type InstanceCondition as Trouble,
  evolveConditions as evolveFleet,
  conditionsOf as fleetOf,
} from "../../src/instance-condition/state.ts";
