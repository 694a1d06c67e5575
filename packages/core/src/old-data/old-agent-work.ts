/** An agent below the floor keeps its work running, and takes part in nothing but its own upgrade. */
import { agents } from "../cluster/agent/state.ts";
import type { World } from "../kernel/world.ts";
import { floorLevel } from "./floor.ts";

/** Agents know the orders of operations, and so those of their upgrade, from 0.6.0 on. */
export const ordersLevel = 6;

/** Why the node's agent can be given no job, migration or order, or null. The text continues "its agent". */
export function whyAgentIsUnfit(world: World, node: string, neededLevel = floorLevel): string | null {
  const level = world.get(agents, node)?.row.report?.state.level;
  if (level === undefined) return "has never reported";
  return level < neededLevel ? "is too old, and must be upgraded first" : null;
}
