/**
 * The data that nodes have set aside. A row keeps the entry of a node that has left for as long as the cluster keeps that node's row:
 * the host may join again, and sets its old data aside only if it finds the volume in its view.
 */
import { agents } from "../../cluster/agent/state.ts";
import type { World } from "../../kernel/world.ts";
import type { VolumeRow } from "./row.ts";

/** Those on the cluster's present nodes. Nothing can bring back or delete the others. */
export function listLeftovers(world: World, { leftovers }: VolumeRow): VolumeRow["leftovers"] {
  // A scope does not see the nodes.
  const wholeWorld = world.confinement?.whole ?? world;
  return leftovers.filter(({ node }) => wholeWorld.get(agents, node)?.row.left === false);
}
