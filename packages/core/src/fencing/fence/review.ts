/** The steps of a fence that follow from the rows alone. */
import { agents, isMonitored, agentLifecycle } from "../../cluster/agent/state.ts";
import { lostMs, suspectedMs } from "../../cluster/agent-protocol/times.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { effectiveFenceLevels } from "../../cluster/fence-levels/effective-levels.ts";
import { isNode } from "../levels/state.ts";
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";
import type { World } from "../../kernel/world.ts";
import { members } from "../../cluster/member/state.ts";
import { isAgentOnTrial } from "../../maintenance/agent-upgrade/state.ts";
import { isTiedByData } from "../../workloads/placement/decide.ts";
import { hostKey, placements, type PlacementRow } from "../../workloads/placement/state.ts";
import { poolOf, poolRules } from "../../workloads/pool/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { waitsForProof } from "../../storage/volume/empty-volumes.ts";
import { incarnationOf, contactOf } from "../../cluster/agent/contact.ts";
import { FenceClosed, FenceForgotten, FenceHeld, FenceRequested, FenceResumed, type Closure, type FenceEvent } from "./events.ts";
import type { Guards } from "./guards.ts";
import { fences, type FenceRow } from "./state.ts";
import { stragglersMs } from "./times.ts";
import { pendingStates } from "./transitions.ts";
import { proveByDeletion } from "./deletion.ts";
import { awaitsFailover } from "../../storage/failover/automatic.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";
import { placementsOnDisk } from "../../storage/cloud-disk/users.ts";
import { isTakenDown } from "../../maintenance/operation/state.ts";
import { incarnationOnMachine } from "../../storage/cloud-disk/holders.ts";

/** The next event of this node's fence, or null. */
export function review(world: World, guards: Guards, node: string, now: number): FenceEvent | null {
  const row = world.get(fences, node)?.row;
  if (row !== undefined && !isNode(world, node)) return FenceForgotten.of(node, {});
  const byDeletion = proveByDeletion(world, node, now);
  if (byDeletion !== null) return byDeletion;
  if (row === undefined || row.state === "closed") return request(world, node, now);
  // Once the power-off is ordered the level runs to its end, because the power may be cut already.
  if (row.trying?.ordered === true && row.incarnation === incarnationOf(world, node)) return null;
  return interruption(world, guards, node, row, now);
}

/** The event that closes, holds or resumes the fence instead of its next step. Null if nothing interrupts it. */
export function interruption(world: World, guards: Guards, node: string, row: FenceRow, now: number): FenceEvent | null {
  const why = findClosure(world, node, row);
  if (why !== null) return FenceClosed.of(node, { why });
  if (!pendingStates.includes(row.state)) return null;
  const held = guards.holdOf(node, row.cause);
  if (held?.hold === row.hold?.hold) return null;
  if (held !== null) return FenceHeld.of(node, held);
  return FenceResumed.of(node, { notBefore: Math.max(row.notBefore, now + (row.hold?.hold === "pool" ? stragglersMs : 0)) });
}

/** When its next level starts; Infinity while it waits for something else. */
export function nextStartTime(world: World, node: string, row: FenceRow): number {
  if (!pendingStates.includes(row.state) || row.hold !== null) return Infinity;
  return row.state === "unproven" && effectiveFenceLevels(world, node).length === 0 ? Infinity : row.notBefore;
}

/** The host's singletons that keep running without a lease. Only a fence device or an operator's confirmation proves that they have ended. */
export const runningOn = (world: World, node: string, incarnation = incarnationOf(world, node)): readonly PlacementRow[] =>
  world.by(placements, "singleton", hostKey(node, incarnation ?? -1)).flatMap(({ row }) => (row.whenCutOff === "run" ? row : []));

/** Whether the node may run work that outlives a lease. A stray of a recovery may be such work. */
export const mayRunOn = (world: World, node: string): boolean =>
  runningOn(world, node).length > 0 || (world.get(agents, node)?.row.report?.state.strays.length ?? 0) > 0;

