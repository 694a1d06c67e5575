/** Who may use a service: its own tenant, the tenants of its `shared_with`, and every workload without a tenant. */
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { services } from "../../delivery/application/state.ts";
import { deploymentsOf } from "../../delivery/deployment/state.ts";
import type { World } from "../../kernel/world.ts";
import { workloads } from "../workload/state.ts";

export interface Owner {
  readonly tenant: string | null;
  readonly sharedWith: readonly string[];
}

/** Of the service or workload with this id. A release has its service's grant. */
export function findOwner(world: World, id: string): Owner | undefined {
  if (world.get(services, id) !== undefined) return ownerOfService(world, id);
  const spec = world.get(workloads, id)?.row.spec;
  if (spec === undefined) return undefined;
  const tenant = spec.tenant ?? null;
  if (spec.service === undefined) return { tenant, sharedWith: spec.sharedWith ?? [] };
  const ofService = ownerOfService(world, spec.service);
  return ofService?.tenant === tenant ? ofService : { tenant, sharedWith: [] };
}

export const mayUse = (tenant: string | null, owner: Owner): boolean =>
  tenant === null || tenant === owner.tenant || owner.sharedWith.includes(tenant);

/** Only the private network can let one tenant through to another, so a grant means nothing without it. */
export const isSharedWith = (world: World, id: string, tenant: string): boolean =>
  networkSettingsOf(world) !== undefined && findOwner(world, id)?.sharedWith.includes(tenant) === true;

/** The grant is that of the newest release that is asked for, so that a withdrawal does not wait for a rollout. */
function ownerOfService(world: World, id: string): Owner | undefined {
  const row = world.get(services, id)?.row;
  if (row === undefined) return undefined;
  const requested = deploymentsOf(world, id, "open").find((deployment) => deployment.row.state !== "rolling-back");
  const release = row.restored ?? requested?.row.release ?? row.stable;
  return { tenant: row.tenant, sharedWith: release?.spec.sharedWith ?? [] };
}
