/** Which agents an upgrade takes, and which it leaves. Pure. */
import { compareVersions, isSameRelease } from "@aether/core/internal/cluster/upgrade/versions";
import type { NodeAnswer } from "../../base/context/api.ts";
import { takesUpgradeOrders } from "../old-data/old-cluster.ts";

export type AgentNode = Pick<NodeAnswer, "name"> & {
  readonly agent?: Pick<
    NonNullable<NodeAnswer["agent"]>,
    "version" | "level" | "release" | "contact" | "duty" | "address" | "managed" | "observeOnly"
  >;
};

export interface AgentGoal {
  readonly release: string;
  readonly back: boolean;
  /** The platforms for which the command has a bundle. */
  readonly platforms: readonly string[];
}

/** An agent that keeps its version. */
export interface LeftAgent {
  readonly node: string;
  readonly version: string;
  readonly why: string;
  /** What to type. */
  readonly next: string;
}

export interface AgentPlan<N> {
  /** These agents upgrade themselves when an operation of the cluster orders it. */
  readonly ordered: readonly N[];
  readonly left: readonly LeftAgent[];
}

const leave = ({ name, agent }: AgentNode, why: string, next: string): LeftAgent => ({
  node: name,
  version: agent?.version ?? "",
  why,
  next,
});

const reinstallHint =
  "install the release on its host, then: sudo aether agent join; on this computer: aether cluster stop, then aether cluster start";

export function planAgents<N extends AgentNode>(nodes: readonly N[], { release, back, platforms }: AgentGoal): AgentPlan<N> {
  const plan = { ordered: [] as N[], left: [] as LeftAgent[] };
  for (const node of nodes) {
    const { version = null, level = null, release: own, contact, duty } = node.agent ?? {};
    if (version === null || level === null || duty === "shutting-down") continue;
    const order = compareVersions(version, release);
    // With --back no agent gets a newer version. Without it, an agent that is newer than the release stays: it came with its machine's system
    // or package.
    if (isSameRelease(own?.id ?? version, release) || (back ? order < 0 : order > 0)) continue;
    if (node.agent?.observeOnly)
      plan.left.push(leave(node, "it only observes", "install the release on its host, then: aether agent join"));
    else if (contact !== "reachable") plan.left.push(leave(node, `it is ${contact}`, "run this again when it is back"));
    else if (!takesUpgradeOrders(level)) plan.left.push(leave(node, "it takes no order to upgrade", reinstallHint));
    // An agent that goes back has kept the old release, so it needs no bundle.
    else if (back || own === undefined || platforms.includes(own.platform)) plan.ordered.push(node);
    else {
      const next = `make one with aether cloud bundle FILE --arch ${own.platform.replace("linux-", "")}, then: aether cluster upgrade --to FILE`;
      plan.left.push(leave(node, `there is no bundle for ${own.platform}`, next));
    }
  }
  return plan;
}
