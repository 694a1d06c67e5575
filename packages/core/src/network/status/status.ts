/** The private network as the rows have it. The handler adds the peers, which only agents know. */
import { firstLost } from "../../cluster/agent/port-reuse-horizon.ts";
import { agents } from "../../cluster/agent/state.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { networkDefaults, networkSectionIn } from "../../config/network-settings.ts";
import type { Identity } from "../../kernel/event.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { placements } from "../../workloads/placement/state.ts";
import { serviceIdOf } from "../../workloads/workload/state.ts";
import { networkAddresses } from "../address/state.ts";
import { blockCount, blockPrefix } from "../addressing/blocks.ts";
import { findEnforcementObstacles } from "../mode/guard.ts";
import { isRotating, networkNodes, routerOf, type NetworkNodeRow } from "../node/state.ts";
import type { BrokenPath } from "../protocol/report.ts";
import { listRefusals } from "./refusals.ts";
import type { NetworkNodeShown, NetworkStatus } from "./shapes.ts";

/** With `node`, `nodes` has only that one. */
export function networkStatus(world: World, reader: Pick<Identity, "name">, node?: string): NetworkStatus {
  const section = networkSectionIn(theCluster(world)?.row.configuration);
  const { mode = "off", range, port } = { ...networkDefaults, ...section };
  const used = world.countBy(networkAddresses, "state", "used");
  const held = world.count(networkAddresses) - used;
  const heldFor = held === 0 ? null : (firstLost(world)?.node ?? null);
  const rows = node === undefined ? [...world.all(networkNodes)] : [world.get(networkNodes, node) ?? []].flat();
  return {
    mode,
    range,
    port,
    addresses: { used, held, freeBlocks: blockCount(range) - countTakenBlocks(world), heldFor },
    nodes: rows.map((row) => showNode(world, row)).toSorted((a, b) => a.name.localeCompare(b.name, "en", { numeric: true })),
    refusals: listRefusals(world, reader),
    obstacles: mode === "counting" ? findEnforcementObstacles(world) : [],
    olderWorkloads: mode === "counting" ? listOlderWorkloads(world) : [],
  };
}

export const countTakenBlocks = (world: World): number =>
  [...world.all(networkNodes)].reduce((sum, { row }) => sum + row.blocks.length, 0);

export const isLost = (world: World, node: string): boolean => world.get(agents, node)?.row.contact === "lost";

/** A path to a node that is down or gone says nothing about the network. */
export const brokenPathsOf = (world: World, row: NetworkNodeRow | undefined): readonly BrokenPath[] =>
  (routerOf(row)?.brokenPaths ?? []).filter(({ peer }) => world.get(networkNodes, peer) !== undefined && !isLost(world, peer));

export interface CommonEnd {
  readonly node: string;
  readonly peers: readonly string[];
  /** Otherwise small packets get through all of its tunnels. */
  readonly isSilent: boolean;
}

/** The node that is one end of every broken tunnel, if there are several, with their other ends. */
export function findCommonEnd(world: World): CommonEnd | undefined {
  const paths = world
    .by(networkNodes, "has", "fault")
    .filter(({ id }) => !isLost(world, id))
    .flatMap(({ id, row }) => brokenPathsOf(world, row).map(({ peer, cause }) => ({ ends: [id, peer], cause })));
  const tunnels = paths.map(({ ends }) => ends);
  const node = tunnels[0]?.find((end) => tunnels.every((ends) => ends.includes(end)));
  const peers = [...new Set(tunnels.flat())].filter((end) => end !== node).toSorted();
  const isSilent = paths.some(({ cause }) => cause === "silent");
  return node === undefined || peers.length < 2 ? undefined : { node, peers, isSilent };
}

function showNode(world: World, { id, row }: Stored<NetworkNodeRow>): NetworkNodeShown {
  const report = row.report?.state;
  const router = routerOf(row);
  return {
    name: id,
    state: report?.state ?? "pending",
    why: report?.state === "unavailable" ? report.why : (router?.fault ?? null),
    isLost: isLost(world, id),
    engine: router?.engine ?? null,
    blocks: row.blocks.map(({ block }) => `${block}/${blockPrefix}`),
    endpoints: router?.endpoints ?? [],
    isBehindNat: router?.isBehindNat ?? false,
    isRelay: row.relaySlot !== undefined,
    isRotating: isRotating(row),
    brokenPaths: brokenPathsOf(world, row),
    peers: null,
  };
}

/** No row says when the network was turned on. The last change of the cluster file is at or after that, so none is missed. */
function listOlderWorkloads(world: World): readonly string[] {
  const configured = theCluster(world)?.row.configurationIndex ?? 0;
  const older = world
    .by(networkAddresses, "state", "used")
    .flatMap(({ row }) => world.get(placements, row.placement)?.row ?? [])
    .filter(({ placed }) => placed.index < configured);
  return [...new Set(older.map(({ workload }) => fullNameOf(world, serviceIdOf(world, workload))))].toSorted();
}
