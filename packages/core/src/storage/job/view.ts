import { agents } from "../../cluster/agent/state.ts";
import type { NounView } from "../../kernel/view.ts";
import { ReportVolumeJob } from "./commands.ts";
import { VolumeJobOrdered } from "./events.ts";
import type { VolumeJobRow } from "./state.ts";
import { jobsInView } from "./view-key.ts";

/** A job as its node's view has it, under "volume-job/ID". */
export type JobOrder = NonNullable<VolumeJobRow["order"]> &
  Pick<VolumeJobRow, "volume" | "tenant" | "task" | "cancelling" | "vm"> & { readonly at: number; readonly scheduled?: true };

export const volumeJobView: NounView<VolumeJobRow, JobOrder> = {
  key: jobsInView,
  to: { index: "view" },
  // An older agent would work on the first disk of a machine alone.
  needs: ({ vm, task }) => (vm === undefined && task.kind !== "clone" ? VolumeJobOrdered.level : 6),
  render: ({ order, volume, tenant, task, cancelling, startedAt, dueAt, vm }, level, world): JobOrder | undefined =>
    order === null || world.get(agents, order.node)?.row.incarnation !== order.incarnation
      ? undefined
      : {
          ...order,
          volume,
          tenant,
          task,
          cancelling,
          at: startedAt ?? 0,
          ...(vm && { vm }),
          ...(level >= 6 && dueAt !== null && { scheduled: true }),
        },
  receipt: ReportVolumeJob.type,
};
