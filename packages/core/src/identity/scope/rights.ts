/** Finds somebody's rights by their name, which is all that a forwarded command or a step of a plan knows of them. */
import { hash } from "node:crypto";
import { supports } from "../../cluster/cluster/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { refuseFeature } from "../../kernel/features.ts";
import { hasRightsTag, isPersonRole, loginIdOf, type PersonRole } from "../../kernel/person.ts";
import type { World } from "../../kernel/world.ts";
import { operatorOf } from "../../cluster/cluster/access.ts";
import { logins, trustRuleOf } from "../login/state.ts";
import { formatRights, hasRights, pickRights, type AccessScope, type Rights } from "../../kernel/access-rights.ts";
import { tenantOf } from "../../kernel/tenancy.ts";

/** Of a login whose session has ended while its command was on the way. */
const noRights: Rights = { scope: { applications: [] } };

export function rightsOf(given: World, name: string): Rights {
  // A confined world hides the rows of people, and somebody without a row has no limits.
  const world = given.confinement?.whole ?? given;
  const login = loginIdOf(name);
  if (login === undefined) return pickRights(operatorOf(world, name) ?? {});
  if (!hasRightsTag(name)) return {};
  return pickRights(world.get(logins, login)?.row.sessions.findLast((session) => session.name === name) ?? noRights);
}

/** Undefined for somebody who is not confined to applications. */
export const scopeOf = (world: World, name: string): AccessScope | undefined => rightsOf(world, name).scope;

/** The same for a caller of any role: a node may have the name of a person. */
export const scopeOfCaller = (world: World, { name, role }: Identity): AccessScope | undefined =>
  isPersonRole(role) ? scopeOf(world, name) : undefined;

export const mayPropose = (world: World, { name, role }: Identity): boolean =>
  role === "operator" || (role === "viewer" && rightsOf(world, name).proposes === true);

/** For `loginName`. An account may be logged in with several grants at once, and each then has a name of its own. */
export const rightsTag = (rights: Rights): string | undefined =>
  hasRights(rights) ? hash("sha256", formatRights(rights)).slice(0, 8) : undefined;

/** Why these rights cannot be granted, or null. */
export function rightsRefusal(
  world: World,
  grant: Rights & { readonly role: PersonRole; readonly tenant?: string | undefined },
): Rejection | null {
  if (!hasRights(grant)) return null;
  if (grant.scope?.quota !== undefined && !supports(world, "scopeQuotas")) return refuseFeature("scopeQuotas");
  if (grant.tenant !== undefined)
    return reject("invalid", "a tenant's people cannot be limited to applications or to proposals", "leave the tenant out");
  if (grant.proposes === true && grant.role !== "viewer")
    return reject("invalid", "somebody who may only propose has the role viewer", "leave the role out");
  return null;
}

/** Under this key a member counts the caller's feeds and searches, so that they cannot crowd out the cluster's own people, who have none. */
export const shareKeyOf = (world: World, caller: Identity): string | undefined => grantKeyOf(world, caller) ?? tenantOf(caller);

/** The key of somebody with a scope, or of a job. Each job has a new name, so the jobs of one trust rule have one key. */
export function grantKeyOf(world: World, caller: Identity): string | undefined {
  const rule = trustRuleOf(world, caller.name);
  if (rule !== undefined) return `~rule:${rule}`;
  return scopeOfCaller(world, caller) === undefined ? undefined : `~${caller.name}`;
}

export const outsideScope = ({ applications }: AccessScope, what: string): Rejection =>
  reject(
    "forbidden",
    `your access is to ${applications.join(", ") || "no application"}, and not to ${what}`,
    "ask an operator of the whole cluster",
  );
