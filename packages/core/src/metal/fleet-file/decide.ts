/** All changes of a plan are one entry. */
import { declarationEvents } from "../objects/events.ts";
import { reject } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { PoolRemoved, PoolSet, type Pool } from "../../workloads/pool/events.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { ApplyFleet } from "./commands.ts";
import { planFleet } from "./plan.ts";
import type { Change } from "./change.ts";
import { requestRollouts } from "./rollouts.ts";

export const fleetRules = [
  ApplyFleet.decidedBy((world, { objects, prune, revision, rollOut }, context) => {
    const refusal = actorRefusal(world, context);
    if (refusal !== null) return refusal;
    const plan = planFleet(world, objects, prune);
    const [fault] = plan.faults;
    if (fault !== undefined) return reject("conflict", fault.message, fault.hint);
    if (plan.changes.length > 0 && plan.revision !== revision)
      return reject(
        "stale",
        `the plan is no longer that of revision ${revision}: the cluster or the files have changed`,
        "plan again: aether apply FILE --dry-run",
      );
    const declared = plan.changes.map((change) => changeToEvent(change, `${context.actor.role}:${context.actor.name}`));
    return { events: [...declared, ...(rollOut === true ? requestRollouts(plan.changes) : [])] };
  }),
];

export function changeToEvent({ kind, name, after }: Omit<Change, "before">, by: string): DomainEvent {
  if (kind === "pools") return after === null ? PoolRemoved.of(name, {}) : PoolSet.of(name, { pool: after as Pool });
  const { declared, removed } = declarationEvents[kind];
  return after === null ? removed.of(name, {}) : declared.of(name, { spec: after as never, by });
}
