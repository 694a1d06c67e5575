/** The rules that record what the vendor and the node have done with a cloud disk. A receipt that no intent waits for changes nothing. */
import { agents } from "../../cluster/agent/state.ts";
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { RecordCloudDisk, RecordCloudDiskFault, ReportCloudDisk, ReviewCloudDisk, type CallOutcome } from "./commands.ts";
import * as events from "./events.ts";
import { incarnationOnMachine } from "./holders.ts";
import { generationOf, reviewCloudDisk } from "./review.ts";
import { cloudDisks, madeOf, type Attachment, type CloudDisk } from "./state.ts";

const record = RecordCloudDisk.decidedBy((world, { id, outcome }) => {
  const disk = world.get(cloudDisks, id);
  if (disk === undefined) return nothing;
  if (outcome.is === "elsewhere")
    return { events: isAwaited(disk, "attaching", outcome.round) ? reclaim(world, id, outcome.machine) : [] };
  const receipt = receiptFor(disk, outcome);
  return receipt === null ? nothing : { events: [receipt] };
});

const isAwaited = ({ row }: CloudDisk, phase: Attachment["phase"], round: number): boolean =>
  row.attachment?.phase === phase && row.attachment.round.index === round;

/**
 * A late attach of an earlier leader, or a move that a recovery has lost, has left the disk on another of the cluster's machines. That node may
 * have mounted it, so it is asked to release it as any node is. A stranger's machine keeps the disk.
 */
function reclaim(world: World, id: string, machine: string): readonly DomainEvent[] {
  const node = world.by(cloudInstances, "vendorId", machine)[0]?.id;
  const incarnation = node === undefined ? undefined : world.get(agents, node)?.row.incarnation;
  if (node === undefined || incarnation === undefined) return [];
  const generation = generationOf(world);
  return [
    events.CloudDiskAttachOrdered.of(id, { node, incarnation, machine, generation }),
    events.CloudDiskReleaseOrdered.of(id, { generation }),
  ];
}

function receiptFor(disk: CloudDisk, outcome: Exclude<CallOutcome, { readonly is: "elsewhere" }>): DomainEvent | null {
  const { id, row } = disk;
  switch (outcome.is) {
    case "made":
      return row.made === null ? events.CloudDiskMade.of(id, madeOf(outcome)) : null;
    case "attached":
      return isAwaited(disk, "attaching", outcome.round) ? events.CloudDiskAttached.of(id, { devices: outcome.devices }) : null;
    case "detached":
      return isAwaited(disk, "detaching", outcome.round) ? events.CloudDiskDetached.of(id, {}) : null;
    case "grown":
      return outcome.sizeGiB > (row.made?.sizeGiB ?? Infinity)
        ? events.CloudDiskGrown.of(id, { sizeGiB: outcome.sizeGiB })
        : null;
    case "absent":
      if (row.state === "lost") return null;
      return row.state === "deleting" ? events.CloudDiskDeleted.of(id, {}) : events.CloudDiskLost.of(id, {});
  }
}

const recordFault = RecordCloudDiskFault.decidedBy((world, { id, fault }) => {
  const row = world.get(cloudDisks, id)?.row;
  return row === undefined || row.fault === fault ? nothing : { events: [events.CloudDiskCallFailed.of(id, { fault })] };
});

const report = ReportCloudDisk.decidedBy((world, { id, stamp, state }, { actor }) => {
  const attachment = world.get(cloudDisks, id)?.row.attachment;
  if (attachment?.node !== actor.name || !isSameJson(state.round, attachment.round)) return nothing;
  if (world.get(agents, actor.name)?.row.incarnation !== incarnationOnMachine(world, attachment)) return nothing;
  if (!isNewer(stamp, attachment.report?.stamp)) return reject("stale", `the cloud disk ${id} has a newer receipt`);
  return isSameJson(attachment.report?.state ?? null, state)
    ? nothing
    : { events: [events.CloudDiskReported.of(id, { stamp, state })] };
});

const review = ReviewCloudDisk.decidedBy((world, { id }, { at }) => ({ events: reviewCloudDisk(world, id, at) }));

export const cloudDiskRules = [record, recordFault, report, review];
