/** Brings a service's workloads to the size of its sides. An instance is stopped only when the proxies have drained it. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementStopOrdered } from "../../workloads/placement/events.ts";
import { isActive, placements, type Placement } from "../../workloads/placement/state.ts";
import type { Content } from "../release/release.ts";
import { filterDrained } from "../routing/confirmation.ts";
import { isStateful, restartProvenAt } from "../../scheduling/plan/careful-update.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { volumes } from "../../storage/volume/state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { WorkloadPurgeOrdered, WorkloadRemoved } from "../../workloads/workload/events.ts";
import { eventsTo, obstacle, setStoppedSlots } from "../../workloads/workload/restore.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { newestReady, type Side } from "./sides.ts";
import type { Service } from "./state.ts";
import { isWithinSlots } from "./per-node.ts";

type IsDue = (at: number) => boolean;

/** How many removed workloads of each service are kept, for their logs. */
const removedKept = 5;

export const specFor = (service: string, { spec }: Content, replicas: number): WorkloadSpec => ({ ...spec, replicas, service });

export function planWorkloadEvents(
  world: World,
  service: Service,
  running: readonly Side[],
  isDue: IsDue,
): readonly DomainEvent[] {
  const retired = retiredOf(world, service.id, running);
  const removals = retired.flatMap(({ id, row }) =>
    isRemoved(row.wanted) || undrained(world, service.id, activeOf(world, id)).length > 0 ? [] : [WorkloadRemoved.of(id, {})],
  );
  const purges = retired
    .filter(({ id, row }) => row.wanted === "removed" && world.countBy(volumes, "workload", id) === 0)
    .toSorted((a, b) => b.row.created - a.row.created)
    .slice(removedKept)
    .map(({ id }) => WorkloadPurgeOrdered.of(id, {}));
  return [...running.flatMap((side) => sized(world, service, side, isDue)), ...removals, ...purges];
}

/** Whether nothing runs any more but these sides. A lost node is not waited for. */
export const hasOnly = (world: World, service: string, running: readonly Side[]): boolean =>
  retiredOf(world, service, running).every(
    ({ id, row }) =>
      isRemoved(row.wanted) &&
      world
        .by(placements, "workload", id)
        .every((each) => each.row.ended !== null || placementPresence(world, each.row) !== "present"),
  );

const retiredOf = (world: World, service: string, running: readonly Side[]): readonly Workload[] =>
  world.by(workloads, "service", service).filter(({ id }) => running.every(({ workload }) => workload !== id));

function sized(
  world: World,
  { id: service, row }: Service,
  { workload, release, slots: size }: Side,
  isDue: IsDue,
): readonly DomainEvent[] {
  const now = world.get(workloads, workload)?.row;
  if (now !== undefined && (now.spec.service !== service || obstacle(now, release.spec) !== undefined)) return [];
  const active = activeOf(world, workload);
  const leaving = undrained(
    world,
    service,
    active.filter((each) => !isWithinSlots(each.row, size)),
  );
  const replicas = Math.max(size, ...leaving.map((each) => Number(each.row.slot) + 1));
  const { minAvailable } = row.settings;
  // `min_available` is a floor. It does not ask to replace several members of a database at once, which may cost it its quorum.
  const setsBudget = minAvailable !== null && !isStateful(release.spec);
  const spec = {
    ...specFor(service, release, replicas),
    ...(setsBudget && { maxUnavailable: Math.max(1, size - minAvailable) }),
  };

  const replaced = listReplaced(world, active, size, (next) => isDue(restartProvenAt(next, row.settings.rollout.healthyMs)));
  const stops = filterDrained(
    world,
    service,
    replaced.map(({ id }) => id),
  ).map((id) => PlacementStopOrdered.of(id, { reason: "replaced" }));
  // A stop reaches the workload only when the instances are drained. Until then the routing alone has lost them.
  const inUse = new Set(undrained(world, service, active).map((each) => each.row.slot));
  const state = row.isStopped === true && (inUse.size === 0 || now?.wanted === "stopped") ? "stopped" : "running";
  const stoppedSlots = (row.stoppedSlots ?? []).filter((slot) => !inUse.has(slot) || now?.stoppedSlots?.includes(slot) === true);
  return [...eventsTo(workload, now, { spec, state }), ...setStoppedSlots(workload, now, stoppedSlots), ...stops];
}

/** A placement from before a restart runs on until the next one has proven itself, and takes the traffic back if that one fails. */
function listReplaced(world: World, active: readonly Placement[], size: number, isProven: (next: Placement) => boolean) {
  const newest = new Map(newestReady(world, active, size).map((each) => [each.row.slot, each]));
  return active.filter(({ row }) => {
    const next = newest.get(row.slot);
    return next !== undefined && row.serial < next.row.serial && (row.run === next.row.run || isProven(next));
  });
}

const activeOf = (world: World, workload: string): readonly Placement[] =>
  world.by(placements, "workload", workload).filter(({ row }) => isActive(row));

function undrained(world: World, service: string, all: readonly Placement[]): readonly Placement[] {
  const drained = new Set(
    filterDrained(
      world,
      service,
      all.map(({ id }) => id),
    ),
  );
  return all.filter(({ id }) => !drained.has(id));
}
