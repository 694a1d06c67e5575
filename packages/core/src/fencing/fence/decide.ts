/** Asking for a fence, confirming it and cancelling it. */
import { agents, isGone } from "../../cluster/agent/state.ts";
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import { silenceShowsMs } from "../../cluster/disruption/quorum-can-spare.ts";
import { disruptionOf, takeBudget } from "../../cluster/disruption/state.ts";
import { members } from "../../cluster/member/state.ts";
import { noSuchNode } from "../levels/decide.ts";
import { isNode, effectiveFenceLevels } from "../levels/state.ts";
import { reject, type Decision } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementAbandoned } from "../../workloads/placement/events.ts";
import { wipeStatement } from "../../workloads/placement/fence-progress.ts";
import { placements, returnsAtBoot, type Placement } from "../../workloads/placement/state.ts";
import { contactOf, incarnationOf } from "../../cluster/agent/contact.ts";
import { CancelFence, ConfirmFence, RequestFence } from "./commands.ts";
import { FenceCancelled, FenceProven, FenceRequested, type Cause } from "./events.ts";
import { Guards } from "./guards.ts";
import { runningOn } from "./review.ts";
import { fences } from "./state.ts";
import { pendingStates, type FenceState } from "./transitions.ts";

export const fenceRules = [
  RequestFence.decidedBy((world, { id, because }, { at }) => {
    if (!isNode(world, id)) return noSuchNode(id);
    const row = world.get(fences, id)?.row;
    const isWorthSwitching = outlastsProof(world, id) && effectiveFenceLevels(world, id).some(({ type }) => type !== "lease");
    if ((row?.state === "proven" && !isWorthSwitching) || (row?.state === "acting" && row.cause === "operator"))
      return { events: [] };
    const held = new Guards(world).holdOf(id, "operator");
    if (held === null) return { events: [requested(world, id, "operator", because, at)] };
    const hint = held.hold === "lock" ? `unlock it first: aether fence unlock ${id}` : "bring the other members back first";
    return reject("conflict", `node ${id} cannot be fenced: ${held.evidence}`, hint);
  }),
  ConfirmFence.decidedBy((world, { id, because, wiped = false }, { at }) => {
    const [state, contact, incarnation] = [stateOf(world, id), contactOf(world, id), incarnationOf(world, id)];
    const leaseRuns = reject("not_ready", `the lease of node ${id} may not have run out yet`, "try again in half a minute");
    const ofEarlierHosts = world.by(placements, "node", id).filter(({ row }) => row.incarnation !== incarnation);
    if (ofEarlierHosts.length > 0)
      return (world.get(agents, id)?.row.handover ?? null) === null ? abandon(ofEarlierHosts, because, wiped) : leaseRuns;
    if (!isNode(world, id)) return noSuchNode(id);
    if (state === "proven" && !outlastsProof(world, id)) return abandon(givenUp(world, id), because, wiped);
    if (contact === "reachable")
      return reject(
        "conflict",
        `node ${id} still speaks, so it is not off`,
        "if it went off just now, try again in half a minute",
      );
    if (contact !== "lost") return leaseRuns;
    const proven = FenceProven.of(id, { by: "operator", evidence: because });
    const opened = state === "closed" ? [requested(world, id, "operator", because, at)] : [];
    const freed = wiped ? givenUp(world, id).map((each) => PlacementAbandoned.of(each.id, { because })) : [];
    return { events: [...opened, proven, ...freed] };
  }),
  CancelFence.decidedBy((world, { id, because }, { actor, at }) => {
    const state = stateOf(world, id);
    if (state === "closed") return reject("not_found", `node ${id} has no open fence`, "aether fence list shows the fences");
    if (state === "proven")
      return reject(
        "illegal_transition",
        `the fence of ${id} is proven`,
        `it closes when the node is back; see: aether fence show ${id}`,
      );
    if (!pendingStates.includes(state)) return { events: [] };
    // The fence may just have switched a member off. It no longer counts that member as missing, so the budget must.
    const mayBeOff = state === "acting" && world.get(members, id)?.row.contact === "reachable";
    const disruption = { purpose: "fence", node: id, by: actor.name, until: at + silenceShowsMs } as const;
    const held = mayBeOff && disruptionOf(world) === undefined ? takeBudget(world, disruption) : [];
    return { events: [FenceCancelled.of(id, { because }), ...held] };
  }),
];

/** Ends these placements of one node, as far as the statement covers them. Refused if it covers none of them. */
function abandon(waiting: readonly Placement[], because: string, wiped: boolean): Decision {
  const freed = waiting.filter(({ row }) => wiped || !returnsAtBoot(row));
  const [first] = waiting;
  if (first === undefined || freed.length > 0) return { events: freed.map(({ id }) => PlacementAbandoned.of(id, { because })) };
  const { node, workload, slot } = first.row;
  const { when, command } = wipeStatement(node);
  return reject(
    "conflict",
    `the host of ${node} starts ${workload}.${slot} whenever it boots, also without a link`,
    `${when}: ${command}`,
  );
}

/** Whether the fence is proven only by the lease, while the node may still run work that outlives a lease. */
const outlastsProof = (world: World, node: string): boolean =>
  world.get(fences, node)?.row.proof?.by === "lease" &&
  featureLevelOf(world) >= 6 &&
  (runningOn(world, node).length > 0 || (world.get(agents, node)?.row.report?.state.strays.length ?? 0) > 0);

/** The `stay` placements of a node that the cluster has given up. No proof ends the singletons among them. */
function givenUp(world: World, node: string) {
  const agent = world.get(agents, node)?.row;
  return agent !== undefined && isGone(agent) ? world.by(placements, "node", node).filter(({ row }) => row.stay === true) : [];
}

const stateOf = (world: World, node: string): FenceState => world.get(fences, node)?.row.state ?? "closed";

const requested = (world: World, node: string, cause: Cause, because: string, at: number) =>
  FenceRequested.of(node, { cause, because, incarnation: incarnationOf(world, node), notBefore: at });
