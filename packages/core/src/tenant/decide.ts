import { isSameJson } from "../kernel/canonical-json.ts";
import { reject } from "../kernel/command.ts";
import { workloads } from "../workload/state.ts";
import { RemoveTenant, SetTenant } from "./commands.ts";
import { TenantRemoved, TenantSet } from "./events.ts";
import { tenants } from "./state.ts";

export const tenantRules = [
  SetTenant.decidedBy((world, { id, tenant }) => {
    const holder = world.by(tenants, "vlan", String(tenant.vlan)).find((other) => other.id !== id);
    if (holder !== undefined) return reject("conflict", `tenant ${holder.id} has VLAN ${tenant.vlan}`, "choose another number");
    return { events: isSameJson(world.get(tenants, id)?.row, tenant) ? [] : [TenantSet.of(id, { tenant })] };
  }),
  RemoveTenant.decidedBy((world, { id }) => {
    if (world.get(tenants, id) === undefined) return reject("not_found", `there is no tenant ${id}`);
    if (world.countBy(workloads, "tenant", id) > 0)
      return reject("conflict", `tenant ${id} has workloads`, "remove and purge them first");
    return { events: [TenantRemoved.of(id, {})] };
  }),
];
