/** A tenant's quotas of what it takes from the members: room for artifacts (artifact/quota.ts), and requests. */
import { supports } from "../../cluster/cluster/state.ts";
import { type Rejection } from "../../kernel/command.ts";
import { refuseFeature } from "../../kernel/features.ts";
import type { World } from "../../kernel/world.ts";
import type { Tenant } from "./events.ts";

export const defaultRequestsPerSecond = 200;

export const hasMemberQuotas = ({ quota }: Tenant): boolean =>
  quota.artifactBytes !== undefined || quota.requestsPerSecond !== undefined;

/** An older member would drop these quotas from the tenant's row. */
export function memberQuotasRefusal(world: World, tenant: Tenant): Rejection | null {
  if (!hasMemberQuotas(tenant) || supports(world, "memberQuotas")) return null;
  return refuseFeature("memberQuotas");
}
