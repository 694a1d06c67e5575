/** The past times in which a service that another one may need had no ready instance. Requests that failed in them are no present failure. */
import { listCompanions } from "../../delivery/application/serving.ts";
import { activePlacementsOf, isOwn, workloadsOf } from "../../network/status/refusals.ts";
import { PlacementAbandoned, PlacementFenced, PlacementReported } from "../../workloads/placement/events.ts";
import { PlacementStopOrdered } from "../../workloads/placement/events.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import type { Inquiry } from "./chain.ts";
import { eventsOfWorkload } from "./definitions.ts";
import { reportsReady } from "./runs.ts";

export interface EndedOutage {
  readonly service: string;
  readonly from: number;
  readonly until: number;
  /** It began with an order to stop, and not with a failure or an update. */
  readonly wasStopped: boolean;
}

/** Of the services that `service` may need, in the order of their ends. */
export const listEndedOutages = (service: string, inquiry: Inquiry): readonly EndedOutage[] =>
  listCompanions(inquiry.world, service)
    .filter((id) => id !== service && isOwn(inquiry.world, inquiry.caller, id))
    .flatMap((id) => readOutages(id, inquiry))
    .toSorted((a, b) => a.until - b.until);

function readOutages(service: string, inquiry: Inquiry): readonly EndedOutage[] {
  const { world } = inquiry;
  const events = workloadsOf(world, service)
    .filter(({ row }) => row.spec.type !== "job")
    .flatMap((workload) =>
      eventsOfWorkload(inquiry, workload, PlacementReported, PlacementStopOrdered, PlacementAbandoned, PlacementFenced),
    )
    .toSorted((a, b) => a.index - b.index);
  const outages = new Array<EndedOutage>();
  const ready = new Set<string>();
  const ended = new Set<string>();
  let start: Pick<EndedOutage, "from" | "wasStopped"> | undefined;
  for (const { event, at } of events) {
    // An instance may still report that it is ready after the order to stop.
    if (event.type !== PlacementReported.type) ended.add(event.id);
    if (event.type === PlacementReported.type && !ended.has(event.id) && reportsReady(event.state)) {
      if (start !== undefined) outages.push({ service, ...start, until: at });
      start = undefined;
      ready.add(event.id);
      continue;
    }
    const hasLeft = ready.delete(event.id) || event.type !== PlacementReported.type;
    const wasStopped = event.type === PlacementStopOrdered.type && event.reason === "unwanted";
    if (hasLeft && ready.size === 0) start ??= { from: at, wasStopped };
  }
  // An instance may have been ready since before the part of the log that was read.
  const serving = activePlacementsOf(world, service).filter((placement) => isReady(world, placement));
  return outages.filter(({ from }) => serving.every(({ at }) => at >= from));
}
