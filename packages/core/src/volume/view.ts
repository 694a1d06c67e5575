import type { NounView } from "../kernel/view.ts";
import { ReportVolume } from "./commands.ts";
import type { Holders, VolumeOrder } from "./order.ts";
import type { VolumeRow } from "./state.ts";

export const volumeView: NounView<VolumeRow> = {
  to: { index: "view" },
  render: (row): VolumeOrder => {
    const { wanted, index, driver, sizeBytes, used, replica, promoted, leftovers } = row;
    const hasHolders = replica !== null || promoted !== null || leftovers.length > 0;
    return { wanted, index, driver, sizeBytes, used, ...(hasHolders && { holders: holdersOf(row) }) };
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
