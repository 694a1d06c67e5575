/** What a node's removal would put at risk. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { agents } from "../agent/state.ts";
import { isKnownEmpty, listLiveWriters, type Volume, volumes } from "../../storage/volume/state.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { hasDataFolder, workloads } from "../../workloads/workload/state.ts";
import { isLastCurrent } from "../../storage/drbd/state.ts";
import { listLastWriters } from "./unreported-volumes.ts";

/** The node's own volumes that may hold data when it goes. An empty one counts while its instance may yet stop in order, and save to it. */
export function listVolumesAtRisk(world: World, node: string): readonly Volume[] {
  const isReachable = world.get(agents, node)?.row.contact === "reachable";
  return world
    .by(volumes, "kept", node)
    .filter((volume) => !isKnownEmpty(world, volume.row) || (isReachable && listLiveWriters(world, volume).length > 0));
}

/** The volumes whose data may be only on this node: its own, and its replicas of volumes whose primary is silent, has left or is behind. */
export function volumesOn(world: World, node: string): readonly string[] {
  if (world.count(volumes) === 0) return [];
  const orphans = world.by(volumes, "copied", node).filter(({ row }) => {
    const primary = world.get(agents, row.node)?.row;
    return primary?.contact !== "reachable" || primary.left || isLastCurrent(row, node);
  });
  return [...listVolumesAtRisk(world, node).filter(({ row }) => row.lost === undefined), ...orphans].map(({ id }) => id);
}

/** The volumes that go on without this node, and whose last writes there may be only on its disk. */
export function failedOverVolumesOn(world: World, node: string): readonly string[] {
  if (world.count(volumes) === 0) return [];
  const left = world
    .by(volumes, "view", node)
    .filter((volume) => volume.row.wanted === "kept" && listLastWriters(world, volume).includes(node));
  return left.map(({ id }) => id);
}

/** The volumes of which something is lost if this node's disk is erased. */
export const volumesErasedWith = (world: World, node: string): readonly string[] => [
  ...new Set([...volumesOn(world, node), ...failedOverVolumesOn(world, node)]),
];

/** Whether it has an instance that must not start elsewhere while it may still run here. */
export const hasSingleton = (world: World, node: string): boolean => world.countBy(placements, "exclusive", node) > 0;

/** Why a node with these volumes is removed only by force, or null. */
export function volumeRefusal(node: string, [first, ...more]: readonly string[]): Rejection | null {
  if (first === undefined) return null;
  return reject(
    "conflict",
    `only ${node} has the data of ${first}${more.length > 0 ? ` and ${more.length} more` : ""}`,
    `move the data first: aether volume migrate ${first}; or give it up: aether node shutdown ${node} --force --reason TEXT`,
  );
}

/** A drain leaves a root disk that is no volume on its node, and an agent that leaves deletes it. */
export function rootDiskRefusal(world: World, node: string): Rejection | null {
  const holder = world
    .by(placements, "ownFiles", "root-disk")
    .find(({ row }) => row.node === node && world.get(workloads, row.workload)?.row.spec.rootDisk !== "temporary")?.row;
  if (holder === undefined) return null;
  return reject(
    "conflict",
    `node ${node} has the root disk of ${holder.workload}.${holder.slot}`,
    `undrain the node, and move the disk as a volume, with root_disk = "kept"; or give it up: aether node shutdown ${node} --force --reason TEXT`,
  );
}

export const singletonRefusal = (node: string): Rejection =>
  reject(
    "conflict",
    `${node} is lost, and may still run a singleton`,
    `wait for its fence, or if you know that host to be off: aether fence confirm ${node} --reason TEXT`,
  );

/** Why scaling down does not remove this node, or null. */
export function stayRefusal(world: World, node: string): Rejection | null {
  const hasFolderWriter = world
    .by(placements, "node", node)
    .some(({ row }) => isActive(row) && hasDataFolder(world, row.workload));
  if (!hasFolderWriter && world.countBy(placements, "staying", node) === 0) return null;
  return reject("conflict", `${node} runs a workload that stays there`, `to give that node up, first: aether node drain ${node}`);
}
