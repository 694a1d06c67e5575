/** What a cluster below a feature level, an older agent or the built-in proxy cannot do is refused by name. */
import { agents } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { levelFor, levelSupports, type AgentFeature, type Feature } from "../../kernel/features.ts";
import type { World } from "../../kernel/world.ts";

/** Keys of the routings' index `needs`. */
export const routingNeeds = {
  options: "level6",
  controls: "level7",
  preflights: "preflights",
  pages: "pages",
  haproxy: "haproxy",
  cloud: "cloud",
} as const;

/** `what`: the keys or flags that need it. */
export function clusterRefusal(world: World, what: string, feature: Feature): Rejection | undefined {
  if (supports(world, feature)) return undefined;
  const message = `this cluster is below feature level ${levelFor(feature)}, so it cannot have ${what}`;
  return reject("feature_level", message, "see: aether cluster upgrade --help");
}

export function agentRefusal(world: World, node: string, what: string, feature: AgentFeature): Rejection | undefined {
  const state = world.get(agents, node)?.row.report?.state;
  return state !== undefined && !levelSupports(state.level, feature)
    ? reject(
        "feature_level",
        `the agent of ${node} has version ${state.version}, whose entrance cannot serve ${what}`,
        "upgrade that agent first, or let another node be the entrance",
      )
    : undefined;
}
