import { entrances } from "../../delivery/ingress/state.ts";
import type { World } from "../../kernel/world.ts";
import { standbys } from "../../storage/standby/state.ts";
import { groups, isNodeGroup, type Group } from "../policy/groups.ts";
import { NetworkNodeGrouped, type NetworkNodeEvent } from "./events.ts";
import { routerOf, type NetworkNodeRow } from "./state.ts";

/** The event that puts a node into the groups of its roles, and into those of its addresses. None if it is in exactly these. */
export function regroupNode(
  world: World,
  name: string,
  row: NetworkNodeRow,
  addresses: readonly { readonly groups: readonly Group[] }[],
): readonly NetworkNodeEvent[] {
  const wanted = new Set([
    groups.node(name),
    // An address that migrates is in the groups of two nodes, which must not come to see all of each other's.
    ...addresses.flatMap((address) => address.groups.filter((group) => !isNodeGroup(group))),
    ...(world.get(entrances, name) === undefined ? [] : [groups.entrances]),
    ...world.by(standbys, "view", name).map(({ id }) => groups.standby(id)),
    ...(row.relaySlot === undefined ? [] : [groups.relays]),
    ...(routerOf(row)?.isBehindNat === true || row.relayedUntil !== undefined ? [groups.relayed] : []),
  ]);
  const present = new Set(row.groups);
  const added = [...wanted].filter((group) => !present.has(group)).toSorted();
  const removed = row.groups.filter((group) => !wanted.has(group));
  return added.length + removed.length === 0 ? [] : [NetworkNodeGrouped.of(name, { added, removed })];
}
