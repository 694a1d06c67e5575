/** A tenant's quota limits what it reserves, not what it uses. Auctions, volumes and snapshots ask here before they reserve more. */
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { World } from "../../kernel/world.ts";
import type { Reason } from "../auction/reasons.ts";
import { tenants } from "../tenant/state.ts";
import type { Account } from "./ledger.ts";

/** Why the tenant may not hold this much, or null. */
export function quotaExcess(world: World, tenant: string, { reserved, instances }: Account): Reason | null {
  const quota = world.get(tenants, tenant)?.row.quota;
  if (quota === undefined)
    return { reason: "tenant", detail: `there is no tenant ${tenant}; to create it: aether tenant set ${tenant}` };
  const dimensions = [
    ["cpu", reserved.cpuMillis, quota.cpuMillis, (millis: number) => `${millis / 1_000} cores`],
    ["memory", reserved.memoryBytes, quota.memoryBytes, bytesText],
    ["disk", reserved.diskBytes, quota.diskBytes, bytesText],
    ["instances", instances, quota.instances, String],
  ] as const;
  for (const [name, held, limit = Infinity, text] of dimensions)
    if (held > limit) return { reason: `${name}-quota`, detail: `tenant ${tenant} would hold ${text(held)} of ${text(limit)}` };
  return null;
}
