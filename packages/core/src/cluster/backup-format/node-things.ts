/**
 * Decides whether a restore touches a thing that belongs to a node, such as its entrance. Such a thing describes one host, and a restore
 * neither removes nor replaces hosts. So the thing is restored only if the node is the same host in the backup and after the restore.
 */
import * as Schema from "effect/Schema";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { isRecord } from "../../kernel/json.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import type { RestoreGoals } from "../../kernel/noun.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { diskPolicies, installProfiles, networks, nodeClasses } from "../../metal/objects/state.ts";
import { poolOf, pools } from "../../workloads/pool/state.ts";
import { Desired } from "../agent/events.ts";
import { isBoundAgent } from "../agent/restore.ts";
import { agentLifecycle, agents, isMemberName, type AgentRow } from "../agent/state.ts";
import type { WantedThing } from "./thing-files.ts";
import { restoreOnlyCommand } from "../../kernel/restore-command.ts";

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

export const isSameHost = ({ key }: AgentRow, backedUp: BackedUpAgent | undefined): boolean =>
  isRecord(backedUp?.wanted) && backedUp.wanted["key"] === key;

/** A backed-up node gets its pool, class and labels back, unless a noun objects. Then this gives the reason, and the agent's goal without them. */
export function findKeptProfile(
  registry: Registry,
  world: World,
  { id, row }: Stored<AgentRow>,
  goals: RestoreGoals,
): { readonly why: string; readonly goal: Desired } | null {
  const goal = goals.get(agents.name)?.get(id);
  if (!Schema.is(Desired)(goal) || isSameJson(goal.profile, row.profile)) return null;
  const [reason] = registry.nouns.flatMap(({ backup }) => backup?.explainKeptProfile?.(world, id, goal.profile, goals) ?? []);
  if (reason === undefined) return null;
  return {
    why: `it keeps its pool, class and labels, because ${reason}; to restore them all the same: ${restoreOnlyCommand(`agent/${id}`)}`,
    goal: { ...goal, profile: { ...row.profile, limits: goal.profile.limits } },
  };
}

/** What a node that keeps its profile relies on, as NOUN/ID: its pool, its class, and what the class names. A restore removes none. */
export function listNeedsOfNode(world: World, agent: AgentRow): readonly string[] {
  const pool = poolOf(world, agent.profile);
  const nodeClass = world.get(nodeClasses, agent.profile.class)?.row;
  const installation = world.get(installProfiles, nodeClass?.profile ?? "")?.row;
  const needs = [
    // The default pool exists without a row.
    [pools, pool === defaultProfile.pool ? undefined : pool],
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
