/**
 * Decides which successors a tenant's quota no longer holds, because it was lowered after their choice. The plan releases them. Otherwise
 * an instance would stop for a successor that cannot start, and that successor's room would keep the tenant's other instances waiting.
 *
 * No successor that an auction would choose may be listed here, or it would be chosen and released without end.
 */
import type { World } from "../../kernel/world.ts";
import { plus } from "../bid/protocol.ts";
import { isActive, placements } from "../placement/state.ts";
import { successors, type Successor } from "../successor/state.ts";
import type { Workload } from "./instances.ts";
import { excessOver, sumAccount, type Account } from "./ledger.ts";
import { fitsInto } from "./own-room.ts";
import { quotaExcess } from "./tenant-quota.ts";

/** The ids of the workload's successors that are beyond its tenant's quota. */
export function listSuccessorsBeyondQuota(world: World, workload: Workload): readonly string[] {
  const { tenant } = workload.row.spec;
  if (tenant === undefined || world.countBy(successors, "workload", workload.id) === 0) return [];
  const account = sumAccount(world, "tenant", tenant);
  if (quotaExcess(world, tenant, account) === null) return [];
  // An instance that has stopped already goes before the growth of those that still serve.
  const accountForStopped = withoutPlannedGrowth(world, tenant, account);

  const isBeyondQuota = ({ row }: Successor): boolean => {
    const replaced = world.get(placements, row.replaces)?.row;
    if (replaced === undefined) return false;
    const keepsOwnRoom = replaced.node === row.node && fitsInto(replaced.reservation, row.reservation);
    if (keepsOwnRoom) return false;
    if (!isActive(replaced)) return quotaExcess(world, tenant, accountForStopped) !== null;
    const freedByStop = excessOver(row.reservation, replaced.reservation);
    return quotaExcess(world, tenant, { ...account, reserved: plus(account.reserved, freedByStop, -1) }) !== null;
  };
  const beyondQuota = world.by(successors, "workload", workload.id).filter(isBeyondQuota);
  return beyondQuota.map(({ id }) => id);
}

/** Takes out what successors hold beyond the active placements that they replace. */
function withoutPlannedGrowth(world: World, tenant: string, account: Account): Account {
  let { reserved } = account;
  for (const { row } of world.by(successors, "tenant", tenant)) {
    const replaced = world.get(placements, row.replaces)?.row;
    if (replaced !== undefined && isActive(replaced))
      reserved = plus(reserved, excessOver(replaced.reservation, row.reservation), -1);
  }
  return { ...account, reserved };
}
