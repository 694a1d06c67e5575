import { declaredBackup } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { tenantRules } from "./decide.ts";
import { Tenant, tenantEvents, TenantSet } from "./events.ts";
import { evolveTenant, tenants } from "./state.ts";
import { tenantRoutes } from "./routes.ts";

export const tenant = defineNoun({
  ...tenants,
  events: tenantEvents,
  commands: tenantRules,
  evolve: evolveTenant,
  routes: [tenantRoutes],
  backup: declaredBackup(
    "tenants",
    Tenant,
    (id, row) => TenantSet.of(id, { tenant: row }),
    () => "a restore removes no tenants: their people and removed workloads stay",
  ),
});
