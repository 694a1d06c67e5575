/** The noun's `evolve` also takes events under their former types. */
import * as current from "@aether/core/internal/cluster/cloud-instance-condition/state";
import { withAnyEvent, withOwnWorld } from "../parameters.ts";
import { fleet } from "./fleet.ts";

export type {
  ConditionsRow as FleetRow,
  Target,
  Targets,
  CloudInstanceCondition as Trouble,
} from "@aether/core/internal/cluster/cloud-instance-condition/state";
export const evolveFleet = withAnyEvent(fleet.evolve as typeof current.evolveConditions);
export const fleetOf = withOwnWorld(current.conditionsOf);
