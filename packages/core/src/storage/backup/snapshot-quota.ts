/** A snapshot may come to hold as much as its volume, so it counts with that size against its tenant's disk quota. */
import { noReservation, plus } from "../../workloads/bid/protocol.ts";
import type { World } from "../../kernel/world.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { quotaExcess } from "../../workloads/capacity/tenant-quota.ts";
import { parentOf, volumeJobs, volumesOfJob } from "../job/state.ts";
import { volumes } from "../volume/state.ts";
import { resolveBackupPolicy, listSnapshots } from "./target.ts";

/**
 * Why the volume, or all these `disks` of its machine, may not get one more; or null. Only new snapshots are refused: counted in auctions,
 * those that exist would keep a tenant's instances from starting.
 */
export function snapshotExcess(
  world: World,
  volume: string,
  isScheduled: boolean,
  disks: readonly string[] = [volume],
): string | null {
  const row = world.get(volumes, volume)?.row;
  if (row?.tenant == null) return null;
  // This scheduled snapshot replaces the oldest scheduled one, so it needs no more quota.
  if (
    isScheduled &&
    listSnapshots(world, volume).filter((each) => each.scheduled).length >= resolveBackupPolicy(world, volume).keepSnapshots
  )
    return null;
  let diskBytes = sumAccount(world, "tenant", row.tenant).reserved.diskBytes;
  for (const each of world.by(volumes, "tenant", row.tenant)) {
    const underWay = world
      .by(volumeJobs, "instance", parentOf(each.id))
      .filter(({ row: job }) => volumesOfJob(job).includes(each.id) && job.task.kind === "snapshot" && job.order !== null);
    diskBytes += each.row.sizeBytes * (listSnapshots(world, each.id).length + underWay.length + Number(disks.includes(each.id)));
  }
  const excess = quotaExcess(world, row.tenant, { reserved: { ...noReservation, diskBytes }, instances: 0 });
  return excess && `with its snapshots, ${excess.detail}; remove one, or have the quota raised`;
}

/** Why the tenant's quota has no room for new volumes of this size, or null. */
export function diskExcess(world: World, tenant: string | null, diskBytes: number): string | null {
  if (tenant === null) return null;
  const { reserved, instances } = sumAccount(world, "tenant", tenant);
  return quotaExcess(world, tenant, { reserved: plus(reserved, { ...noReservation, diskBytes }), instances })?.detail ?? null;
}
