/** Which node may route by the oldest view. Agents free ports by it (docs/internals/routing.md, "Held ports"). */
import type { Horizon } from "../agent-protocol/frames.ts";
import type { World } from "../kernel/world.ts";
import { agents } from "./state.ts";

/** Of the nodes that may still route, the one that was lost first. `index`: of the entry that says so. */
export function firstLost(world: World): Horizon["lost"] {
  const [first] = world.by(agents, "has", "stale-routes").toSorted((a, b) => a.row.contactIndex - b.row.contactIndex);
  return first && { node: first.id, index: first.row.contactIndex };
}

/** Whether every node that can have an instance in a route holds its ports back. Until then a proxy ends with its lease. */
export const arePortsHeld = (world: World): boolean => world.countBy(agents, "has", "no-port-holds") === 0;
