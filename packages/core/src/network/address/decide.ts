/**
 * The rules of addresses. A released one is held, because a node with a stale view may send to it, and may admit it as a caller
 * (docs/internals/network.md). The rules check what rows can say; the controller adds what only the leader observes.
 */
import { firstLost } from "../../cluster/agent/port-reuse-horizon.ts";
import { isSettled } from "../../cluster/generation/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { networkNodes } from "../node/state.ts";
import { ReviewNetworkHolds, UpdateNetworkAddresses } from "./commands.ts";
import { NetworkAddressAged, NetworkAddressFreed } from "./events.ts";
import { planAddresses } from "./plan.ts";
import { holdStepMs, networkAddresses } from "./state.ts";

/** An address may be freed if its horizon is below this index: no node that was lost by then is still lost. */
export function freeBelow(world: World): number {
  // The kernel of a router with a fault may have any earlier view.
  if (!isSettled(world) || world.countBy(networkNodes, "has", "fault") > 0) return 0;
  return firstLost(world)?.index ?? Number.MAX_SAFE_INTEGER;
}

export const networkAddressRules = [
  UpdateNetworkAddresses.decidedBy((world, { placements }, context) => ({
    events: planAddresses(world, placements, context).events,
  })),
  ReviewNetworkHolds.decidedBy((world, { addresses }, { at }) => {
    const limit = freeBelow(world);
    const events = [...new Set(addresses)].flatMap((id): readonly DomainEvent[] => {
      const released = world.get(networkAddresses, id)?.row.released;
      if (released === undefined || at < released.at + holdStepMs) return [];
      if (released.horizon === undefined) return [NetworkAddressAged.of(id, {})];
      return released.horizon < limit ? [NetworkAddressFreed.of(id, {})] : [];
    });
    return { events };
  }),
];
