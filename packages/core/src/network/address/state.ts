/** An instance's address in the private network, from its placement until no node can still know it. The id is the IP address. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { blockOf } from "../addressing/blocks.ts";
import { admissionsOf, groups, isNodeGroup, type Group } from "../policy/groups.ts";
import type { NetworkAddressView } from "../protocol/view-key.ts";
import type { Membership, NetworkAddressEvent } from "./events.ts";

export interface NetworkAddressRow extends NetworkAddressView {
  /** The workload's id and the index of its creation. */
  readonly owner: string;
  readonly hasMoved?: true;
  /** It is held. `horizon` is the index of the entry that aged it, and `at` the time of that entry or else of the release. */
  readonly released?: { readonly isVacated: boolean; readonly at: number; readonly horizon?: number };
}
export type NetworkAddress = Stored<NetworkAddressRow>;

/** Each of the two steps from an address's release to its reuse takes at least this long. */
export const holdStepMs = 5 * 60_000;

export const heldKey = (node: string, owner: string): string => `${node}/${owner}`;

export const nodesOf = ({ node, movingTo }: NetworkAddressRow): readonly string[] =>
  movingTo === undefined ? [node] : [node, movingTo.node];

const whileUsed = (keysOf: (row: NetworkAddressRow) => readonly string[]) => (row: NetworkAddressRow) =>
  row.released === undefined ? keysOf(row) : [];

function stateOf({ released }: NetworkAddressRow): "used" | "released" | "aged" {
  if (released === undefined) return "used";
  return released.horizon === undefined ? "released" : "aged";
}

/** `held` has the addresses that their owner may get again at once. `state` is "used", "released" or "aged". */
export const networkAddresses: Table<NetworkAddressRow, "placement" | "group" | "node" | "block" | "held" | "state"> = {
  name: "network-address",
  indexes: {
    placement: whileUsed((row) => [row.placement]),
    group: whileUsed((row) => row.groups),
    node: whileUsed(nodesOf),
    block: (_row, address) => [blockOf(address)],
    held: (row) => (row.released?.isVacated === true && row.hasMoved !== true ? [heldKey(row.node, row.owner)] : []),
    state: (row) => [stateOf(row)],
  },
  // An aged address may wait for months. A due row is in every wake-up, so the controller keeps those in a queue instead.
  due: ({ released }) => (released === undefined || released.horizon !== undefined ? null : released.at + holdStepMs),
};

export const addressOf = (world: World, placement: string): NetworkAddress | undefined =>
  world.by(networkAddresses, "placement", placement)[0];

/** Those that admit somebody, and its node's. A service's node need not know the endpoints of the service's users. */
export const calleeGroupsOf = (row: NetworkAddressRow): readonly Group[] =>
  row.groups.filter((group) => isNodeGroup(group) || admissionsOf([group]).length > 0);

/** As the events have it. */
export const membershipOf = ({ alias, groups: all, routedPorts }: Membership): Membership => ({
  ...(alias !== undefined && { alias }),
  groups: all.filter((group) => !isNodeGroup(group)),
  ...(routedPorts && { routedPorts }),
});

const withNodeGroups = (row: NetworkAddressRow): NetworkAddressRow => ({
  ...row,
  groups: [...membershipOf(row).groups, ...nodesOf(row).map(groups.node)],
});

const withoutMove = ({ movingTo: _movingTo, ...row }: NetworkAddressRow): NetworkAddressRow => row;

export function evolveNetworkAddress(
  row: NetworkAddressRow | undefined,
  event: NetworkAddressEvent,
  { index, at }: EventContext,
): NetworkAddressRow | undefined {
  if (event.type === "NetworkAddressGiven") {
    const { placement, node, owner } = event;
    return withNodeGroups({ placement, node, owner, givenIndex: index, ...membershipOf(event) });
  }
  if (row === undefined) throw new Error(`${event.type} of address ${event.id}, which nobody has`);
  switch (event.type) {
    case "NetworkAddressGrouped": {
      const { alias: _alias, routedPorts: _routedPorts, ...rest } = row;
      return withNodeGroups({ ...rest, ...membershipOf(event) });
    }
    case "NetworkAddressExpected":
      return withNodeGroups(event.node === null ? withoutMove(row) : { ...row, movingTo: { node: event.node, index } });
    case "NetworkAddressMoved":
      return withNodeGroups({ ...withoutMove(row), placement: event.placement, node: event.node, hasMoved: true });
    case "NetworkAddressReleased": {
      // The target of an open migration may have the guest.
      const isVacated = event.isVacated && row.movingTo === undefined;
      return { ...withoutMove(row), groups: [], released: { isVacated, at } };
    }
    case "NetworkAddressAged":
      return { ...row, released: { isVacated: row.released?.isVacated === true, at, horizon: index } };
    case "NetworkAddressFreed":
      return undefined;
    default:
      throw foreignEvent(networkAddresses.name, event);
  }
}
