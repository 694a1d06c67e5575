import { untagged } from "../artifact/decide.ts";
import { artifacts, findUsers } from "../artifact/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import { providerOf } from "../../identity/login/provider.ts";
import { OperatorRevoked } from "../../identity/operator/events.ts";
import { peopleOf } from "../../cluster/cluster/access.ts";
import { SecretForgotten } from "../secret/events.ts";
import { secrets } from "../secret/state.ts";
import { workloads } from "../workload/state.ts";
import { services } from "../../delivery/application/state.ts";
import { vmRoutes } from "../../delivery/vm-route/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { gitSources } from "../../sources/git-source/state.ts";
import { RemoveTenant, SetTenant } from "./commands.ts";
import { TenantRemoved, TenantSet } from "./events.ts";
import { grantsRefusal } from "./grants.ts";
import { tenants } from "./state.ts";

export const tenantRules = [
  SetTenant.decidedBy((world, { id, tenant }) => {
    const holder = world.by(tenants, "vlan", String(tenant.vlan)).find((other) => other.id !== id);
    if (holder !== undefined) return reject("conflict", `tenant ${holder.id} has VLAN ${tenant.vlan}`, "choose another number");
    if (isSameJson(world.get(tenants, id)?.row, tenant)) return { events: [] };
    return grantsRefusal(world, id, tenant) ?? { events: [TenantSet.of(id, { tenant })] };
  }),
  RemoveTenant.decidedBy((world, { id }) => {
    if (world.get(tenants, id) === undefined) return reject("not_found", `there is no tenant ${id}`, "see: aether tenant list");
    if (world.countBy(services, "tenant", id) > 0)
      return reject("conflict", `tenant ${id} has applications`, "remove them first; see: aether app list");
    if (world.countBy(workloads, "tenant", id) > 0)
      return reject(
        "conflict",
        `tenant ${id} has workloads`,
        `purge them first; see: aether workload list --removed --tenant ${id}`,
      );
    if (world.countBy(volumes, "tenant", id) > 0)
      return reject("conflict", `tenant ${id} has volumes`, "remove them first; see: aether volume list -o wide");
    if (world.countBy(vmRoutes, "tenant", id) > 0)
      return reject("conflict", `tenant ${id} has VM routes`, "remove them first; see: aether ingress route remove --help");
    if (world.countBy(gitSources, "tenant", id) > 0)
      return reject("conflict", `tenant ${id} has git sources`, "remove them first; see: aether git list");
    if (providerOf(world)?.grants.some(({ tenant }) => tenant === id) === true)
      return reject("conflict", `people can log in to tenant ${id}`, "remove its grants first; see: aether operator oidc show");
    // Nothing is left for a later tenant of this name to inherit.
    const events: DomainEvent[] = peopleOf(world, id).map((name) =>
      OperatorRevoked.of(name, { reason: "the tenant was removed" }),
    );
    for (const { id: digest, row } of world.by(artifacts, "tenant", id)) {
      const own = row.tags.filter((tag) => tenantOf(tag) === id);
      const [user] = findUsers(world, digest);
      if (user !== undefined && own.length === row.tags.length)
        return reject(
          "conflict",
          `workload ${user} uses an artifact of tenant ${id}`,
          "upload it under another name first: aether artifact upload FILE",
        );
      events.push(...untagged(digest, own));
    }
    for (const secret of world.by(secrets, "owner", id)) events.push(SecretForgotten.of(secret.id, {}));
    return { events: [...events, TenantRemoved.of(id, {})] };
  }),
];
