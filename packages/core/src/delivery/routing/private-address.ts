import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import type { World } from "../../kernel/world.ts";
import { addressOf, type NetworkAddress } from "../../network/address/state.ts";
import type { Placement } from "../../workloads/placement/state.ts";

/** An instance answers at its private address only once its node has joined it to the router, which the receipt's `link` shows. */
export function servedAddressOf(world: World, { id, row }: Pick<Placement, "id" | "row">): NetworkAddress | undefined {
  return row.report?.state.link === undefined || networkSettingsOf(world) === undefined ? undefined : addressOf(world, id);
}
