import { declaredBackup } from "../../kernel/declared-backup.ts";
import { levelFor } from "../../kernel/features.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { tenantRules } from "./decide.ts";
import { Tenant, tenantEvents, TenantSet } from "./events.ts";
import { hasGrants } from "./grants.ts";
import { hasMemberQuotas } from "./quotas.ts";
import { evolveTenant, tenants } from "./state.ts";
import { tenantRoutes } from "./routes.ts";

function levelNeededBy(wanted: Tenant): number {
  if (hasMemberQuotas(wanted)) return levelFor("memberQuotas");
  return hasGrants(wanted) ? levelFor("tenantGrants") : 0;
}

export const tenant = defineNoun({
  ...tenants,
  events: tenantEvents,
  commands: tenantRules,
  evolve: evolveTenant,
  routes: [tenantRoutes],
  backup: {
    ...declaredBackup(
      "tenants",
      Tenant,
      (id, row) => TenantSet.of(id, { tenant: row }),
      () => "a restore removes no tenants: their people and removed workloads stay",
    ),
    level: (wanted) => levelNeededBy(wanted as Tenant),
  },
});
