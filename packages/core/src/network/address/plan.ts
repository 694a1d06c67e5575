/**
 * What the addresses of placements should be. A placement gets one when its node has a router, and keeps it until it has ended or its node
 * has left the network. Meanwhile the address follows the files and a live migration.
 *
 * The entry also regroups the nodes, so that no view has an address without the peers that it needs. After a recovery nothing is given or
 * released until the generation is settled, because the rows may not say what runs.
 */
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { currentGeneration, isSettled } from "../../cluster/generation/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isOpen, migrations } from "../../migration/vm/state.ts";
import { placements, type Placement, type PlacementRow, instanceOf } from "../../workloads/placement/state.ts";
import { isFinal } from "../../workloads/placement/transitions.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { regroupNode } from "../node/groups.ts";
import { planBytesMax, type Plan, type PlanContext } from "../node/plan.ts";
import { networkNodes, routerOf } from "../node/state.ts";
import { AddressAllocator } from "./allocator.ts";
import * as events from "./events.ts";
import { groupsOf } from "./membership.ts";
import {
  addressOf,
  evolveNetworkAddress,
  membershipOf,
  networkAddresses,
  nodesOf,
  type NetworkAddress,
  type NetworkAddressRow,
} from "./state.ts";

export function planAddresses(world: World, ids: readonly string[], { bits }: PlanContext): Plan {
  const allocator = openAllocator(world, bits);
  const ofBlocks = new Array<DomainEvent>();
  const ofAddresses = new Array<events.NetworkAddressEvent>();
  const changing = new Array<string>();
  const unserved = new Array<string>();

  function planPlacement(id: string): readonly events.NetworkAddressEvent[] {
    const placement = world.get(placements, id);
    const address = addressOf(world, id);
    if (address !== undefined) return followAddress(world, address, placement);
    if (allocator === undefined || placement === undefined || !getsAddress(world, placement.row)) return [];
    const { node, workload } = placement.row;
    const owner = `${workload}/${world.get(workloads, workload)?.row.created ?? 0}`;
    const allocated = allocator.allocate(node, owner);
    if (allocated === undefined) {
      unserved.push(id);
      return [];
    }
    ofBlocks.push(...allocated.events);
    return [events.NetworkAddressGiven.of(allocated.address, { placement: id, node, owner, ...groupsOf(world, placement.row) })];
  }

  let bytes = 0;
  for (const id of new Set(ids)) {
    const isFull = bytes > planBytesMax;
    const own = isFull ? [] : planPlacement(id);
    if (isFull || own.length > 0) changing.push(id);
    if (own.length > 0) bytes += JSON.stringify(own).length;
    ofAddresses.push(...own);
  }
  return { events: [...ofBlocks, ...ofAddresses, ...regroupNodes(world, ofAddresses)], changing, unserved };
}

function openAllocator(world: World, bits: string): AddressAllocator | undefined {
  const settings = networkSettingsOf(world);
  const generation = currentGeneration(world);
  if (settings === undefined || generation?.settled !== true) return undefined;
  return new AddressAllocator(world, settings.range, generation.generation, bits);
}

const isInNetwork = (world: World, { ended, node, incarnation }: PlacementRow): boolean =>
  ended === null && world.get(networkNodes, node)?.row.incarnation === incarnation;

/** A bridged machine has an address in a network of the site's. */
const getsAddress = (world: World, row: PlacementRow): boolean =>
  isInNetwork(world, row) && row.nic === undefined && routerOf(world.get(networkNodes, row.node)?.row) !== undefined;

function followAddress(
  world: World,
  { id, row }: NetworkAddress,
  placement: Placement | undefined,
): readonly events.NetworkAddressEvent[] {
  if (placement === undefined || !isInNetwork(world, placement.row)) {
    // A placement that was abandoned or fenced may still run, and its node may come back.
    const isVacated = isFinal(placement?.row.report?.state.phase ?? "running");
    return isSettled(world) ? [events.NetworkAddressReleased.of(id, { isVacated })] : [];
  }
  const membership = groupsOf(world, placement.row);
  const target = findTarget(world, placement);
  return [
    ...(isSameJson(membership, membershipOf(row)) ? [] : [events.NetworkAddressGrouped.of(id, membership)]),
    ...(target === row.movingTo?.node ? [] : [events.NetworkAddressExpected.of(id, { node: target ?? null })]),
  ];
}

/** Only a guest on a tap knows its address, and takes it along. Any other gets a new one on the target. */
function findTarget(world: World, { id, row }: Placement): string | undefined {
  if (row.report?.state.link !== "tap") return undefined;
  const open = world
    .by(migrations, "instance", instanceOf(id))
    .find((each) => isOpen(each.row) && each.row.source.placement === id);
  return open?.row.target.node;
}

/** The nodes' groups once these events have happened. */
function regroupNodes(world: World, changes: readonly events.NetworkAddressEvent[]): readonly DomainEvent[] {
  // Of what `evolve` takes from its context, nothing matters for groups.
  const context = { index: 0, at: 0, actor: { name: "", role: "member" } } as const;
  const byNode = new Map<string, Map<string, NetworkAddressRow>>();
  function addressesOn(node: string): Map<string, NetworkAddressRow> {
    const known = byNode.get(node) ?? new Map(world.by(networkAddresses, "node", node).map(({ id, row }) => [id, row]));
    byNode.set(node, known);
    return known;
  }
  const changed = new Map<string, NetworkAddressRow | undefined>();
  for (const event of changes) {
    const before = changed.get(event.id) ?? world.get(networkAddresses, event.id)?.row;
    const after = evolveNetworkAddress(before, event, context);
    changed.set(event.id, after);
    for (const node of before === undefined ? [] : nodesOf(before)) addressesOn(node).delete(event.id);
    if (after !== undefined) for (const node of nodesOf(after)) addressesOn(node).set(event.id, after);
  }
  return [...byNode].flatMap(([node, addresses]) => {
    const row = world.get(networkNodes, node)?.row;
    return row === undefined ? [] : regroupNode(world, node, row, [...addresses.values()]);
  });
}
