import { reject, type Rejection } from "../../kernel/command.ts";
import type { Table } from "../../kernel/world.ts";
import type { Tenant, TenantEvent } from "./events.ts";

export const tenants: Table<Tenant, "vlan"> = {
  name: "tenant",
  indexes: { vlan: ({ vlan }) => (vlan === null ? [] : [String(vlan)]) },
};

export const evolveTenant = (_row: Tenant | undefined, event: TenantEvent): Tenant | undefined =>
  event.type === "TenantSet" ? event.tenant : undefined;

export const noTenant = (name: string): Rejection =>
  reject("not_found", `there is no tenant ${name}`, `to create it: aether tenant set ${name}`);
