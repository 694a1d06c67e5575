/** The noun `cloud-disk` (docs/internals/storage.md). */
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import { levelFor } from "../../kernel/features.ts";
import { defineNoun } from "../../kernel/noun.ts";
import type { NounView } from "../../kernel/view.ts";
import { ReportCloudDisk, ReviewCloudDisk } from "./commands.ts";
import { cloudDiskFailing, cloudDiskFull, cloudDiskUnused } from "./conditions.ts";
import { cloudDiskRules } from "./decide.ts";
import { cloudDiskEvents } from "./events.ts";
import type { CloudDiskOrder } from "./order.ts";
import { cloudDiskBackup } from "./restore.ts";
import { reviewCloudDisk } from "./review.ts";
import { cloudDisks, evolveCloudDisk, type CloudDiskRow } from "./state.ts";
import { cloudDisksInView } from "./view-key.ts";

function renderOrder({ made, attachment, isFormatted }: CloudDiskRow): CloudDiskOrder | undefined {
  if (made === null || attachment === null) return undefined;
  const facts = { round: attachment.round, devices: attachment.devices, uuid: made.uuid, sizeGiB: made.sizeGiB };
  if (attachment.phase === "releasing") return { ...facts, step: "release" };
  return { ...facts, step: isFormatted ? "mount" : "format" };
}

const view: NounView<CloudDiskRow, CloudDiskOrder> = {
  key: cloudDisksInView,
  to: { index: "view" },
  needs: () => levelFor("cloudDisks"),
  render: renderOrder,
  receipt: ReportCloudDisk.type,
};

const controller: Controller = {
  name: "cloud-disks",
  reconcile: (world, wakeup, now) =>
    reviewEach(world, wakeup, [cloudDisks], (id) =>
      reviewCloudDisk(world, id, now).length > 0 ? [ReviewCloudDisk.of(id, {})] : [],
    ),
};

export const cloudDisk = defineNoun({
  ...cloudDisks,
  events: cloudDiskEvents,
  commands: cloudDiskRules,
  evolve: evolveCloudDisk,
  view,
  backup: cloudDiskBackup,
  conditions: [cloudDiskFailing, cloudDiskFull, cloudDiskUnused],
  controller,
});
