/** A tenant's quotas of what it takes from the members: room for artifacts (artifact/quota.ts), and requests. */
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import type { Tenant } from "./events.ts";

export const memberQuotasFeatureLevel = 7;
export const defaultRequestsPerSecond = 200;

export const hasMemberQuotas = ({ quota }: Tenant): boolean =>
  quota.artifactBytes !== undefined || quota.requestsPerSecond !== undefined;

/** An older member would drop these quotas from the tenant's row. */
export function memberQuotasRefusal(world: World, tenant: Tenant): Rejection | null {
  if (!hasMemberQuotas(tenant) || featureLevelOf(world) >= memberQuotasFeatureLevel) return null;
  const message = `quotas of artifacts and requests need feature level ${memberQuotasFeatureLevel}`;
  return reject("feature_level", message, "see: aether cluster upgrade --help");
}
