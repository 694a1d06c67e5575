/** The rows of the world that a daemon itself looks at. */
import { theCluster, type ClusterRow } from "@aether/core/internal/cluster/cluster/state";
import type { World } from "@aether/core/internal/kernel/world";
import { allMembers, hasJoined, holderOfNumber, members, type NodeRow } from "@aether/core/internal/cluster/member/state";
import type { PeerStatus } from "./peer-status.ts";

/** Undefined until the cluster has been initialised. */
export const clusterRow = (world: World): ClusterRow | undefined => theCluster(world)?.row;

/** Every node of the cluster as peer statuses show it, by member number. */
export const nodeRows = (world: World): PeerStatus["nodes"] => allMembers(world).map(shown);

export function nodeRow(world: World, name: string): PeerStatus["nodes"][number] | undefined {
  const row = world.get(members, name)?.row;
  return row === undefined ? undefined : shown(row);
}

function shown(row: NodeRow): PeerStatus["nodes"][number] {
  const { name, member, address, duty, left } = row;
  return { name, member, address, duty, left, joined: hasJoined(row) };
}

/** What the rows say of a member number that somebody claims under a node's name. */
export function classifyPeer(world: World, id: number, name: string): "welcome" | "removed" | "impostor" {
  const row = holderOfNumber(world, id);
  if (row === undefined) return "welcome";
  if (row.name !== name) return "impostor";
  return row.member !== id || row.left ? "removed" : "welcome";
}
