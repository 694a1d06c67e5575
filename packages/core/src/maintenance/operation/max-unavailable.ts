/**
 * Which queued targets may begin. The budget is the policy's `maxUnavailable`.
 *
 * Invariant: a target that begins leaves no more nodes unavailable than the budget allows, unless it was one of them. The active targets
 * share a failure domain. One member is active in the whole cluster at most, after the agents, and the leader is last. A member
 * that its kind spares counts as an agent here, once another member has taken the change, and no member waits for its end.
 * Among the agents of a wave, and among its members, the nodes that carry a primary go after the others, also after the leader.
 */
import { describeDisruption, disruptionOf } from "../../cluster/disruption/state.ts";
import { allMembers } from "../../cluster/member/state.ts";
import type { World } from "../../kernel/world.ts";
import { nodeReboots, reboots } from "../reboot/state.ts";
import { copyConflict } from "./copy-conflict.ts";
import { TargetStepBegun } from "./events.ts";
import { stopsInstances, type Conflict } from "./kind.ts";
import { beginTarget, type Move, type Pass } from "./move-target.ts";
import { isMember, leaderOf } from "./node-state.ts";
import { availabilityConflict, carriesPrimary } from "./service-order.ts";
import { activeNodesOf, operations, pageSize, type TargetRow } from "./state.ts";
import { someOf } from "../../kernel/text/some-of.ts";

/** What an operation waits for. With a `command`, a person can end the wait. */
export interface Blocker {
  readonly why: string;
  readonly command: string | null;
}

export interface Admitted {
  readonly moves: readonly Move[];
  readonly blocker: Blocker | null;
}

export const nodeBlocker = ({ operation, node }: TargetRow, why: string): Blocker => ({
  why: `${node} cannot begin: ${why}`,
  command: `aether operation resume ${operation} --skip ${node}`,
});

/** `freed`: an active target's node that the same entry gives back, in contact and on duty. */
export function admitTargets(pass: Pass, freed?: string): Admitted {
  const { world, operation } = pass;
  if (operation.kind.together === true) return admitTogether(pass);
  const { maxUnavailable } = operation.row.policy;
  const activeMax = operation.row.needsCanary === true ? 1 : maxUnavailable;
  if (operation.count("active") - Number(freed !== undefined) >= activeMax) return { moves: [], blocker: null };
  const active = operation.targets("active").filter(({ node }) => node !== freed);
  const others = operation.unavailable();
  const down = new Set([...others, ...active.map(({ node }) => node)]);
  const underWay = [...active];
  const moves: Move[] = [];
  const blockers: Blocker[] = [];
  const busy = busyNodes(world);
  // Made at the first candidate: while nodes that are down use up the budget, there is none.
  let conflicts: readonly Conflict[] | undefined;
  const admit = (target: TargetRow): void => {
    const [first = target] = underWay;
    if (underWay.length >= activeMax || first.domain !== target.domain) return;
    conflicts ??= conflictsOf(pass);
    const conflict = conflicts.reduce<string | null>((found, next) => found ?? next(target.node, busy), null);
    // With no node under way, the conflict may not end by itself.
    if (conflict !== null && busy.size === 0) return void blockers.push(nodeBlocker(target, conflict));
    if (conflict !== null) return void blockers.push({ why: `${target.node} waits: ${conflict}`, command: null });
    const begun = beginTarget(pass, target);
    if (begun.is === "waiting") return void blockers.push(nodeBlocker(target, begun.why));
    moves.push(begun);
    underWay.push(target);
    down.add(target.node);
    busy.add(target.node);
  };
  // Nodes that are unavailable already go first, since beginning them uses no more of the budget.
  const free = others.flatMap((node) => operation.target(node) ?? []).filter((one) => isQueued(pass, one));
  for (const target of free) if (!goesAlone(pass, target.node)) admit(target);
  const queuedMembers = allMembers(world)
    .flatMap(({ name }) => operation.target(name) ?? [])
    .filter((one) => isQueued(pass, one) && !isSpared(pass, one.node));
  const hasAgents = operation.count("queued", operation.row.wave) > queuedMembers.length;
  const skipped = new Set(others);
  const hasRoom = (): boolean => down.size < maxUnavailable;
  for (const target of hasAgents && hasRoom() ? queuedAgents(pass, skipped) : []) {
    admit(target);
    if (!hasRoom() || underWay.length >= activeMax || target.domain > (underWay[0]?.domain ?? Infinity)) break;
    // A workload's budget can hold up thousands of targets. The end of an active one brings another pass.
    if (busy.size > 0 && blockers.length >= pageSize) break;
  }
  if (!hasAgents) {
    const blocker = memberBlocker(pass);
    if (blocker !== null) return { moves, blocker: active.length > 0 ? null : blocker };
    for (const target of nextMembers(pass, queuedMembers))
      if (moves.length === 0 && (down.has(target.node) || hasRoom())) admit(target);
  }
  const isOverBudget = others.length > 0 && !hasRoom();
  return { moves, blocker: blockers[0] ?? (isOverBudget ? budgetBlocker(pass, others) : null) };
}

