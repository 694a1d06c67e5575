import { agents } from "../../cluster/agent/state.ts";
import { levelFor } from "../../kernel/features.ts";
import type { NounView } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { fullNameField } from "../../workloads/names/resolve.ts";
import { ReportVolumeJob } from "./commands.ts";
import { jobsOf, usesRepository, type VolumeJobRow, replacesData } from "./state.ts";
import { jobsInView, type JobOrder } from "./view-key.ts";

export const volumeJobView: NounView<VolumeJobRow, JobOrder> = {
  key: jobsInView,
  to: { index: "view" },
  needs({ order, task }) {
    // An older agent would restore the base backup alone, and report success.
    if ("replay" in task) return levelFor("databases");
    // An older agent would leave a copied database connected as the original is.
    if (order?.fillsCopy === true) return levelFor("applicationCopies");
    return order?.storage === undefined ? 0 : levelFor("ownRepositories");
  },
  render: ({ order, volume, tenant, task, cancelling, startedAt, dueAt, vm, set }, _level, world): JobOrder | undefined =>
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
          // The steps of a restore concern only the leader.
          ...(set !== undefined && !replacesData(task) && { set }),
          ...((dueAt !== null || "afterRestore" in task || "forLog" in task) && { scheduled: true }),
          ...(task.kind === "verify" && lastBackupOf(world, volume)),
          ...(usesRepository(task) && fullNameField(world, volume)),
        },
  receipt: ReportVolumeJob.type,
};

function lastBackupOf(world: World, volume: string): Pick<JobOrder, "lastBackup"> {
  const lastBackup = jobsOf(world, volume).findLast(({ row }) => row.outcome.backup !== undefined)?.row.outcome.backup?.id;
  return lastBackup === undefined ? {} : { lastBackup };
}
