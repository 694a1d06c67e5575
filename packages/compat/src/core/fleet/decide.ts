/** The rules of instance conditions, giving events under their former types. */
import type { Decision } from "@aether/core/internal/kernel/command";
import * as current from "@aether/core/internal/cluster/cloud-instance-condition/decide";
import { withOwnWorld } from "../parameters.ts";

const giving =
  <A extends unknown[]>(type: string, decide: (...args: A) => Decision) =>
  (...args: A): Decision => {
    const decision = decide(...args);
    return "rejected" in decision ? decision : { ...decision, events: decision.events.map((event) => ({ ...event, type })) };
  };

export const decideMend = withOwnWorld(giving("FleetMended", current.decideResolveCondition));
export const decideRecordTargets = withOwnWorld(current.decideRecordTargets);
export const decideTargets = withOwnWorld(current.decideTargets);
export const decideTrouble = withOwnWorld(giving("FleetTroubled", current.decideRaiseCondition));