function conflictsOf({ world, operation: { kind, row } }: Pass): readonly Conflict[] {
  const own = kind.conflicts?.(world, row.spec) ?? [];
  return stopsInstances(kind, row.spec) ? [...own, copyConflict(world), availabilityConflict(world)] : own;
}

const goesAlone = (pass: Pass, node: string): boolean => isMember(pass.world, node) && !isSpared(pass, node);

/** The first member goes alone all the same: members often have the entrances, and a change may fail only there. */
function isSpared({ world, operation }: Pass, node: string): boolean {
  if (operation.kind.sparesMember?.(world, node) !== true) return false;
  return allMembers(world).some(({ name }) => {
    const target = operation.target(name);
    return target?.state === "done" && target.hasChanged;
  });
}

const goesLast = ({ world, operation: { kind, row } }: Pass, { node }: TargetRow): boolean =>
  stopsInstances(kind, row.spec) && carriesPrimary(world, node);

const countUnprepared = ({ operation }: Pass): number =>
  operation.count("pending", operation.row.wave) + operation.count("preparing", operation.row.wave);

/** The queued targets that need not go alone, in their order. Those with a primary come only when no other is left. */
function* queuedAgents(pass: Pass, skipped: ReadonlySet<string>): Generator<TargetRow> {
  const deferred: TargetRow[] = [];
  let hasOthers = false;
  for (const target of pass.operation.queue("queued")) {
    if (skipped.has(target.node) || goesAlone(pass, target.node)) continue;
    if (goesLast(pass, target)) deferred.push(target);
    else {
      hasOthers = true;
      yield target;
    }
  }
  if (!hasOthers && pass.operation.count("preparing", pass.operation.row.wave) === 0) yield* deferred;
}

/** All of them, or none. One that ends instead of beginning does so alone, and takes the others with it in the next pass. */
function admitTogether(pass: Pass): Admitted {
  const { operation } = pass;
  if (operation.count("pending") + operation.count("preparing") > 0) return { moves: [], blocker: null };
  const moves: Move[] = [];
  for (const target of operation.targets("queued")) {
    const begun = beginTarget(pass, target);
    if (begun.is === "waiting") {
      const why = `${target.node} cannot begin: ${begun.why}`;
      return { moves: [], blocker: { why, command: `aether operation cancel ${operation.id}` } };
    }
    if (begun.events[0]?.type !== TargetStepBegun.type) return { moves: [begun], blocker: null };
    moves.push(begun);
  }
  return { moves, blocker: null };
}

const isQueued = ({ operation }: Pass, { state, wave }: TargetRow): boolean => state === "queued" && wave === operation.row.wave;

/** The nodes that are under way in an operation or a reboot. `exceptIn` names an operation to leave out. */
const busyNodes = (world: World, exceptIn?: string): Set<string> =>
  new Set([
    ...world.by(operations, "is", "open").flatMap(({ id }) => (id === exceptIn ? [] : activeNodesOf(world, id))),
    ...[...world.all(reboots)].flatMap(({ id }) => world.by(nodeReboots, "state", `${id}/busy`).map((part) => part.id)),
  ]);

function memberBlocker(pass: Pass): Blocker | null {
  const { world, operation } = pass;
  const disruption = disruptionOf(world);
  if (disruption !== undefined) return { why: describeDisruption(disruption), command: null };
  const atRisk = activeNodesOf(world, operation.id).filter((node) => !isSpared(pass, node));
  const busy = new Set([...busyNodes(world, operation.id), ...atRisk]);
  const member = allMembers(world).find(({ name }) => busy.has(name));
  return member === undefined ? null : { why: `member ${member.name} is under way in another operation`, command: null };
}

/** The queued members that may begin. The leader is among them only when it is the last of those that have, or have not, a primary. */
function nextMembers(pass: Pass, queued: readonly TargetRow[]): readonly TargetRow[] {
  const withoutPrimary = queued.filter((target) => !goesLast(pass, target));
  const unpreparedCount = countUnprepared(pass);
  const next = withoutPrimary.length + unpreparedCount > 0 ? withoutPrimary : queued;
  const isLast = next.length + unpreparedCount === 1;
  return isLast ? next : next.filter(({ node }) => node !== leaderOf(pass.world));
}

function budgetBlocker({ operation: { id, row } }: Pass, others: readonly string[]): Blocker {
  const { maxUnavailable } = row.policy;
  return {
    why: `at most ${maxUnavailable} may be unavailable, and these are silent or off duty: ${someOf(others)}`,
    command: `aether operation resume ${id} --max-unavailable ${others.length + maxUnavailable}`,
  };
}
