/** Whose a finding is. What is not known to be a tenant's is hidden from its people. */
import { services, visibleService } from "../../delivery/application/state.ts";
import { certificates } from "../../delivery/certificate/state.ts";
import { serviceOf } from "../../delivery/release/release.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { Identity } from "../../kernel/event.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { maySeeOperation } from "../../maintenance/operation/state.ts";
import { gitSources } from "../../sources/git-source/state.ts";
import { ownedSince, visibleWorkload } from "../../workloads/tenant/tenant-visibility.ts";

/** `thing` is null for an overflow, whose subjects may be anybody's. */
export function maySeeThing(
  world: World,
  reader: Identity,
  thing: { readonly noun: string; readonly id: string } | null,
): boolean {
  if (world.confinement !== undefined) return thing !== null && world.confinement.owns(thing.noun, thing.id);
  if (tenantOf(reader) === undefined) return true;
  if (thing === null) return false;
  const { noun, id } = thing;
  if (noun === "deployment") return visibleService(world, reader, serviceOf(id)) !== undefined;
  if (noun === services.name || noun === routings.name) {
    const visible = world.get(services, id) === undefined ? visibleWorkload : visibleService;
    return visible(world, reader, id) !== undefined;
  }
  if (noun === certificates.name) return sees(reader, world.get(certificates, id)?.row.tenant);
  if (noun === "operation") return maySeeOperation(world, reader, id);
  if (noun === gitSources.name) return world.get(gitSources, id)?.row.spec.tenant === tenantOf(reader);
  return ownedSince(world, reader, noun, id) !== undefined;
}
