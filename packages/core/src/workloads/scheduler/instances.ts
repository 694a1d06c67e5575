/** A workload's placements, grouped by instance. */
import { agents } from "../../cluster/agent/state.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { isActive, isServing, placements, type Placement } from "../placement/state.ts";
import { runsOnce } from "../spec/lease.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import type { WorkloadRow } from "../workload/state.ts";
import { findCandidate, mismatch, placementPresence, whyNoNewWork } from "./eligibility.ts";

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

/** Those of the spec in order, then those that only have placements. */
export function listInstances(world: World, { id, row }: Workload): readonly Instance[] {
  const bySlot = Map.groupBy(world.by(placements, "workload", id), (placement) => placement.row.slot);
  const slots = new Set(
    row.spec.type === "daemon"
      ? daemonSlots(world, row.spec, bySlot)
      : Array.from({ length: row.spec.replicas }, (_, n) => String(n)),
  );
  return [...new Set([...slots, ...bySlot.keys()])].map((slot) => {
    const all = bySlot.get(slot)?.toSorted((a, b) => b.row.serial - a.row.serial) ?? [];
    const finished = all[0] !== undefined && (hasFinished(all[0], row.run) || isCutShort(all[0], row)) ? all[0] : undefined;
    return { slot, inSpec: slots.has(slot), placements: all, active: all.filter((each) => isActive(each.row)), finished };
  });
}

export const isReady = (world: World, { row }: Placement): boolean =>
  isActive(row) && isServing(row) && placementPresence(world, row) === "present";

/** Two bridged placements of one instance would share their MAC and IP address. */
export const isExclusive = ({ type, template }: WorkloadSpec): boolean =>
  type === "daemon" ||
  template.singleton ||
  template.stay === true ||
  template.volumes.length > 0 ||
  template.vm?.network !== undefined;

const hasFinished = ({ row: { ended, stop, retired, report } }: Placement, run: number): boolean =>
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
