import { agents } from "../../cluster/agent/state.ts";
import { levelFor, levelSupports } from "../../kernel/features.ts";
import type { NounView } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { fullNameField } from "../../workloads/names/resolve.ts";
import { ReportVolumeJob } from "./commands.ts";
import { needsBackupTools, isVmBackupJob, usesRepository, volumeJobs, type VolumeJobRow, replacesData } from "./state.ts";
import { jobsInView, type JobOrder } from "./view-key.ts";

export const volumeJobView: NounView<VolumeJobRow, JobOrder> = {
  key: jobsInView,
  to: { index: "view" },
  // An older agent would work on the first disk of a machine alone.
  needs: ({ vm, task, order, set }) => {
    if (order?.storage !== undefined) return levelFor("ownRepositories");
    if (task.kind === "reclaim") return levelFor("reclaims");
    if (set !== undefined && task.kind === "snapshot") return levelFor("applicationSnapshots");
    if ("morePaths" in task) return levelFor("severalPaths");
    if ((set !== undefined && task.kind === "backup") || order?.keptSets !== undefined) return levelFor("backupSets");
    if (needsBackupTools(task) || isVmBackupJob({ task, ...(vm && { vm }) }) || order?.exclude !== undefined)
      return levelFor("backupTools");
    return vm === undefined && task.kind !== "clone" ? levelFor("volumeBackups") : levelFor("vmSnapshots");
  },
  render: ({ order, volume, tenant, task, cancelling, startedAt, dueAt, vm, set }, level, world): JobOrder | undefined =>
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
          ...(levelSupports(level, "scheduledVolumeJobs") && (dueAt !== null || "afterRestore" in task) && { scheduled: true }),
          ...(levelSupports(level, "backupTools") && task.kind === "verify" && lastBackupOf(world, volume)),
          ...(levelSupports(level, "scopedNames") && usesRepository(task) && fullNameField(world, volume)),
        },
  receipt: ReportVolumeJob.type,
};

function lastBackupOf(world: World, volume: string): Pick<JobOrder, "lastBackup"> {
  const jobs = world.by(volumeJobs, "volume", volume).toSorted((a, b) => a.row.requested.index - b.row.requested.index);
  const lastBackup = jobs.flatMap(({ row }) => row.outcome.backup?.id ?? []).at(-1);
  return lastBackup === undefined ? {} : { lastBackup };
}
