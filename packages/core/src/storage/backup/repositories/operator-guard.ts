/** Marks the jobs that an operator of the whole cluster requests. Only these may open the repositories of earlier owners (access.ts). */
import { supports } from "../../../cluster/cluster/state.ts";
import { scopeOfCaller } from "../../../identity/scope/rights.ts";
import type { Decision } from "../../../kernel/command.ts";
import type { Proposal } from "../../../kernel/guard.ts";
import { tenantOf } from "../../../kernel/tenancy.ts";
import { VolumeJobRequested } from "../../job/events.ts";

export function guardOperatorJobs({ world, context: { actor }, decision }: Proposal): Decision {
  if (!decision.events.some(({ type }) => type === VolumeJobRequested.type) || !supports(world, "ownRepositories"))
    return decision;
  if (actor.role !== "operator" || (scopeOfCaller(world, actor) ?? tenantOf(actor)) !== undefined) return decision;
  const events = decision.events.map((event) =>
    event.type === VolumeJobRequested.type ? { ...event, isByOperator: true } : event,
  );
  return { ...decision, events };
}
