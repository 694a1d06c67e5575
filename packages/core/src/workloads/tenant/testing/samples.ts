import { TenantRemoved, TenantSet } from "../events.ts";

export const samples = [
  TenantSet.of("shop", { tenant: { quota: { cpuMillis: 8_000, instances: 20 }, vlan: 20 } }),
  TenantRemoved.of("shop", {}),
];
