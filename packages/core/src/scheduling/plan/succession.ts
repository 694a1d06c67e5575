/**
 * Make before break: an instance that stops for an update or a move first gets a successor, a node that holds room for it and has loaded
 * what it needs to start (docs/internals/workloads.md).
 */
import { agents } from "../../cluster/agent/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { auctions } from "../../workloads/auction/state.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { artifactsOf } from "../../workloads/spec/artifacts.ts";
import { mayOpenDatabase } from "../../workloads/spec/database-server.ts";
import { listTriedNeeds } from "../../workloads/spec/needs.ts";
import { referencesOf, referenceText } from "../../workloads/spec/secrets.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { noReservation } from "../../workloads/bid/protocol.ts";
import { SuccessorChosen } from "../../workloads/successor/events.ts";
import { successorId, successors, type Successor, type SuccessorRow } from "../../workloads/successor/state.ts";
import { templateAt } from "../../workloads/workload/state.ts";
import { findCandidate, ineligibility, placementPresence } from "../../workloads/placement/eligibility.ts";
import type { Instance, Workload } from "../../workloads/placement/instances.ts";
import type { Obstacle } from "./obstacle.ts";
import { findPendingInstance, type PendingInstance } from "./pending-instance.ts";

export type Succession =
  /** The placement may stop. */
  | { readonly is: "ready" }
  /** A node has yet to be chosen by an auction. */
  | { readonly is: "unchosen"; readonly pending: PendingInstance }
  /** No auction can be held. */
  | { readonly is: "blocked"; readonly obstacle: Obstacle }
  /** Something is under way that will change a row. */
  | { readonly is: "under-way" }
  /** The chosen node cannot load the inputs. `pending` is set once another node is to be tried. */
  | { readonly is: "faulty"; readonly obstacle: Obstacle; readonly pending?: PendingInstance };

/** A node that cannot load the inputs keeps trying for so long. Then another is tried, since the fault may be that node's own. */
const faultyNodeMs = 120_000;
/** A drain waits so long for the bid of a late node. A node can stay in contact and yet never bid in time. */
const lateNodeMs = 120_000;

/** Whether the placement waits for a successor before it stops. One that has never started has nothing to lose, and nor has a job. */
export function needsSuccessor(spec: WorkloadSpec, { row }: Placement): boolean {
  const hasStarted = row.report !== null && row.report.state.phase !== "starting";
  return hasStarted && spec.type !== "job";
}

/** The instance's successor, if it was chosen for the instance's latest placement and the present spec, and its node still takes work. */
export function findSuccessor(
  world: World,
  { id, row: workload }: Workload,
  { slot, placements, active }: Instance,
): Successor | undefined {
  const successor = world.get(successors, successorId(id, slot));
  if (successor === undefined || successor.row.revision !== workload.revision) return undefined;
  const replaced = placements.find((each) => each.id === successor.row.replaces)?.row;
  if (replaced === undefined || active.some((each) => each.id !== successor.row.replaces)) return undefined;
  // A placement that was preempted, or has ended by itself, has no claim to the room.
  const hasMadeWay = replaced.stop === "updated" || replaced.stop === "moved";
  // A standby passes its room on when it is promoted, which is after the placement's end.
  const isChosenSinceEnd = replaced.ended !== null && successor.row.chosen.at >= replaced.since;
  if (!hasMadeWay && !isChosenSinceEnd && (replaced.stop !== null || replaced.ended !== null)) return undefined;
  const node = findCandidate(world, successor.row.node);
  if (node?.incarnation !== successor.row.incarnation || ineligibility(node, workload.spec.constraints) !== null)
    return undefined;
  return replaced.moving && replaced.node === node.name ? undefined : successor;
}

export function reviewSuccession(
  world: World,
  workload: Workload,
  instance: Instance,
  current: Placement,
  now: number,
): Succession {
  const successor = findSuccessor(world, workload, instance);
  if (successor !== undefined && hasInputs(successor.row)) return { is: "ready" };
  // The plan releases an outdated choice first, so that the auction does not find its room taken.
  if (successor === undefined && world.get(successors, successorId(workload.id, instance.slot)) !== undefined)
    return { is: "under-way" };
  if (successor?.row.report === null) return { is: "under-way" };

  const found = findPendingInstance(world, workload, asIfStopped(instance, current, now), now, current);
  if (successor !== undefined) return describeFault(successor, found, now);
  if (found === null) return { is: "under-way" };
  return "slot" in found ? { is: "unchosen", pending: found } : { is: "blocked", obstacle: found };
}

/**
 * Whether a node in contact is still stopping the placement that the successor replaces. The two may share their room and ports, so the
 * instance waits. After a move that has failed, that placement is not the instance's newest.
 */
export function isReplacedStillStopping(world: World, { placements }: Instance, successor: Successor): boolean {
  const replaced = placements.find(({ id }) => id === successor.row.replaces)?.row;
  return replaced?.ended === null && placementPresence(world, replaced) === "present";
}

