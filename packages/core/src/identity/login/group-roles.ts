/** From a person's groups to one role. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { RequestedGrant } from "./protocol.ts";
import type { Grant } from "./provider.ts";
import { withRights, coversApplication } from "../../kernel/access-rights.ts";

const groupsShownMax = 30;

export const isSameGrant = (a: Grant, b: Grant): boolean => a.group === b.group && roleText(a) === roleText(b);

/** "operator", "operator@shop" or "operator,app:shop". */
export function roleText(grant: Omit<Grant, "group">): string {
  const role = grant.tenant === undefined ? grant.role : `${grant.role}@${grant.tenant}`;
  return withRights(role, grant);
}

/** The first grant that names one of the groups and fits the requested role, tenant and application. Groups are compared exactly. */
export function chooseGrant(
  grants: readonly Grant[],
  account: string,
  groups: readonly string[],
  requested: RequestedGrant,
): Grant | Rejection {
  const own = new Set(groups);
  const held = grants.filter(({ group }) => own.has(group));
  const chosen = held.find((grant) => fits(grant, requested));
  if (chosen !== undefined) return chosen;
  if (held.length > 0) {
    const message = `${account} may log in only as ${[...new Set(held.map(roleText))].join(" or ")}`;
    return reject("forbidden", message, "choose one of them with --role, --tenant or --app");
  }
  const shown = groups.slice(0, groupsShownMax).map((group) => JSON.stringify(group.slice(0, 255)));
  const more = groups.length > shown.length ? ` and ${groups.length - shown.length} more` : "";
  const message = `no group of ${account} has a role in this cluster; groups seen: ${shown.join(", ") || "none"}${more}`;
  return reject("forbidden", message, "ask an operator; aether operator oidc show lists the groups that have one");
}

function fits({ role, tenant, scope }: Grant, requested: RequestedGrant): boolean {
  const hasApplication =
    requested.application === undefined || (scope !== undefined && coversApplication(scope, requested.application));
  const hasRole = requested.role === undefined || requested.role === role;
  const hasTenant = requested.tenant === undefined || requested.tenant === tenant;
  return hasApplication && hasRole && hasTenant;
}
