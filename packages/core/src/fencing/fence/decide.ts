/** Asking for a fence, confirming it and cancelling it. */
import { agents, isGone } from "../../cluster/agent/state.ts";
import { silenceShowsMs } from "../../cluster/disruption/quorum-can-spare.ts";
import { disruptionOf, takeBudget } from "../../cluster/disruption/state.ts";
import { effectiveFenceLevels } from "../../cluster/fence-levels/effective-levels.ts";
import { members } from "../../cluster/member/state.ts";
import { noSuchNode } from "../levels/decide.ts";
import { isNode } from "../levels/state.ts";
import { isRejection, reject, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementAbandoned } from "../../workloads/placement/events.ts";
import { wipeStatement } from "../../workloads/placement/fence-progress.ts";
import { placements, returnsAtBoot, type Placement } from "../../workloads/placement/state.ts";
import { contactOf, incarnationOf } from "../../cluster/agent/contact.ts";
import { CancelFence, ConfirmFence, RequestFence } from "./commands.ts";
import { FenceCancelled, FenceHostWiped, FenceProven, FenceRequested, type Cause } from "./events.ts";
import { Guards } from "./guards.ts";
import { mayRunOn } from "./review.ts";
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
    const statement = { because, wiped };
    const ofEarlierHosts = world.by(placements, "node", id).filter(({ row }) => row.incarnation !== incarnationOf(world, id));
    if (ofEarlierHosts.length === 0) return confirmPresentHost(world, id, statement, at);
    if ((world.get(agents, id)?.row.handover ?? null) !== null) return leaseRuns(id);
    const decision = abandon(ofEarlierHosts, statement);
    // An earlier host that may never be wiped must not keep the present one from being confirmed.
    const isPresentAwaited = contactOf(world, id) === "lost" && (stateOf(world, id) !== "proven" || outlastsProof(world, id));
    return isRejection(decision) && isPresentAwaited ? confirmPresentHost(world, id, statement, at) : decision;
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

interface Statement {
  readonly because: string;
  readonly wiped: boolean;
}

const leaseRuns = (node: string) =>
  reject("not_ready", `the lease of node ${node} may not have run out yet`, "try again in half a minute");

function confirmPresentHost(world: World, node: string, statement: Statement, at: number): Decision {
  if (!isNode(world, node)) return noSuchNode(node);
  const state = stateOf(world, node);
  if (state === "proven" && !outlastsProof(world, node))
    return statement.wiped ? { events: recordWipe(world, node, statement) } : abandon(givenUp(world, node), statement);
  const contact = contactOf(world, node);
  if (contact === "reachable")
    return reject(
      "conflict",
      `node ${node} still responds, so it is not off`,
      "if it went off just now, try again in half a minute",
    );
  if (contact !== "lost") return leaseRuns(node);
  const opened = state === "closed" ? [requested(world, node, "operator", statement.because, at)] : [];
  const proven = FenceProven.of(node, { by: "operator", evidence: statement.because });
  return { events: [...opened, proven, ...(statement.wiped ? recordWipe(world, node, statement) : [])] };
}

function recordWipe(world: World, node: string, { because }: Statement): readonly DomainEvent[] {
  const freed = givenUp(world, node).map(({ id }) => PlacementAbandoned.of(id, { because }));
  const isKnown = stateOf(world, node) === "proven" && world.get(fences, node)?.row.wiped === true;
  return isKnown ? freed : [FenceHostWiped.of(node, { because }), ...freed];
}

/** Ends these placements of one node, as far as the statement covers them. Refused if it covers none of them. */
function abandon(waiting: readonly Placement[], { because, wiped }: Statement): Decision {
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
  world.get(fences, node)?.row.proof?.by === "lease" && mayRunOn(world, node);

/** The `stay` placements of a node that the cluster has given up. No proof ends the singletons among them. */
function givenUp(world: World, node: string) {
  const agent = world.get(agents, node)?.row;
  return agent !== undefined && isGone(agent) ? world.by(placements, "node", node).filter(({ row }) => row.stay === true) : [];
}

const stateOf = (world: World, node: string): FenceState => world.get(fences, node)?.row.state ?? "closed";

const requested = (world: World, node: string, cause: Cause, because: string, at: number) =>
  FenceRequested.of(node, { cause, because, incarnation: incarnationOf(world, node), notBefore: at });
