/** A stream with the files of a backup goes to the node that has the job, because only that node may have the repository's secrets. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { volumeJobs } from "../../storage/job/state.ts";
import { workloadOfVolume } from "../placement/volume-users.ts";
import { isolationRefusal } from "../tenant/policy.ts";
import { workloads } from "../workload/state.ts";
import { nameOfVolume } from "../names/resolve.ts";
import type { BackupRequest } from "./routes.ts";

/** `stem` is the name in the stream's path, under which the access is recorded: what the volume's id has before its first dot. */
export function locateBackupReader(
  world: World,
  caller: Pick<Identity, "name">,
  stem: string,
  { job: id }: BackupRequest,
): { readonly node: string } | Rejection {
  const job = world.get(volumeJobs, id)?.row;
  if (job?.task.kind !== "read" || !sees(caller, job.tenant) || !id.startsWith(`${stem}.`))
    return reject("not_found", `there is no job ${id} that reads a backup`, "see: aether volume job list");
  if (job.order === null || job.cancelling)
    return reject("conflict", `job ${id} does not run`, `see: aether volume job list ${nameOfVolume(world, job.volume)}`);
  // Whoever may not copy the files from the volume may not get them from its backup either.
  const template = world.get(workloads, workloadOfVolume(world, job.volume))?.row.spec.template;
  return (template && isolationRefusal(world, caller, template)) ?? { node: job.order.node };
}
