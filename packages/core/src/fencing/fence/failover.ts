/**
 * Decides when work with `failover` may leave a node whose fence has no proof (docs/internals/fencing.md).
 *
 * Invariant: by then the node's lease is over, and its watchdog has had the time to reset it. That is no proof, because the host may be
 * paused. So the fence goes on, and all other work waits for it.
 */
import { lostMs } from "../../cluster/agent-protocol/times.ts";
import { AgentFailoverAllowed } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { nothing } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { awaitsFailover } from "../../storage/failover/automatic.ts";
import { poolOf, poolRules } from "../../workloads/pool/state.ts";
import { AllowFailover } from "./commands.ts";
import { Guards } from "./guards.ts";
import { fences } from "./state.ts";
import { requiredLeaseWait } from "./steps.ts";

export interface FailoverWait {
  /** The entry that recorded the node as lost. */
  readonly lostIndex: number;
  /** How long the leader must have known that entry. */
  readonly waitMs: number;
}

/** Null while no failover is to come. */
export function findFailoverWait(world: World, node: string, guards = new Guards(world)): FailoverWait | null {
  const fence = world.get(fences, node)?.row;
  if (fence === undefined) return null;
  // In these states the pool's delay is over, and nobody has cancelled the fence.
  const hasBegun = fence.state === "acting" || fence.state === "unproven";
  const isHeldByStay = fence.state === "requested" && fence.hold?.hold === "stay";
  if (!hasBegun && !isHeldByStay) return null;
  const agent = world.get(agents, node)?.row;
  if (agent?.contact !== "lost" || !awaitsFailover(world, node, agent.incarnation)) return null;
  const by = agent.report?.state.watchdog === undefined ? "epochs" : "watchdog";
  const leaseWaitMs = requiredLeaseWait(world, node, { type: "lease", by });
  const pool = poolOf(world, agent.profile);
  if (typeof leaseWaitMs === "string" || guards.holdsFailover(node, fence.cause, pool)) return null;
  const delayMs = hasBegun ? 0 : poolRules(world, pool).fenceAfterMs;
  return { lostIndex: agent.contactIndex, waitMs: Math.max(delayMs, leaseWaitMs - lostMs) };
}

export const failoverRule = AllowFailover.decidedBy((world, { id, lostIndex, waitedMs }) => {
  const wait = findFailoverWait(world, id);
  if (wait?.lostIndex !== lostIndex || waitedMs < wait.waitMs) return nothing;
  return { events: [AgentFailoverAllowed.of(id, {})] };
});
