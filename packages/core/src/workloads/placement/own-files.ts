/**
 * Which placements hold an instance's own files: what its container has written outside volumes, or a machine's root disk that is no
 * volume (docs/internals/workloads.md).
 *
 * A node keeps these files when a placement ends, until `PlacementFilesReleased`. So silence and a lost order discard nothing.
 */
import type { World } from "../../kernel/world.ts";
import { isPortable } from "../spec/lease.ts";
import { hasScratchRoot } from "../spec/scratch-root.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { workloads } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { findCandidate, mismatch, placementPresence } from "./eligibility.ts";
import type { Instance, Workload } from "./instances.ts";
import { hasRun, keptFilesOf, placements, type Placement, type PlacementRow } from "./state.ts";
import { hasUnkeptRootDisk } from "./unkept-root-disk.ts";

/** Each heir takes the files of all before it, so an older one matters only if that was interrupted. */
const heirsMax = 3;

/**
 * The placements whose files the instance's next placement is to get, newest first. The last is the newest that has run. Those before it
 * have never run, and may have taken the files before they were refused or stopped.
 */
export function listFileHolders(world: World, workload: Workload, instance: Instance): readonly Placement[] {
  const last = instance.placements.find(({ row }) => hasRun(row));
  if (last === undefined || !areFilesWanted(world, workload, instance, last.row)) return [];
  const heirs = instance.placements.filter(
    ({ row }) => row.serial > last.row.serial && row.takesFilesOf !== undefined && keptFilesOf(row) !== undefined,
  );
  return [...heirs.slice(0, heirsMax), last];
}

/** Whether the placement has a root disk that is no volume, and that lasts all the same. */
export function keepsRootDisk(world: World, row: PlacementRow): boolean {
  if (keptFilesOf(row) !== "root-disk" || !hasRun(row) || placementPresence(world, row) === "gone") return false;
  const workload = world.get(workloads, row.workload)?.row;
  return workload !== undefined && workload.wanted !== "purged" && takesRootDisk(workload.spec);
}

/** Whether a machine of this spec would boot from the root disk of an earlier one. A new volume at "/" begins as a copy of that disk. */
export const takesRootDisk = ({ rootDisk, template }: WorkloadSpec): boolean =>
  template.kind === "vm" &&
  rootDisk !== "temporary" &&
  (hasScratchRoot(template) || template.volumes.some(({ path }) => path === "/"));

export const listKeptRootDisks = (world: World, workload: string): readonly Placement[] =>
  world.by(placements, "workload", workload).filter(({ row }) => keepsRootDisk(world, row));

/** Whether the placement has a root disk that is no volume and is meant to last, whether or not its node can keep it yet. */
export const hasLastingRootDisk = (world: World, row: PlacementRow): boolean =>
  keepsRootDisk(world, row) || hasUnkeptRootDisk(world, row);

export const listLastingRootDisks = (world: World, workload: string): readonly Placement[] =>
  world.by(placements, "workload", workload).filter(({ row }) => hasLastingRootDisk(world, row));

export function showRootDisks(world: World, workload: string) {
  const rootDisks = listLastingRootDisks(world, workload).map(({ row }) => ({
    instance: `${workload}.${row.slot}`,
    node: row.node,
  }));
  return rootDisks.length === 0 ? {} : { rootDisks };
}

/**
 * The only node on which the machine can start, because its root disk is there. A machine whose volumes are shared or replicated has asked
 * for a failover, and so goes on elsewhere when its node is fenced.
 */
export function findRootDiskNode({ template }: WorkloadSpec, holders: readonly Placement[]): string | undefined {
  const row = holders.at(-1)?.row;
  if (row === undefined || keptFilesOf(row) !== "root-disk") return undefined;
  const failsOver = (row.ended === "fenced" || row.ended === "abandoned") && template.volumes.some(isPortable);
  return failsOver ? undefined : row.node;
}

/** A root disk lasts as a volume does, until the purge. A container's files last until its spec changes, or its instance is removed. */
function areFilesWanted(world: World, { row: workload }: Workload, { inSpec }: Instance, row: PlacementRow): boolean {
  if (keptFilesOf(row) !== "container") return keepsRootDisk(world, row);
  const node = findCandidate(world, row.node);
  if (node === undefined || isRemoved(workload.wanted) || row.revision !== workload.revision) return false;
  // A drain takes a daemon's instance away only until its node is back on duty.
  return workload.spec.type === "daemon" ? mismatch(node, workload.spec.constraints) === null : inSpec;
}
