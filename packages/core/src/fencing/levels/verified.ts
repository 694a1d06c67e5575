/** What readers are told of fence devices that may be another host's (docs/internals/fencing.md). */
import { agentLifecycle, agents, isObserveOnly } from "../../cluster/agent/state.ts";
import { effectiveFenceLevels, isVerified } from "../../cluster/fence-levels/effective-levels.ts";
import type { World } from "../../kernel/world.ts";

export const verifyCommand = (node: string): string => `aether node power ${node} reset`;

/** The positions of the node's levels whose devices are not verified. A node that runs no work has none. */
export function unverifiedPositions(world: World, node: string): readonly number[] {
  const agent = world.get(agents, node)?.row;
  if (agent === undefined) return [];
  if (agentLifecycle(agent) !== "active" || isObserveOnly(world, node)) return [];
  return effectiveFenceLevels(world, node).flatMap((level, position) =>
    level.type === "lease" || isVerified(world, node, level) ? [] : [position],
  );
}
