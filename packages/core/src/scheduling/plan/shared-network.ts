/** Keeps the services that share a network on one node. The owner chooses it for the whole group, and its side containers follow. */
import type { World } from "../../kernel/world.ts";
import type { Group } from "../../storage/claim/volume-group.ts";
import type { Reason } from "../../workloads/auction/reasons.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { mayKeepWork, placementPresence } from "../../workloads/placement/eligibility.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";

/** Undefined unless the spec is a side container's, and its owner has a node. An owner is replaced in place, so its workload has its id. */
export function findOwnerNode(world: World, { template }: WorkloadSpec): string | undefined {
  const owner = template.container?.networkOf;
  return owner === undefined ? undefined : listNodesOf(world, owner)[0];
}

/** Why a side container cannot be placed, or null. `node` is the one to which it is pinned. */
export function findOwnerObstacle(world: World, spec: WorkloadSpec, node: string | undefined): Reason | null {
  const owner = spec.template.container?.networkOf;
  if (owner === undefined) return null;
  const ownerNode = findOwnerNode(world, spec);
  const needed = `it needs the network of ${fullNameOf(world, owner)}`;
  if (ownerNode === undefined) return { reason: "network-of", detail: `${needed}, which runs nowhere` };
  if (ownerNode === node) return null;
  return {
    reason: "network-of",
    detail: `${needed} on ${ownerNode}, but its data is on ${node}; see: aether volume migrate --help`,
  };
}

/**
 * An owner that is replaced stays with its side containers, if their node can keep the group. An auction for the whole group would
 * count their room twice.
 */
export function findSideNode(world: World, { members }: Group): string | undefined {
  return members
    .filter(({ spec }) => spec.template.container?.networkOf !== undefined)
    .flatMap(({ id }) => listNodesOf(world, id))
    .find((node) => members.every(({ spec }) => mayKeepWork(world, node, spec.constraints)));
}

const listNodesOf = (world: World, workload: string): readonly string[] =>
  world
    .by(placements, "workload", workload)
    .filter(({ row }) => isActive(row) && placementPresence(world, row) === "present")
    .map(({ row }) => row.node);
