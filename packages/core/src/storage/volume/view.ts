import { supports } from "../../cluster/cluster/state.ts";
import { levelSupports } from "../../kernel/features.ts";
import type { NounView } from "../../kernel/view.ts";
import { ReportVolume } from "./commands.ts";
import type { Holders, VolumeOrder } from "./order.ts";
import type { VolumeRow } from "./row.ts";
import { joinFullName } from "../../workloads/names/names.ts";
import { storageOf } from "../../workloads/spec/storage.ts";
import { volumesInView } from "./view-key.ts";
import { listObsoleteHolders } from "./replicas.ts";

export const volumeView: NounView<VolumeRow, VolumeOrder> = {
  key: volumesInView,
  to: { index: "view" },
  render: (row, level, world): VolumeOrder => {
    const { wanted, index, sizeBytes, used, replica, promoted, leftovers, drbd, keptFor, shortName } = row;
    const hasHolders = replica !== null || promoted !== null || leftovers.length > 0 || drbd !== undefined;
    const hasStandby = replica?.standbySince !== undefined;
    const obsoleteOn = listObsoleteHolders(world, row);
    const asksForRoom = replica !== null && !hasStandby && supports(world, "wholePromotions");
    return {
      wanted,
      index,
      ...storageOf(row),
      sizeBytes,
      ...(levelSupports(level, "volumeLimits") && row.isLimited && { isLimited: true }),
      used,
      ...(levelSupports(level, "guardedVolumes") && row.madeAt !== undefined && { madeAt: row.madeAt }),
      ...(levelSupports(level, "emptyVolumes") && row.isWatched && { isWatched: true }),
      ...(row.reopened !== undefined && { reopened: row.reopened }),
      ...(row.created !== undefined && row.tenant !== null && { tenant: row.tenant }),
      ...(row.drbdSlot !== undefined && { drbdSlot: row.drbdSlot }),
      processPaths: row.processPaths ?? null,
      ...(row.shortName !== undefined && { hasSeveralUsers: true }),
      ...(levelSupports(level, "volumeNames") &&
        keptFor !== undefined &&
        shortName !== undefined && { fullName: joinFullName(keptFor, shortName) }),
      ...(drbd && {
        drbd: { ...drbd, copies: drbd.copies.map(({ report: _report, incarnation: _incarnation, ...copy }) => copy) },
      }),
      ...(hasHolders && {
        holders: {
          ...holdersOf(row),
          reclaims: true,
          ...(asksForRoom && { asksForRoom }),
          ...(hasStandby && { hasStandby }),
          ...(obsoleteOn.length > 0 && { obsoleteOn }),
        },
      }),
    };
  },
  receipt: ReportVolume.type,
};

const holdersOf = ({ node, replica, promotion, promoted, superseded }: VolumeRow): Holders => ({
  primary: node,
  replica: replica?.node ?? null,
  superseded,
  promoting: promotion !== null,
  promoted: promoted?.epoch ?? null,
});
