import type { World } from "../../kernel/world.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { keptSnapshotPattern } from "./limits.ts";
import type { JobTask } from "./shapes.ts";
import type { VolumeJob } from "./state.ts";

/** Each is followed by "the volume NAME". */
const works: Readonly<Record<JobTask["kind"], string>> = {
  snapshot: "a snapshot of",
  "remove-snapshot": "the removal of a snapshot of",
  rollback: "the return to a snapshot of",
  clone: "a copy from a snapshot of",
  backup: "a backup of",
  verify: "a check of the backups of",
  list: "a search for the backups of",
  restore: "a restore of",
  reclaim: "the return to data that was set aside from",
  empty: "the emptying of",
  read: "a look at the files in a backup of",
  drill: "a test boot from a backup of",
};

/** For whatever waits for this job. Nobody has asked for an automatic job, so it says what that is for. */
export function describeJobInTheWay(world: World, { row }: VolumeJob): string {
  const { task, dueAt } = row;
  const name = nameOfVolume(world, row.volume);
  const comesFirst = `the volume ${name} comes first`;
  if ("forLog" in task) return `an automatic backup of ${comesFirst}, so that its database can return to any second`;
  const purpose = findBackupPurpose(row);
  if (purpose !== undefined)
    return `an automatic backup of ${comesFirst}, ${purpose} (it will be in: aether volume backup list ${name})`;
  if ("upkeep" in task) return `an automatic check of the backups of ${comesFirst}`;
  const isOfReplacedData = "name" in task && keptSnapshotPattern.test(task.name ?? "");
  if (isOfReplacedData && task.kind === "rollback") return `the undo of a restore of ${comesFirst}`;
  if (isOfReplacedData && task.kind === "remove-snapshot")
    return `the removal of the data that a restore replaced in ${comesFirst}`;
  return `${works[task.kind]} ${comesFirst}${dueAt === null ? "" : ", because its schedule is due"}`;
}

function findBackupPurpose({ task, dueAt }: VolumeJob["row"]): string | undefined {
  if ("afterRestore" in task) return "because it was restored";
  return task.kind === "backup" && dueAt !== null ? "because its schedule is due" : undefined;
}
