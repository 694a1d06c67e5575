/** A log is replayed by the database's own programs. The node may have no instance of the service, so the order tells it of the service. */
import type { World } from "../../../kernel/world.ts";
import { chooseProcessUser } from "../../../workloads/placement/process-user.ts";
import { workloadOfVolume } from "../../../workloads/placement/volume-users.ts";
import { workloads } from "../../../workloads/workload/state.ts";
import type { Terms } from "../../job/events.ts";
import type { VolumeJobRow } from "../../job/state.ts";
import { declarationOf } from "../target.ts";

export function serviceTerms(world: World, { volume, task }: VolumeJobRow): Pick<Terms, "service"> {
  const workload = "replay" in task ? world.get(workloads, workloadOfVolume(world, volume)) : undefined;
  const volumeName = declarationOf(world, volume)?.name;
  if (workload === undefined || volumeName === undefined) return {};
  const userId = chooseProcessUser(world, workload)?.id;
  const { template } = workload.row.spec;
  return { service: { workload: workload.id, template, volumeName, ...(userId !== undefined && { userId }) } };
}
