/** A tenant's quota limits what it reserves, not what it uses. Auctions, volumes and snapshots ask here before they reserve more. */
import { reject, type Rejection } from "../../kernel/command.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { World } from "../../kernel/world.ts";
import type { Reason } from "../auction/reasons.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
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

/** A workload may want this many times the instances that the whole quota holds, and always `instancesMin`. The excess waits. */
const wantedBeyondQuota = { factor: 10, instancesMin: 100 };

/** Refuses a workload that wants far more instances than the tenant's quota could ever hold. `before`: the replicas that it has now. */
export function replicasRefusal(world: World, tenant: string, id: string, spec: WorkloadSpec, before: number): Rejection | null {
  const { cpuMillis = Infinity, memoryBytes = Infinity, instances = Infinity } = world.get(tenants, tenant)?.row.quota ?? {};
  const { resources } = spec.template;
  const byCpu = cpuMillis / Math.max(1, resources.cpuMillis);
  const byMemory = memoryBytes / Math.max(1, resources.memoryBytes);
  const held = Math.floor(Math.min(instances, byCpu, byMemory));
  if (spec.replicas <= Math.max(before, wantedBeyondQuota.instancesMin, wantedBeyondQuota.factor * held)) return null;
  return reject(
    "too_large",
    `${id} wants ${spec.replicas} instances, and the quota of tenant ${tenant} holds ${held} of them`,
    `lower replicas, or ask an operator for a larger quota; see: aether tenant show ${tenant}`,
  );
}
