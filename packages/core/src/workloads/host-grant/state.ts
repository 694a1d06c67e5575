/** What of their nodes the containers of an application may have, by its name (docs/internals/workloads.md). */
import type { DomainEvent } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { HostAccess } from "../spec/privileges.ts";
import { HostGrantRemoved, HostGrantSet, type HostGrant, type HostGrantEvent } from "./events.ts";

export const hostGrants: Table<HostGrant> = { name: "host-grant" };

export const evolveHostGrant = (_row: HostGrant | undefined, event: HostGrantEvent): HostGrant | undefined =>
  event.type === "HostGrantSet" ? { access: event.access } : undefined;

/** A tenant's application has nothing, whatever has been granted to its name. */
export const grantedAccess = (world: World, application: string, tenant: string | null): readonly HostAccess[] =>
  tenant === null ? (world.get(hostGrants, application)?.row.access ?? []) : [];

/** For an application that ends, so that a later one of its name does not inherit the grant. */
export const endGrant = (world: World, application: string, tenant: string | null): readonly DomainEvent[] =>
  grantedAccess(world, application, tenant).length === 0 ? [] : [HostGrantRemoved.of(application, {})];

/** For an application that is renamed. */
export function moveGrant(world: World, from: string, tenant: string | null, to: string): readonly DomainEvent[] {
  const access = grantedAccess(world, from, tenant);
  return access.length === 0 ? [] : [HostGrantRemoved.of(from, {}), HostGrantSet.of(to, { access })];
}
