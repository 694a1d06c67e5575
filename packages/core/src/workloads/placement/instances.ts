/** A workload's placements, grouped by instance. */
import { agents } from "../../cluster/agent/state.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { isActive, isServing, placements, type Placement } from "./state.ts";
import { runsOnce } from "../spec/lease.ts";
import { slotOf } from "../spec/storage.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { templateAt, type WorkloadRow } from "../workload/state.ts";
import { findCandidate, mismatch, placementPresence, whyNoNewWork } from "./eligibility.ts";
import { hasHomeNode } from "../spec/node-folders.ts";

export type Workload = Stored<WorkloadRow>;

export interface Instance {
  readonly slot: string;
  /** The spec asks for this slot. */
  readonly inSpec: boolean;
  /** Newest first. */
  readonly placements: readonly Placement[];
  /** Those that are wanted running. There are two while it moves. */
  readonly active: readonly Placement[];
  /** Its newest placement, if that has run to its end in this run. */
  readonly finished: Placement | undefined;
}

/**
 * A blank instance has no placement and no volume, so all blank instances of a workload are alike. Only so many are listed, and they stand
 * for the rest. A workload thereby costs as much as it has rows, however many replicas it wants.
 */
const blankListedMax = 16;

/** Those of the spec in order, then those that only have placements. Most blank instances are left out: see {@link countUnlisted}. */
export function listInstances(world: World, { id, row }: Workload): readonly Instance[] {
  const bySlot = Map.groupBy(world.by(placements, "workload", id), (placement) => placement.row.slot);
  const slots = new Set(row.spec.type === "daemon" ? daemonSlots(world, row.spec, bySlot) : replicaSlots(world, id, row, bySlot));
  return [...new Set([...slots, ...bySlot.keys()])].map((slot) => {
    const all = bySlot.get(slot)?.toSorted((a, b) => b.row.serial - a.row.serial) ?? [];
    const finished = all[0] !== undefined && (hasFinished(all[0], row.run) || isCutShort(all[0], row)) ? all[0] : undefined;
    return { slot, inSpec: slots.has(slot), placements: all, active: all.filter((each) => isActive(each.row)), finished };
  });
}

/** How many instances the spec asks for, including those that `instances` leave out. */
export const countDeclared = ({ type, replicas }: WorkloadSpec, instances: readonly Instance[]): number =>
  type === "daemon" ? instances.filter(({ inSpec }) => inSpec).length : replicas;

/** How many blank instances `listInstances` has left out. */
export const countUnlisted = (spec: WorkloadSpec, instances: readonly Instance[]): number =>
  countDeclared(spec, instances) - instances.filter(({ inSpec }) => inSpec).length;

/** The blank instances that `listInstances` has left out, in order. */
export function* unlistedInstances(spec: WorkloadSpec, instances: readonly Instance[]): Generator<Instance> {
  if (countUnlisted(spec, instances) === 0) return;
  const listed = new Set(instances.map(({ slot }) => slot));
  for (let n = 0; n < spec.replicas; n++)
    if (!listed.has(String(n))) yield { slot: String(n), inSpec: true, placements: [], active: [], finished: undefined };
}

export const isReady = (world: World, { row }: Placement): boolean =>
  isActive(row) && isServing(row) && placementPresence(world, row) === "present";

/** The workload with the template that this instance runs, if its update waits for its next restart. Snapshots and backups are of that. */
export function asRunning(world: World, workload: Workload, slot: string): Workload {
  const { id, row } = workload;
  const deferred = world
    .by(placements, "instance", `${id}.${slot}`)
    .find((each) => each.row.ended === null && each.row.deferredRevisions !== undefined);
  const template = deferred && templateAt(row, deferred.row.revision);
  return template === undefined ? workload : { ...workload, row: { ...row, spec: { ...row.spec, template } } };
}

/** For readers. A guest that has just migrated runs on, although its new node has not said so yet. */
export function countsAsReady(world: World, placement: Placement): boolean {
  const { row } = placement;
  const isUnreported = row.report === null || (row.report.state.phase === "starting" && row.report.state.exit === null);
  const hasJustArrived = row.arrival?.wasReady === true && isUnreported && isActive(row);
  return hasJustArrived ? placementPresence(world, row) === "present" : isReady(world, placement);
}

/** Two bridged placements of one instance would share their MAC and IP address, and two peers their name. */
export function isExclusive(spec: WorkloadSpec): boolean {
  const { singleton, peers, vm } = spec.template;
  const hasOwnAddress = peers !== undefined || (vm?.network ?? vm?.nics) !== undefined;
  return spec.type === "daemon" || singleton || hasHomeNode(spec) || spec.template.volumes.length > 0 || hasOwnAddress;
}

export const hasFinished = ({ row: { ended, stop, retired, report } }: Placement, run: number): boolean =>
  (ended === "succeeded" || (ended === "failed" && stop === null)) && !retired && report?.state.run === run;

/**
 * Whether a job was ended by a fence, its node's removal or a drain's deadline. It may have done its work, so a job that runs once does
 * not begin again.
 */
const isCutShort = ({ row: { ended, stop, retired, run, report } }: Placement, { spec, run: current }: WorkloadRow): boolean =>
  runsOnce(spec) &&
  spec.template.restart.when === "never" &&
  (ended === "fenced" || ended === "abandoned" || (ended === "stopped" && report?.state.exit !== null)) &&
  stop === null &&
  !retired &&
  run === current;

/** The slots that have placements or volumes or are stopped, and the first blank ones. */
function replicaSlots(
  world: World,
  workload: string,
  { spec: { replicas, template }, stoppedSlots = [] }: WorkloadRow,
  bySlot: ReadonlyMap<string, readonly Placement[]>,
): readonly string[] {
  if (replicas <= blankListedMax) return Array.from({ length: replicas }, (_, n) => String(n));
  const owners = new Set([workload, ...template.volumes.flatMap(({ from }) => from ?? [])]);
  const ownSlots = [...owners].flatMap((owner) => world.by(volumes, "name", owner).map(({ id }) => slotOf(id)));
  const attachedSlots = world
    .by(volumes, "user", workload)
    .flatMap(({ row }) => row.attachedTo?.slice(workload.length + 1) ?? []);
  const slots = new Set(
    [...bySlot.keys(), ...ownSlots, ...attachedSlots, ...stoppedSlots].map(Number).filter((n) => n < replicas),
  );
  const listedCount = Math.min(replicas, slots.size + blankListedMax);
  for (let n = 0; slots.size < listedCount; n++) slots.add(n);
  return [...slots].toSorted((a, b) => a - b).map(String);
}

/** A node that cannot take work keeps the daemon that it has: while it is silent, and while it drains until only daemons are left. */
function daemonSlots(
  world: World,
  { constraints }: WorkloadSpec,
  bySlot: ReadonlyMap<string, readonly Placement[]>,
): readonly string[] {
  return world.by(agents, "standing", "active").flatMap(({ id }) => {
    const node = findCandidate(world, id);
    if (node === undefined || mismatch(node, constraints) !== null) return [];
    if (node.unavailable === null) return whyNoNewWork(node) !== null && !bySlot.has(id) ? [] : id;
    if (node.unavailable === "contact") return bySlot.has(id) ? id : [];
    return bySlot.get(id)?.some(({ row }) => isActive(row)) === true && !hasOnlyDaemons(world, id) ? id : [];
  });
}

export const hasOnlyDaemons = (world: World, node: string): boolean =>
  world.by(placements, "node", node).every(({ row }) => row.workloadType === "daemon");
