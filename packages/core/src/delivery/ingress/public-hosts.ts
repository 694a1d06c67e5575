/** The addresses of an entrance that belong into DNS records, and the alert for a change of them. */
import { theCluster } from "../../cluster/cluster/state.ts";
import { publicAddresses } from "../../cluster/public-address/state.ts";
import { createdResourcesIn } from "../../config/created-resources.ts";
import { alertId } from "../../kernel/alert-id.ts";
import type { Condition } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { alerts } from "../../monitoring/alert/state.ts";
import type { EntranceRow } from "./state.ts";
import { describeAddressChange, type AddressChange } from "./address-change.ts";

/** The address of the load balancer that Aether has created. Every entrance on a machine of the cloud is behind it. */
export const balancerHostOf = (world: World): string | undefined =>
  createdResourcesIn(theCluster(world)?.row.configuration)?.load_balancer_address;

/** The last change of the entrance's public address. Behind a load balancer no DNS record names that address. */
export function findAddressChange(world: World, node: string, { settings }: EntranceRow): AddressChange | undefined {
  const observed = world.get(publicAddresses, node);
  if (observed === undefined || observed.row.former === null) return undefined;
  const isBalanced = balancerHostOf(world) !== undefined || (settings.loadBalancers ?? []).length > 0;
  return isBalanced ? undefined : { from: observed.row.former, to: observed.row.address, at: observed.at };
}

/** The cluster cannot see whether the records were updated. So the alert ends when a person says so, or once it has had time to be sent. */
const alertMs = 3_600_000;
const rule = "entrance-address-changed";

export const entranceAddressChanged: Condition<EntranceRow> = {
  name: rule,
  about: "the public address of an entrance without a load balancer has changed in the last hour",
  severity: "warning",
  forMs: 0,
  effect: "visitors",
  recheckMs: 60_000,
  check: (row, node, world, now) => {
    const change = findAddressChange(world, node, row);
    if (change === undefined || now - change.at >= alertMs) return null;
    const id = alertId(rule, node);
    const acknowledgedAt = world.get(alerts, id)?.row.acknowledged?.at ?? -Infinity;
    if (acknowledgedAt >= change.at) return null;
    return {
      summary: `${describeAddressChange(node, change)}; this warning ends after an hour, or when you acknowledge it`,
      next: { when: "for all addresses", command: "aether ingress list" },
      alternatives: [{ when: "once the records are updated", command: `aether alert ack ${id}` }],
    };
  },
};
