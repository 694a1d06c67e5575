import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { NetworkAddressMoved } from "../../network/address/events.ts";
import { addressOf, type NetworkAddressRow } from "../../network/address/state.ts";

/** For the entry that commits a live migration of a guest on a tap: its address follows it. */
export function moveAddress(world: World, source: string, { placement, node }: Place): readonly DomainEvent[] {
  const address = addressOf(world, source);
  return address === undefined ? [] : [NetworkAddressMoved.of(address.id, { placement, node })];
}

type Place = Pick<NetworkAddressRow, "placement" | "node">;