/** Makes the node the successor without an auction. It only loads the inputs, since a migration holds the instance's room there. */
export function chooseLoadingSuccessor(
  world: World,
  { id, row }: Workload,
  instance: Instance,
  node: string,
): readonly DomainEvent[] {
  const { spec, revision } = row;
  const inputs = listInputs(spec);
  const candidate = findCandidate(world, node);
  const [current, second] = instance.active;
  if (inputs === undefined || current === undefined || second !== undefined) return [];
  if (candidate === undefined || ineligibility(candidate, spec.constraints) !== null) return [];
  // The plan releases an outdated choice first.
  if (world.get(successors, successorId(id, instance.slot)) !== undefined) return [];
  const choice = { replaces: current.id, node, incarnation: candidate.incarnation, revision, reservation: noReservation, inputs };
  return [
    SuccessorChosen.of(successorId(id, instance.slot), { ...choice, ...(spec.tenant !== undefined && { tenant: spec.tenant }) }),
  ];
}

export const hasInputs = ({ inputs, report }: SuccessorRow): boolean => inputs === undefined || report?.fault === null;

/** Undefined if an instance of this spec needs nothing. */
export function listInputs({ template, tenant }: WorkloadSpec): SuccessorRow["inputs"] {
  // A machine's image is only an artifact. A container's must also go into the engine's store.
  const image = template.kind === "container" ? template.image : undefined;
  const artifacts = [...new Set(artifactsOf(template).map(({ digest }) => digest))];
  const secrets = [...new Set(referencesOf(template, tenant).map(referenceText))];
  const needs = listTriedNeeds(template);
  const loadsNothing = image === undefined && artifacts.length === 0 && secrets.length === 0 && needs.length === 0;
  // The node also checks that the release can open the instance's database.
  if (loadsNothing && !mayOpenDatabase(template)) return undefined;
  return { artifacts, ...(image && { image }), secrets, ...(needs.length > 0 && { needs }) };
}

/** Whether every change since the placement was made has been taken back, so that it runs what the workload asks for. */
export function isChangeTakenBack(workload: Workload, placement: Placement): boolean {
  const { spec, revision } = workload.row;
  if (spec.type === "job" || revision - placement.row.revision < 2) return false;
  if (countOwedRestarts(workload, placement) !== 0) return false;
  return isSameJson(templateAt(workload.row, placement.row.revision) ?? null, spec.template);
}

/**
 * Each revision begins one run. Any further run that the placement is behind is a restart that somebody has asked for, except in a job. A
 * placement has the runs of its deferred revisions already.
 */
export const countOwedRestarts = ({ row: workload }: Workload, { row }: Placement): number =>
  workload.spec.type === "job" ? 0 : workload.run - row.run - (workload.revision - row.revision - (row.deferredRevisions ?? 0));

/**
 * When the drain of `node` stops waiting for a successor that no auction finds. Infinity before an auction has failed, and while other
 * instances stop to make room, which their grace periods limit. Nodes that were not asked do not count: a large pool has some in every
 * auction, and its drains would never end.
 */
export function searchEndsAt(world: World, { id }: Workload, node: string): number {
  const failed = world.get(auctions, id);
  if (failed === undefined) return Infinity;
  const reasons = failed.row.reasons.map(({ reason }) => reason);
  if (reasons.includes("preemption")) return Infinity;
  // A node lacks only restic. The drain waits for that, because a stop would cost the instance either its uptime or its backups.
  if (reasons.includes("backup")) return Infinity;
  if (!reasons.includes("late")) return -Infinity;
  // The record may be older than the drain, if an update waits too.
  const drainedSince = world.get(agents, node)?.row.since.at ?? 0;
  return Math.max(failed.at, drainedSince) + lateNodeMs;
}

function asIfStopped(instance: Instance, current: Placement, now: number): Instance {
  const stopped: Placement = { ...current, row: { ...current.row, ended: "stopped", since: now } };
  return { ...instance, active: [], placements: instance.placements.map((each) => (each === current ? stopped : each)) };
}

function describeFault({ id, row }: Successor, found: PendingInstance | Obstacle | null, now: number): Succession {
  const detail = `${id} runs on, because ${row.node} cannot load revision ${row.revision}: ${row.report?.fault}`;
  const obstacle = { reason: "load", detail };
  const canRunElsewhere = found !== null && "slot" in found && found.node !== row.node;
  if (!canRunElsewhere) return { is: "faulty", obstacle };
  // Its group has chosen another node meanwhile, so this one is of no use even if it recovers.
  if (found.node !== undefined) return { is: "faulty", obstacle, pending: found };
  const until = row.chosen.at + faultyNodeMs;
  if (now < until) return { is: "faulty", obstacle: { ...obstacle, until } };
  return { is: "faulty", obstacle, pending: { ...found, avoid: [...found.avoid, row.node] } };
}
