import { actorRefusal } from "../../cluster/cluster/access.ts";
import { services } from "../../delivery/application/state.ts";
import { nothing, reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import { hostAccessKinds } from "../spec/privileges.ts";
import { GrantHostAccess, RevokeHostAccess } from "./commands.ts";
import { HostGrantRemoved, HostGrantSet } from "./events.ts";
import { grantedAccess, hostGrants } from "./state.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";

const grantsMax = 1_000;

export const hostGrantRules = [
  // The application need not exist, since its first deployment needs the grant already.
  GrantHostAccess.decidedBy((world, { id, access: added }, context) => {
    const revoked = callerRefusal(world, context);
    if (revoked !== null) return revoked;
    const tenant = world.by(services, "application", id)[0]?.row.tenant ?? null;
    if (tenant !== null)
      return reject("forbidden", `${id} belongs to tenant ${tenant}, and no tenant gets host access`, "run it without a tenant");
    const before = grantedAccess(world, id, null);
    if (before.length === 0 && world.count(hostGrants) >= grantsMax)
      return reject("too_large", `a cluster has at most ${grantsMax} grants`, "revoke one first; see: aether app access list");
    const access = hostAccessKinds.filter((kind) => before.includes(kind) || added.includes(kind));
    return access.length === before.length ? nothing : { events: [HostGrantSet.of(id, { access })] };
  }),
  // The scheduler stops the instances that have what is revoked.
  RevokeHostAccess.decidedBy((world, { id, access: revoked }, context) => {
    const refusal = callerRefusal(world, context);
    if (refusal !== null) return refusal;
    const before = world.get(hostGrants, id)?.row.access;
    if (before === undefined) return reject("not_found", `${id} has no host access`, "see: aether app access list");
    const access = before.filter((kind) => !revoked.includes(kind));
    if (access.length === 0) return { events: [HostGrantRemoved.of(id, {})] };
    return access.length === before.length ? nothing : { events: [HostGrantSet.of(id, { access })] };
  }),
];

const callerRefusal = (world: World, context: DecideContext): Rejection | null =>
  tenantOf(context.actor) === undefined
    ? actorRefusal(world, context)
    : reject("forbidden", "a tenant's people cannot change host access", "ask an operator of the cluster");
