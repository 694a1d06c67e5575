/** Under which name a machine is switched (docs/internals/fencing.md). */
import { agents } from "../../cluster/agent/state.ts";
import { isNode } from "../../fencing/levels/state.ts";
import type { Stored, World } from "../../kernel/world.ts";
import type { MachineRow } from "../machine/state.ts";

/**
 * The name of the machine's node while it has one, so that the node's guards apply; else the machine's own name. Null if another host's
 * node has that name.
 */
export function findPowerTarget(world: World, { id, row }: Stored<MachineRow>): string | null {
  const node = row.assignment?.node;
  const agent = node === undefined ? undefined : world.get(agents, node)?.row;
  if (node !== undefined && row.agentKey !== null && agent?.key === row.agentKey) return node;
  return isNode(world, id) && world.get(agents, id)?.row.left !== true ? null : id;
}
