/**
 * Plays the death of some nodes on a draft of the world: silence, fences, and then the scheduler. Without a quorum only the silence happens.
 *
 * Which instance is auctioned first depends on the second in which each node is fenced or lost. So where room is short, the scheduler plays
 * in several orders. If the plays leave different instances waiting, no room in that pool is certain.
 */
import { votersNeeded } from "../../cluster/disruption/quorum-can-spare.ts";
import { mayVote } from "../../cluster/member/quorum.ts";
import { joinedMembers } from "../../cluster/member/state.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import { VolumeCopied } from "../../storage/volume/events.ts";
import { replicationOf } from "../../storage/volume/replicas.ts";
import { volumes } from "../../storage/volume/state.ts";
import { auctions } from "../../workloads/auction/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { placements } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { outrunPoolGuard, playFences, silence, type Delays } from "./play-fences.ts";
import { SchedulerPlay, type Bids } from "./play-scheduler.ts";
import { Stage } from "./stage.ts";

export interface Aftermath extends Delays {
  readonly nodes: readonly string[];
  /** The zones that are down as a whole, so that no new machine starts there. */
  readonly zones?: readonly string[];
  readonly before: World;
  /** The nodes are lost, and nothing has moved yet. */
  readonly silent: World;
  readonly keepsQuorum: boolean;
  /** None without a quorum. */
  readonly plays: readonly SchedulerPlay[];
  /** The workloads that have lost an instance, with its node or by a preemption. */
  readonly displaced: ReadonlySet<string>;
  readonly contestedPools: ReadonlySet<string>;
}

const rotationsEffortMax = 5_000;

export function playLoss(registry: Registry, before: World, nodes: readonly string[], bids: Bids, now: number): Aftermath {
  const stage = new Stage(before, registry, now);
  silence(stage, nodes);
  const displaced = new Set(nodes.flatMap((node) => before.by(placements, "node", node)).map(({ row }) => row.workload));
  const contestedPools = new Set<string>();
  const common = { nodes, before, silent: stage.world, displaced, contestedPools };
  if (!hasQuorum(stage.world))
    return { ...common, keepsQuorum: false, plays: [], untilLostMs: 0, untilFencedMs: 0, untilFailoverMs: 0 };

  ageReplicas(stage, nodes);
  const delays = playFences(stage, nodes);
  const contenders = listContenders(before, displaced);
  const plays = [stage, ...outrunPoolGuard(stage, nodes)].flatMap((fenced) =>
    playOrders(contenders, (order) => new SchedulerPlay(fenced.branch(), nodes, bids, order).run()),
  );
  for (const id of plays.flatMap(({ plans }) => [...plans.keys()])) displaced.add(id);
  for (const id of displaced) {
    const waitingCounts = new Set(plays.map(({ plans }) => plans.get(id)?.vacancies.length ?? 0));
    const pool = before.get(workloads, id)?.row.spec.constraints.pool;
    if (waitingCounts.size > 1 && pool !== undefined) contestedPools.add(pool);
  }
  return { ...common, ...delays, keepsQuorum: true, plays };
}

/** The largest first, and the smallest first. If a node has then lacked room, each workload also comes last in both directions. */
function playOrders(
  contenders: readonly string[],
  playIn: (order: readonly string[]) => SchedulerPlay,
): readonly SchedulerPlay[] {
  const first = playIn(contenders);
  if (!first.isComplete || first.hasRoomInAnyOrder) return [first];
  const plays = [first, playIn(contenders.toReversed())];
  if (!plays.some((play) => play.hasMetFullNode)) return plays;
  const rotations = Math.min(contenders.length, rotationsEffortMax / (2 * first.effort));
  for (let start = 1; start < rotations; start++) {
    const rotated = [...contenders.slice(start), ...contenders.slice(0, start)];
    plays.push(playIn(rotated), playIn(rotated.toReversed()));
  }
  return plays;
}

function hasQuorum(world: World): boolean {
  const voters = joinedMembers(world).filter(mayVote);
  const left = voters.filter(({ contact, duty }) => contact === "reachable" && duty !== "joining");
  return left.length >= votersNeeded(voters.length - 1, "stop");
}

/** A node may die just before a volume's next copy. Whether `max_loss` allows a promotion must not depend on when somebody rehearses. */
function ageReplicas(stage: Stage, nodes: readonly string[]): void {
  for (const { id, row } of nodes.flatMap((node) => stage.world.by(volumes, "kept", node))) {
    const copy = row.replica?.copy;
    const asOf = stage.now - (replicationOf(stage.world, id)?.everyMs ?? 0);
    if (copy != null && row.replica?.standbySince === undefined && asOf < copy.asOf)
      stage.apply([VolumeCopied.of(id, { ...copy, asOf })]);
  }
}

/** The largest first. A tenant's workload that waits already may take the quota that a fenced instance gives back. */
function listContenders(world: World, displaced: ReadonlySet<string>): readonly string[] {
  const forQuota = [...world.all(auctions)].filter(({ row }) => row.reasons.some(({ reason }) => reason.endsWith("-quota")));
  const ids = new Set([...displaced, ...forQuota.map(({ id }) => id)]);
  const memoryOf = ({ row }: Workload): number => row.spec.template.resources.memoryBytes;
  return [...ids]
    .toSorted()
    .flatMap((id) => world.get(workloads, id) ?? [])
    .toSorted((one, other) => memoryOf(other) - memoryOf(one))
    .map(({ id }) => id);
}
