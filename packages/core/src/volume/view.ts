import type { NounView } from "../kernel/view.ts";
import { ReportVolume } from "./commands.ts";
import type { VolumeOrder } from "./order.ts";
import type { VolumeRow } from "./state.ts";

export const volumeView: NounView<VolumeRow> = {
  to: { index: "node" },
  render: ({ wanted, index, driver, sizeBytes }): VolumeOrder => ({ wanted, index, driver, sizeBytes }),
  receipt: ReportVolume.type,
};