/** Whether a member has got a new cloud machine since the fence was requested. Unlike an agent, a member has no incarnation to show that. */
export function hasNewMachine(world: World, node: string, { requested }: FenceRow): boolean {
  const machine = world.get(cloudInstances, node);
  if (machine === undefined || machine.row.agent !== undefined || machine.index <= requested.index) return false;
  return ["wanted", "accepted", "running", "enrolled"].includes(machine.row.state);
}

function request(world: World, node: string, now: number): FenceEvent | null {
  const agent = world.get(agents, node)?.row;
  if ((agent?.contact !== "suspected" && agent?.contact !== "lost") || !needsProof(world, node)) return null;
  const { fenceAfterMs } = poolRules(world, poolOf(world, agent.profile));
  const notBefore = now + Math.max(fenceAfterMs, trialDelayMs(world, node));
  return FenceRequested.of(node, { cause: "silence", because: "it is silent", incarnation: agent.incarnation, notBefore });
}

/** A trial and the old agent's return may keep a healthy node silent until it would be lost, so its fence waits that long. */
function trialDelayMs(world: World, node: string): number {
  return isAgentOnTrial(world, node) ? lostMs - suspectedMs : 0;
}

/** A host is switched off only for work that could run elsewhere; one that the cluster has given up, only for singletons and cloud disks. */
export function needsProof(world: World, node: string): boolean {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined || !isMonitored(agent)) return false;
  const host = hostKey(node, agent.incarnation);
  if (holdsUnusedDisk(world, node, agent.incarnation) && !isTakenDown(world, node)) return true;
  if (agentLifecycle(agent) !== "active") return world.countBy(placements, "singleton", host) > 0;
  if (awaitsFailover(world, node, agent.incarnation)) return true;
  // Only exclusive placements have data, which spares reading the rows of most nodes.
  if (world.countBy(placements, "exclusive", node) === 0) return world.countBy(placements, "movable", host) > 0;
  const rows = world.by(placements, "movable", host).map(({ row }) => row);
  const { tied = [], free = [] } = Object.groupBy(rows, (row) => (isTiedByData(world, row) ? "tied" : "free"));
  // The host stays off, and so does a database whose only volume is there. That is too much to pay for work that moves anyway once the
  // node is lost.
  return tied.length === 0 ? free.length > 0 : free.some((row) => isHeldBack(world, row));
}

function isHeldBack(world: World, row: PlacementRow): boolean {
  const spec = world.get(workloads, row.workload)?.row.spec;
  return spec === undefined ? row.exclusive === true : waitsForProof(world, spec, row);
}

/** Whether the host may have a cloud disk mounted that none of its instances uses. Only a proof lets another node have that disk. */
const holdsUnusedDisk = (world: World, node: string, incarnation: number): boolean =>
  world.by(cloudDisks, "view", node).some((disk) => {
    const { attachment } = disk.row;
    const isOnHost = attachment !== null && incarnationOnMachine(world, attachment) === incarnation;
    return isOnHost && placementsOnDisk(world, disk).every(({ row }) => row.node !== node);
  });

function findClosure(world: World, node: string, row: FenceRow): typeof Closure.Type | null {
  const { state, cause, incarnation } = row;
  if (isInherited(world, row.requested.index)) return "recovered";
  const outlasting = row.proof?.by === "lease" ? runningOn(world, node, incarnation).length : 0;
  // A proven fence stays open until the placements that its proof covers have ended.
  if (state === "proven" && incarnation !== null && world.countBy(placements, "movable", hostKey(node, incarnation)) > outlasting)
    return null;
  if (incarnation !== incarnationOf(world, node) || hasNewMachine(world, node, row)) return "replaced";
  const isPending = pendingStates.includes(state);
  if (isPending && cause === "operator") return null;
  if (contactOf(world, node) === "reachable") return "returned";
  if (cause === "healing" && world.get(members, node)?.row.contact === "reachable") return "returned";
  return isPending && cause === "silence" && !needsProof(world, node) ? "unneeded" : null;
}
