/** What the rows say of a node: whether it may take a workload, and what has become of its placements. */
import { lacksRole } from "../../bundles/node-role/state.ts";
import { whyDiskIsFull } from "../../cluster/agent/full-disk.ts";
import { agents, isGone, agentLifecycle, type AgentRow } from "../../cluster/agent/state.ts";
import { spotVendorField, withMachineLabels } from "../../cluster/agent/machine-labels.ts";
import { nodeClasses } from "../../metal/objects/state.ts";
import { isFencedOff, isProven } from "../../fencing/fence/state.ts";
import { isOnTrial, isVacating } from "../../maintenance/rollout/state.ts";
import type { World } from "../../kernel/world.ts";
import type { PlacementRow } from "./state.ts";
import { hasLabels, poolOf } from "../pool/state.ts";
import type { Constraints } from "../spec/spec.ts";
import { barOfSpot, type Storages } from "./spot.ts";

export interface Candidate extends Pick<AgentRow, "profile" | "incarnation"> {
  readonly name: string;
  readonly pool: string;
  /** Why it takes no work at all. */
  readonly unavailable: "duty" | "contact" | null;
  /** Its class runs no workloads. */
  readonly isIdle?: boolean;
  /** Its system is about to be switched, or is not confirmed and may be reset. It takes only the instances that no other node can. */
  readonly isOnTrial?: boolean;
  /** It has yet to install its role. It keeps its instances and volumes, and gets no others. */
  readonly lacksRole?: boolean;
  /** Its disk is full. It keeps its instances and volumes, and gets no others. */
  readonly hasFullDisk?: boolean;
  /** On a spot machine: the vendor that may take it back. */
  readonly spotVendor?: string;
}

/** Undefined unless the node is an agent of this cluster now, and does more than observe. */
export function findCandidate(world: World, name: string): Candidate | undefined {
  const row = world.get(agents, name)?.row;
  if (row === undefined || !isWorker(row)) return undefined;
  const { profile, incarnation, duty, contact } = row;
  const silent = contact === "reachable" && !isFencedOff(world, name) ? null : "contact";
  const isIdle = hasIdleClass(world, profile);
  const pool = poolOf(world, profile);
  const unavailable = duty === "on-duty" ? silent : "duty";
  return {
    name,
    // A pool's selector sees only the node's own labels, because fences and rollouts find its pool by these.
    profile: withMachineLabels(world, name, profile),
    incarnation,
    pool,
    unavailable,
    isIdle,
    ...((isOnTrial(world, name) || isVacating(world, name)) && { isOnTrial: true }),
    ...(lacksRole(world, name) && { lacksRole: true }),
    ...(whyDiskIsFull(row) !== undefined && { hasFullDisk: true }),
    ...spotVendorField(world, name),
  };
}

/** Whether the node is a candidate that is on duty and matches. A plan asks this for each instance, so it reads less than `findCandidate`. */
export function mayKeepWork(world: World, name: string, wanted: Constraints): boolean {
  const row = world.get(agents, name)?.row;
  if (row === undefined || !isWorker(row) || row.duty !== "on-duty") return false;
  return matchesProfile(world, name, row.profile, wanted);
}

export function matchesProfile(world: World, name: string, own: AgentRow["profile"], wanted: Constraints): boolean {
  // A plan asks this for each instance, and the machine's labels cost another row.
  const asksForLabels = Object.keys(wanted.labels).length + Object.keys(wanted.notLabels).length > 0;
  const profile = asksForLabels ? withMachineLabels(world, name, own) : own;
  return mismatch({ name, profile, pool: poolOf(world, own), isIdle: hasIdleClass(world, own) }, wanted) === null;
}

const isWorker = (row: AgentRow): boolean => agentLifecycle(row) === "active" && !row.observeOnly;

const hasIdleClass = (world: World, profile: AgentRow["profile"]): boolean =>
  world.get(nodeClasses, profile.class)?.row.runsWorkloads === false;

export function mismatch(
  { name, pool, profile, isIdle }: Pick<Candidate, "name" | "pool" | "profile" | "isIdle">,
  wanted: Constraints,
): "pool" | "class" | "node" | "labels" | null {
  if (pool !== wanted.pool) return "pool";
  if (isIdle === true || (wanted.classes.length > 0 && !wanted.classes.includes(profile.class))) return "class";
  if (wanted.nodes.length > 0 && !wanted.nodes.includes(name)) return "node";
  const isBarred = Object.keys(wanted.notLabels).some((key) => profile.labels[key] === wanted.notLabels[key]);
  return isBarred || !hasLabels(profile.labels, wanted.labels) ? "labels" : null;
}

/** Why the node is not asked, or null. */
export const ineligibility = (node: Candidate, wanted: Constraints): string | null => mismatch(node, wanted) ?? node.unavailable;

/** The same for an instance or a volume that is not on the node yet. `storages`: those of the volumes that the node would get. */
export const ineligibilityForNew = (node: Candidate, wanted: Constraints | undefined, storages: Storages = []): string | null =>
  (wanted ? ineligibility(node, wanted) : node.unavailable) ?? whyNoNewWork(node) ?? barOfSpot(node.spotVendor, wanted, storages);

/** Why a node that is on duty keeps what it has and gets nothing more, or null. */
export function whyNoNewWork({ lacksRole: isWithoutRole, hasFullDisk }: Candidate): "role" | "disk-full" | null {
  if (isWithoutRole === true) return "role";
  return hasFullDisk === true ? "disk-full" : null;
}

/** `lost`: nothing is heard of the placement, and it may still run. `gone`: an operator has given up its host, which holds no lease. */
export function placementPresence(world: World, { node, incarnation }: PlacementRow): "present" | "lost" | "gone" {
  const row = world.get(agents, node)?.row;
  if (row === undefined) return "gone";
  if (row.incarnation !== incarnation) return row.handover === null ? "gone" : "lost";
  if (row.left) return isGone(row) ? "gone" : "lost";
  return row.revoked || row.contact === "lost" || isProven(world, node, incarnation) ? "lost" : "present";
}
