/**
 * Decides whether a restore touches a thing that belongs to a node, such as its entrance. Such a thing describes one host, and a restore
 * neither removes nor replaces hosts. So the thing is restored only if the node is the same host in the backup and after the restore.
 */
import { isRecord } from "../../kernel/json.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import { diskPolicies, installProfiles, networks, nodeClasses } from "../../metal/objects/state.ts";
import { pools } from "../../workloads/pool/state.ts";
import { isBoundAgent } from "../agent/restore.ts";
import { agentLifecycle, agents, isMemberName, type AgentRow } from "../agent/state.ts";
import type { WantedThing } from "./thing-files.ts";

/** What a backup has of a node's agent. `isChosen` is false if `--only` leaves the agent out. */
export interface BackedUpAgent {
  readonly wanted: unknown;
  readonly isChosen: boolean;
}

/** Why a thing of the node stays as it is, or null if it is restored. `wanted` is undefined if the backup lacks the thing. */
export function explainKeptNode(world: World, node: string, backedUp: BackedUpAgent | undefined, wanted: unknown): string | null {
  // A thing that was declared before its node had joined describes no particular host.
  if (backedUp === undefined && wanted !== undefined) return null;
  const agent = world.get(agents, node)?.row;
  const departed = `${node} is no node any more: aether node list`;
  if (agent === undefined) {
    // A name that neither side knows as a node may be a machine's.
    if (backedUp === undefined) return null;
    const comesBack = backedUp.isChosen && !isBoundAgent(node, backedUp.wanted);
    return comesBack ? null : departed;
  }
  if (agentLifecycle(agent) !== "active" || agent.duty === "shutting-down") return departed;
  return isSameHost(agent, backedUp) ? null : `the host of ${node} has joined since the backup: aether node show ${node}`;
}

const isSameHost = ({ key }: AgentRow, backedUp: BackedUpAgent | undefined): boolean =>
  isRecord(backedUp?.wanted) && backedUp.wanted["key"] === key;

/** What a node that is newer than the backup relies on, as NOUN/ID: its pool, its class, and what the class names. A restore removes none. */
export function listNeedsOfNewerNode(world: World, agent: AgentRow, backedUp: BackedUpAgent | undefined): readonly string[] {
  if (isSameHost(agent, backedUp)) return [];
  const nodeClass = world.get(nodeClasses, agent.profile.class)?.row;
  const installation = world.get(installProfiles, nodeClass?.profile ?? "")?.row;
  const needs = [
    // The default pool exists without a row.
    [pools, agent.profile.pool === defaultProfile.pool ? undefined : agent.profile.pool],
    [nodeClasses, agent.profile.class],
    [installProfiles, nodeClass?.profile],
    [diskPolicies, installation?.diskPolicy],
    [networks, installation?.network],
  ] as const;
  return needs.flatMap(([{ name }, id]) => (id === undefined ? [] : `${name}/${id}`));
}

/**
 * The things of a backup that a new cluster takes over. Members and the provider's agents have ended with the old cluster, and the new
 * cluster gives their names to other hosts.
 */
export function chooseForNewCluster(registry: Registry, things: readonly WantedThing[]): readonly WantedThing[] {
  const endedAgents = things.filter(({ noun, id, wanted }) => noun === agents.name && isBoundAgent(id, wanted));
  const endedNodes = new Set(endedAgents.map(({ id }) => id));
  return things.filter(({ noun, id, wanted }) => {
    const codec = registry.noun(noun)?.backup;
    if (codec?.boundToCluster === true) return false;
    const node = noun === agents.name ? id : codec?.nodeOf?.(id, wanted);
    return node === undefined || !(isMemberName(node) || endedNodes.has(node));
  });
}
