import { supports } from "../../cluster/cluster/state.ts";
import { levelSupports } from "../../kernel/features.ts";
import type { NounView } from "../../kernel/view.ts";
import { ReportVolume } from "./commands.ts";
import type { Holders, VolumeOrder } from "./order.ts";
import type { VolumeRow } from "./row.ts";
import { services } from "../../delivery/application/state.ts";
import { volumeNameField } from "../../workloads/names/resolve.ts";
import { splitEnding } from "../../workloads/names/words.ts";
import { volumes } from "./state.ts";
import { storageOf } from "../../workloads/spec/storage.ts";
import { volumesInView } from "./view-key.ts";
import { listObsoleteHolders } from "./replicas.ts";

export const volumeView: NounView<VolumeRow, VolumeOrder> = {
  key: volumesInView,
  to: { index: "view" },
  // An instance's volume is named after its service.
  followsRelated: { noun: services.name, listIds: (world, service) => world.by(volumes, "name", service).map(({ id }) => id) },
  render: (row, level, world, id = ""): VolumeOrder => {
    const { wanted, index, sizeBytes, used, replica, promoted, leftovers, drbd, keptFor } = row;
    const isNamed = keptFor !== undefined || world.get(services, splitEnding(id).name) !== undefined;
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
      ...(levelSupports(level, "volumeNames") && isNamed && volumeNameField(world, id)),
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
