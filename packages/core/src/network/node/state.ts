/** A node in the private network: its blocks, its groups, and what its router has reported. The id is the node's name. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table, World } from "../../kernel/world.ts";
import { watchedGroups, type Group } from "../policy/groups.ts";
import type { NetworkReport, RouterReport } from "../protocol/report.ts";
import type { NetworkNodeEvent } from "./events.ts";

export interface NetworkNodeRow {
  /** Of its agent's row. */
  readonly incarnation: number;
  /** The first has the node's reserved addresses. Only a block of the current generation gives addresses. */
  readonly blocks: readonly { readonly block: string; readonly generation: number }[];
  /** Sorted. */
  readonly groups: readonly Group[];
  readonly relaySlot?: 0 | 1;
  /** It has needed a detour. At this time the leader checks whether it still does. */
  readonly relayedUntil?: number;
  /** Index of the entry that last ordered new keys. */
  readonly rotation?: number;
  readonly report: { readonly stamp: Stamp; readonly state: NetworkReport } | null;
}

/** Undefined unless the node has last reported a router. */
export const routerOf = (row: NetworkNodeRow | undefined): RouterReport | undefined =>
  row?.report?.state.state === "ready" ? row.report.state : undefined;

export const isRotating = (row: NetworkNodeRow): boolean => (row.rotation ?? 0) > (routerOf(row)?.rotated ?? Infinity);

export const publicKeysOf = (router: RouterReport | undefined): readonly string[] =>
  [router?.keys, router?.nextKeys].flatMap((keys) => (keys === undefined ? [] : [keys.direct, keys.relayed]));

/** The keys of the index `has`. */
function traitsOf(row: NetworkNodeRow): readonly string[] {
  const router = routerOf(row);
  const traits = {
    router: router !== undefined,
    unavailable: row.report?.state.state === "unavailable",
    fault: router?.fault !== undefined,
    "broken-path": router !== undefined && router.brokenPaths.length > 0,
    relay: row.relaySlot !== undefined,
    rotating: isRotating(row),
  };
  return Object.entries(traits).flatMap(([trait, isTrue]) => (isTrue ? [trait] : []));
}

/** `block` also has the blocks that the node reports: after a recovery it may use one that the log has lost. */
export const networkNodes: Table<NetworkNodeRow, "block" | "group" | "watches" | "key" | "has"> = {
  name: "network-node",
  indexes: {
    block: (row) => [...new Set([...row.blocks.map(({ block }) => block), ...(routerOf(row)?.blocks ?? [])])],
    group: (row) => row.groups,
    watches: (row) => watchedGroups(row.groups),
    key: (row) => [...new Set(publicKeysOf(routerOf(row)))],
    has: (row) => [...traitsOf(row), ...(reportsFault(row) ? ["fault"] : [])],
  },
  due: (row) => row.relayedUntil ?? null,
};

function reportsFault(row: NetworkNodeRow): boolean {
  const router = routerOf(row);
  if (router === undefined) return row.report?.state.state === "unavailable";
  return router.fault !== undefined || router.brokenPaths.length > 0;
}

/** For the view of a noun with the index `group`: a thing goes to the nodes that watch one of its groups. */
export const toWatchers = { index: "group", watchedBy: { noun: networkNodes.name, index: "watches" } } as const;

/** The nodes with a router that have a tunnel to this one, sorted. */
export function listPeers(world: World, node: string): readonly string[] {
  const watchers = (world.get(networkNodes, node)?.row.groups ?? []).flatMap((group) => world.by(networkNodes, "watches", group));
  return [...new Set(watchers.flatMap(({ id, row }) => (id === node || routerOf(row) === undefined ? [] : id)))].toSorted();
}

export function evolveNetworkNode(
  row: NetworkNodeRow | undefined,
  event: NetworkNodeEvent,
  { index }: EventContext,
): NetworkNodeRow | undefined {
  if (event.type === "NetworkNodeAdded") {
    const { incarnation, block, generation } = event;
    return { incarnation, blocks: [{ block, generation }], groups: [], report: null };
  }
  if (row === undefined) throw new Error(`${event.type} of node ${event.id}, which is not in the private network`);
  switch (event.type) {
    case "NetworkNodeGrouped": {
      const removed = new Set(event.removed);
      return { ...row, groups: [...row.groups.filter((group) => !removed.has(group)), ...event.added].toSorted() };
    }
    case "NetworkNodeReported":
      return { ...row, report: { stamp: event.stamp, state: event.state } };
    case "NetworkBlockGiven":
      return { ...row, blocks: [...row.blocks, { block: event.block, generation: event.generation }] };
    case "NetworkBlockReturned":
      return { ...row, blocks: row.blocks.filter(({ block }) => block !== event.block) };
    case "NetworkRelayChosen": {
      const { relaySlot: _relaySlot, ...rest } = row;
      return event.slot === null ? rest : { ...rest, relaySlot: event.slot };
    }
    case "NetworkDetourOpened":
      return { ...row, relayedUntil: event.until };
    case "NetworkDetourClosed": {
      const { relayedUntil: _relayedUntil, ...rest } = row;
      return rest;
    }
    case "NetworkKeysOrdered":
      return { ...row, rotation: index };
    case "NetworkNodeRemoved":
      return undefined;
    default:
      throw foreignEvent(networkNodes.name, event);
  }
}
