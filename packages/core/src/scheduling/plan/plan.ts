/**
 * Compares a workload with its placements: what to stop and restart, and which instances need a node
 * (docs/internals/workloads.md). A plan has no memory, and is made again from the rows after every change.
 *
 * 1. planner.ts decides about each instance in turn. availability-budget.ts limits how many instances go down or move at once,
 *    overlap.ts says which may run twice for a while, and leaving-node.ts which must leave their nodes.
 * 2. Until the cluster is settled, the plan drops these decisions, and only reports why instances wait.
 * 3. Otherwise the plan holds back the orders for instances that have traffic, and adds the workload's housekeeping to the rest.
 */
import { AuctionClosed } from "../../workloads/auction/events.ts";
import { auctions } from "../../workloads/auction/state.ts";
import { generations, isSettled } from "../../cluster/generation/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { planNics } from "../../workloads/network/plan.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { SuccessorReleased } from "../../workloads/successor/events.ts";
import { successors } from "../../workloads/successor/state.ts";
import type { Hold } from "./availability-budget.ts";
import { inTakeDownOrder } from "./careful-update.ts";
import { cleanUp } from "./clean-up.ts";
import { drainedFirst, noneDrained, type DrainedFirst } from "./drained-first.ts";
import { listInstances, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { advanceRun } from "./job-runs.ts";
import type { Obstacle } from "./obstacle.ts";
import type { PendingInstance } from "./pending-instance.ts";
import { planPeers } from "./peers.ts";
import { Planner } from "./planner.ts";
import { followUsers } from "../../storage/claim/application-volumes.ts";

export interface Plan extends DrainedFirst {
  readonly instances: readonly Instance[];
  /** Any prefix of this list may be committed without the rest. */
  readonly events: readonly DomainEvent[];
  /** The instances that need a node: for a placement now, or for a successor while they run on. */
  readonly vacancies: readonly PendingInstance[];
  /** Machines that must leave their nodes, and for which a live migration is to be asked for now. */
  readonly departures: readonly Placement[];
  /** One for each instance that needs a node and cannot be auctioned, or whose node cannot load its update. */
  readonly obstacles: readonly Obstacle[];
  /** The placements that are to go down, and have to run on for now, by their ids. */
  readonly holds: ReadonlyMap<string, Hold>;
  /** When to make the plan again, even if no row has changed. */
  readonly againAt?: number | undefined;
}

const unsettledObstacle: Obstacle = {
  reason: "agents",
  detail: "no agent has joined, or not all have reported since a recovery; see aether cluster status",
};

export function planWorkload(world: World, workload: Workload, now: number): Plan {
  const instances = listInstances(world, workload);
  const planner = new Planner(world, workload, instances, now);
  for (const instance of inTakeDownOrder(instances)) planner.planInstance(instance);
  planner.reportBlockingStop();
  if (!isSettled(world)) return planWhileUnsettled(world, workload, instances, planner, now);

  const { events, vacancies, departures, obstacles, takeDowns, restoreStops } = planner;
  for (const { id } of world.by(successors, "workload", workload.id))
    if (!planner.keptSuccessors.has(id)) events.push(SuccessorReleased.of(id, {}));

  const { afterDrain, isRestarting } = drainedFirst(world, workload, instances, planner);
  events.push(...[...takeDowns, ...restoreStops].filter((order) => !afterDrain.includes(order)));

  const peers = planPeers(world, workload, instances, now);
  events.push(...peers.events);
  obstacles.push(...peers.obstacles);

  events.push(...followUsers(world, workload.row.spec.template));

  // A workload has a row in `auctions` while its last auction has failed. The row goes when no instance needs a node any more.
  // An order that waits for a drain may rest on that failure, and would be taken back without the row.
  if (vacancies.length + afterDrain.length === 0 && world.get(auctions, workload.id) !== undefined)
    events.push(AuctionClosed.of(workload.id, {}));

  // `planNics` keeps the addresses of bridged machines, `advanceRun` begins and ends the runs of a job, and `cleanUp` ends the
  // placements of fenced and removed nodes, and removes rows that are no longer needed.
  const nics = planNics(world, workload, instances, now);
  const removals = cleanUp(world, workload, instances, now, [...planner.keptReleases.values()]);
  return {
    instances,
    events: [...nics.events, ...events, ...advanceRun(workload, instances, now), ...removals],
    afterDrain,
    isRestarting,
    vacancies,
    departures,
    obstacles,
    holds: planner.holds,
    againAt: planner.againAt ?? nics.againAt,
  };
}

/**
 * The cluster is unsettled before its first agent has joined, and after a recovery until the agents have reported. The recovered rows may
 * lack instances that run, so the plan places, stops and deletes nothing. Each instance that needs a node gets the obstacle `agents`.
 */
function planWhileUnsettled(
  world: World,
  workload: Workload,
  instances: readonly Instance[],
  planner: Planner,
  now: number,
): Plan {
  // Nothing can be running in a cluster that never had an agent, so the clean-up is safe there, and a purge can end.
  const neverHadAgent = world.count(generations) === 0;
  const events = neverHadAgent
    ? [...planNics(world, workload, instances, now).events, ...cleanUp(world, workload, instances, now)]
    : [];
  return {
    instances,
    events,
    ...noneDrained,
    vacancies: [],
    departures: [],
    holds: new Map(),
    obstacles: [...planner.obstacles, ...planner.vacancies.map(() => unsettledObstacle)],
  };
}
