/** The only node that can take an instance, if there is one, and why that node cannot take it now. */
import type { World } from "../../kernel/world.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { unbound, type Volume } from "../../storage/volume/state.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { findCandidate, ineligibility } from "../../workloads/placement/eligibility.ts";
import { findHomeNode, findTrialNode } from "./home.ts";
import type { Instance, Workload } from "../../workloads/placement/instances.ts";
import type { Successor } from "../../workloads/successor/state.ts";
import { locateGroup } from "../../storage/claim/application-volumes.ts";
import type { Group } from "../../storage/claim/volume-group.ts";
import { findOwnerNode, findOwnerObstacle, findSideNode } from "./shared-network.ts";
import { findDataFolder, hasHomeNode } from "../../workloads/spec/node-folders.ts";
import { findRootDiskNode, listFileHolders } from "../../workloads/placement/own-files.ts";
import { describeUnfitNode, type Obstacle } from "./obstacle.ts";

interface Tie {
  /** Undefined: any node may take the instance. */
  readonly node: string | undefined;
  /** Set if the instance is the first of its group, and so chooses the node for all. */
  readonly group: Group | undefined;
}

interface TiedNode extends Tie {
  /** The placements that have the instance's own files, once all of them have ended. */
  readonly fileHolders: readonly Placement[];
  /** Why the instance cannot have its owner's network or its root disk on that node. */
  readonly obstacle: Obstacle | null;
}

/**
 * A root disk that is no volume ties its machine to a node, if nothing else does. A container's files only make their node the first
 * choice. `data` are the volumes that tie the instance.
 */
export function findTiedNode(
  world: World,
  workload: Workload,
  spec: WorkloadSpec,
  instance: Instance,
  data: readonly Volume[],
  successor: Successor | undefined,
): TiedNode {
  const fileHolders = listFileHolders(world, workload, instance);
  const rootDiskNode = findRootDiskNode(spec, fileHolders);
  const { node = rootDiskNode, group } = locateInstance(world, spec, instance, data, successor);
  const ofRootDisk =
    rootDiskNode === undefined ? null : rootDiskObstacle(world, `${workload.id}.${instance.slot}`, rootDiskNode, node, spec);
  const haveAllEnded = fileHolders.every(({ row }) => row.ended !== null);
  return {
    node,
    group,
    fileHolders: haveAllEnded ? fileHolders : [],
    obstacle: findOwnerObstacle(world, spec, node) ?? ofRootDisk,
  };
}

/**
 * The first of these that exists is the node:
 * 1. the node of the instance's own volumes,
 * 2. the node of the volumes that its group shares,
 * 3. the node of the containers with which it shares a network,
 * 4. its home, or the node whose trial waits for it.
 *
 * Data comes first, because a placement cannot move it: elsewhere the instance would start without it. A shared network exists on one node
 * only, so it comes before the node on which the instance last ran. A daemon's slot names its node, so a daemon that shares no network has
 * no other.
 */
function locateInstance(
  world: World,
  spec: WorkloadSpec,
  { slot, placements }: Instance,
  data: readonly Volume[],
  successor: Successor | undefined,
): Tie {
  const dataNode = data.find(({ row }) => !isShared(row.driver) && row.node !== unbound)?.row.node;
  const ownNode =
    spec.type === "daemon" ? slot : (findHomeNode(world, spec, placements) ?? findTrialNode(world, spec, placements));
  const successorNode = ownNode === undefined ? successor?.row.node : undefined;
  const { node: groupNode, group } = dataNode === undefined ? locateGroup(world, spec, successorNode) : {};
  // An owner stays with its side containers, unless it was asked to move. Then it chooses a node for them all.
  const staysWithSides = group !== undefined && placements[0]?.row.moving !== true;
  const networkNode = findOwnerNode(world, spec) ?? (staysWithSides ? findSideNode(world, group) : undefined);
  if (networkNode !== undefined) return { node: dataNode ?? groupNode ?? networkNode, group: undefined };
  if (spec.type === "daemon") return { node: slot, group };
  return { node: dataNode ?? groupNode ?? ownNode, group };
}

function rootDiskObstacle(
  world: World,
  instance: string,
  node: string,
  tiedNode: string | undefined,
  { constraints }: WorkloadSpec,
): Obstacle | null {
  const candidate = findCandidate(world, node);
  const why = candidate === undefined ? "contact" : ineligibility(candidate, constraints);
  if (why === null && node === tiedNode) return null;
  const detail = `the root disk of ${instance} is on ${node}, which ${describeUnfitNode(why)}`;
  return { reason: "volume", detail: `${detail}; to start from the image elsewhere, write root_disk = "temporary"` };
}

/** Why an instance that has a home cannot run on the node to which it is tied, or null. */
export function findHomeObstacle(world: World, instance: string, node: string | undefined, spec: WorkloadSpec): Obstacle | null {
  if (!hasHomeNode(spec) || node === undefined) return null;
  const candidate = findCandidate(world, node);
  const why = candidate === undefined ? "contact" : ineligibility(candidate, spec.constraints);
  return why === null ? null : awayFromHome(instance, spec, node, why);
}

export function awayFromHome(instance: string, spec: WorkloadSpec, node: string, why: string): Obstacle {
  const texts: Readonly<Record<string, string>> = {
    contact: `cannot be reached. To give that node up: aether node shutdown ${node} --force --reason TEXT`,
    duty: `is not on duty. To go on: aether node undrain ${node}`,
  };
  const text = texts[why] ?? "does not match. To move it, name other nodes in [constraints]";
  const folder = spec.template.stay === true ? undefined : findDataFolder(spec);
  const cause =
    folder === undefined ? "" : `. It writes to ${folder} there; if all nodes share that folder, write shared_mounts = true`;
  return { reason: "stay", detail: `${instance} stays on ${node}, which ${text}${cause}` };
}
