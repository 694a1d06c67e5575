/**
 * What the rows of nodes should be. A node has a row while the network is on and its agent is active, runs workloads and has the feature
 * level. The row then follows, in this order: whether the node needs a detour, its groups, which depend on that, and its empty blocks.
 */
import { agentLifecycle, agents, type AgentRow } from "../../cluster/agent/state.ts";
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import type { DecideContext } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { networkAddresses } from "../address/state.ts";
import { blockSource } from "./blocks.ts";
import * as events from "./events.ts";
import { regroupNode } from "./groups.ts";
import { networkNodes, routerOf, type NetworkNodeRow } from "./state.ts";

/** What one entry does for some nodes or placements. */
export interface Plan {
  readonly events: readonly DomainEvent[];
  /** The ids that have events, or for which the entry had no room. */
  readonly changing: readonly string[];
  /** The ids for which the range has no room. */
  readonly unserved: readonly string[];
}

export type PlanContext = Pick<DecideContext, "at" | "bits">;

/** Of JSON. An entry holds 1 MiB, and the groups of the nodes come on top of those of their addresses. */
export const planBytesMax = 256 * 1024;

const detourMs = 86_400_000;

export function planNodes(world: World, names: readonly string[], { at, bits }: PlanContext): Plan {
  const settings = networkSettingsOf(world);
  const generation = currentGeneration(world);
  const takeBlock = settings && blockSource(world, settings.range, bits);
  const plan = { events: new Array<DomainEvent>(), changing: new Array<string>(), unserved: new Array<string>() };
  let bytes = 0;

  function planNode(name: string): readonly DomainEvent[] {
    const agent = world.get(agents, name)?.row;
    const row = world.get(networkNodes, name)?.row;
    const belongs = takeBlock !== undefined && agent !== undefined && agentLifecycle(agent) === "active" && !agent.observeOnly;
    if (row !== undefined)
      return belongs && agent.incarnation === row.incarnation
        ? followNode(world, name, row, at)
        : [events.NetworkNodeRemoved.of(name, {})];
    if (!belongs || generation?.settled !== true || !mayJoin(world, name, agent)) return [];
    const block = takeBlock();
    if (block === undefined) {
      plan.unserved.push(name);
      return [];
    }
    const { incarnation } = agent;
    return [
      events.NetworkNodeAdded.of(name, { incarnation, block, generation: generation.generation }),
      ...regroupNode(world, name, { incarnation, blocks: [], groups: [], report: null }, []),
    ];
  }

  for (const name of new Set(names)) {
    const isFull = bytes > planBytesMax;
    const own = isFull ? [] : planNode(name);
    if (isFull || own.length > 0) plan.changing.push(name);
    if (own.length > 0) bytes += JSON.stringify(own).length;
    plan.events.push(...own);
  }
  return plan;
}

/** The addresses of an earlier host of this name are released first. Else peers would send their traffic to the new host's key. */
const mayJoin = (world: World, name: string, { report }: AgentRow): boolean =>
  report !== null && world.countBy(networkAddresses, "node", name) === 0;

function followNode(world: World, name: string, row: NetworkNodeRow, at: number): readonly DomainEvent[] {
  const addresses = world.by(networkAddresses, "node", name).map((address) => address.row);
  const emptyBlocks = row.blocks.slice(1).filter(({ block }) => world.countBy(networkAddresses, "block", block) === 0);
  const returns = emptyBlocks.map(({ block }) => events.NetworkBlockReturned.of(name, { block }));
  const { relayedUntil, ...direct } = row;
  if (relayedUntil !== undefined && at < relayedUntil) return [...regroupNode(world, name, row, addresses), ...returns];
  if (needsDetour(world, row)) {
    const until = at + detourMs;
    const regrouped = regroupNode(world, name, { ...row, relayedUntil: until }, addresses);
    return [events.NetworkDetourOpened.of(name, { until }), ...regrouped, ...returns];
  }
  const closed = relayedUntil === undefined ? [] : [events.NetworkDetourClosed.of(name, {})];
  return [...closed, ...regroupNode(world, name, direct, addresses), ...returns];
}

/** No relay node helps on the way to a peer that is down. */
function needsDetour(world: World, row: NetworkNodeRow): boolean {
  const router = routerOf(row);
  if (router === undefined) return false;
  return router.usesRelay === true || router.brokenPaths.some(({ peer }) => world.get(agents, peer)?.row.contact === "reachable");
}
