/** Plans a rebalance. It asks the nodes twice: for their offers, to find the fullest nodes, and then about the needs of the instances there. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { staleRouterTo } from "@aether/core/internal/cluster/agent/port-reuse-horizon";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { bidTopic, bidVersion, noReservation, type Announcement } from "@aether/core/internal/workloads/bid/protocol";
import type { World } from "@aether/core/internal/kernel/world";
import { proposeMoves } from "@aether/core/internal/scheduling/rebalance/plan";
import type { Move, RebalancePlan } from "@aether/core/internal/scheduling/rebalance/routes";
import { shortlist, type Answers } from "@aether/core/internal/scheduling/rebalance/shortlist";
import { findCandidate, whyNoNewWork } from "@aether/core/internal/workloads/placement/eligibility";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";

export interface RebalanceOptions {
  readonly pool?: string;
  readonly gainMin?: number;
  readonly movesMax?: number;
  /** Only machines that migrate live are examined. */
  readonly liveOnly?: boolean;
  readonly spread?: "declared" | "all";
}

const nodesMax = 5_000;
const withinMs = 2_000;

export async function planRebalance(
  world: World,
  askAgents: (question: Question) => Promise<readonly Reply[]>,
  now: number,
  { pool, gainMin = 50, movesMax = 20, liveOnly = false, spread }: RebalanceOptions,
): Promise<RebalancePlan> {
  const available = world.by(agents, "standing", "active").flatMap(({ id }) => {
    const node = findCandidate(world, id);
    return node?.unavailable === null &&
      node.isOnTrial !== true &&
      whyNoNewWork(node) === null &&
      (pool === undefined || node.pool === pool) &&
      staleRouterTo(world, id) === undefined
      ? id
      : [];
  });
  const names = available.slice(0, nodesMax);
  const ask = async (needs: readonly string[]): Promise<Answers> => {
    const body: Announcement = { v: bidVersion, pools: {}, requests: [{ pool: "default", reservation: noReservation, needs }] };
    const replies = names.length === 0 ? [] : await askAgents({ names, topic: bidTopic, body, withinMs });
    return Object.fromEntries(replies.flatMap((reply) => (reply.fault === undefined ? [[reply.name, reply.body]] : [])));
  };
  const { instances, complete } = shortlist(world, await ask([]), now, liveOnly);
  const answers = await ask([...new Set(instances.flatMap(({ needs }) => needs))]);
  const plan = { moves: new Array<Move>(), asked: names.length, answered: Object.keys(answers).length };
  for (const move of proposeMoves(world, instances, answers, gainMin, spread === "all")) {
    if (move !== null && plan.moves.length === movesMax) return { ...plan, complete: false };
    if (move !== null) plan.moves.push(move);
    await nextTurn();
  }
  return { ...plan, complete: complete && names.length === available.length };
}
