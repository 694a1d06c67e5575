/**
 * When a tenant may have an address that another tenant had. A node that is cut off sends traffic to the addresses that it knew last, so
 * the address is held back until all nodes have heard that it is free. It does not matter whether the cluster or the site's DHCP server
 * gave it out.
 */
import { settleMs } from "../../cluster/agent-protocol/times.ts";
import { firstLost } from "../../cluster/agent/port-reuse-horizon.ts";
import { agents } from "../../cluster/agent/state.ts";
import type { World } from "../../kernel/world.ts";
import { placements } from "../placement/state.ts";
import { addressHolds, type AddressHold } from "./state.ts";

/** Who gave the address up last. A placement that has ended counts at once, before its workload's plan has written the hold. */
export function lastHoldOf(world: World, address: string): AddressHold | undefined {
  let last = world.get(addressHolds, address)?.row;
  for (const { row } of world.by(placements, "lastAddress", address))
    if (last === undefined || row.since > last.at) last = { tenant: row.tenant ?? null, at: row.since };
  return last;
}

/** It completes "ADDRESS is …". `isUnsure`: the leader has not yet heard every node for long enough. */
export function explainHeld(
  world: World,
  address: string,
  tenant: string | null,
  now: number,
  isUnsure: boolean,
): string | undefined {
  const hold = lastHoldOf(world, address);
  if (hold === undefined || hold.tenant === tenant) return undefined;
  if (now < hold.at + settleMs) return "held back for 5 minutes after another tenant had it";

  const heldWhile = (silence: string): string =>
    `held back while ${silence}, which may still send another tenant's traffic there`;
  const lost = firstLost(world);
  if (lost !== undefined) return heldWhile(`${lost.node} is ${lost.isOutdated ? "outdated" : "lost"}`);
  // Elections in a row can keep a silent node from being lost, or even suspected, for any time.
  const suspected = world.by(agents, "silent", "suspected").map(({ id }) => id);
  if (suspected.length > 0) return heldWhile(`${suspected.toSorted()[0]} is suspected`);
  return isUnsure ? "held back until one leader has heard all nodes for 5 minutes, since another tenant had it" : undefined;
}
