/** What a cluster below feature level 6, an older agent or the built-in proxy cannot do is refused by name. */
import { agents } from "../../cluster/agent/state.ts";
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";

/** Keys of the routings' index `needs`. */
export const routingNeeds = { level6: "level6", haproxy: "haproxy" } as const;

/** `what`: the keys or flags that need it. */
export const clusterRefusal = (world: World, what: string): Rejection | undefined =>
  featureLevelOf(world) < 6
    ? reject(
        "feature_level",
        `this cluster is below feature level 6, so it cannot have ${what}`,
        "see: aether cluster upgrade --help",
      )
    : undefined;

export function agentRefusal(world: World, node: string, what: string): Rejection | undefined {
  const state = world.get(agents, node)?.row.report?.state;
  return state !== undefined && state.level < 6
    ? reject(
        "feature_level",
        `the agent of ${node} has version ${state.version}, whose entrance cannot serve ${what}`,
        "upgrade that agent first, or let another node be the entrance",
      )
    : undefined;
}
