/** A base backup is prepared by the database's own programs. The node may have no instance of the service, so the order describes it. */
import { agentSupports } from "../../../cluster/agent/state.ts";
import { supports } from "../../../cluster/cluster/state.ts";
import type { World } from "../../../kernel/world.ts";
import { chooseProcessUser } from "../../../workloads/placement/process-user.ts";
import { workloadOfVolume } from "../../../workloads/placement/volume-users.ts";
import { entryFor } from "../../../workloads/spec/storage.ts";
import { artifactsOf } from "../../../workloads/spec/artifacts.ts";
import { workloads } from "../../../workloads/workload/state.ts";
import { databases } from "../../database/state.ts";
import type { Terms } from "../../job/events.ts";
import { drillPool } from "../../job/limits.ts";
import { volumeJobs, type VolumeJobRow } from "../../job/state.ts";
import { catalogOf } from "../state.ts";
import { declarationOf } from "../target.ts";

export function serviceTerms(world: World, job: VolumeJobRow, node: string): Pick<Terms, "service"> {
  const { volume } = job;
  const isNeeded = mayRestoreDatabase(world, job) && supports(world, "databases") && agentSupports(world, node, "databases");
  if (!isNeeded) return {};
  // Several services may mount the volume, such as one that makes dumps.
  const server = world.get(workloads, world.get(databases, volume)?.row.workload ?? "");
  const entry = server && entryFor(server.id, server.row.spec.template.volumes, volume);
  const workload = entry === undefined ? world.get(workloads, workloadOfVolume(world, volume)) : server;
  const volumeName = (entry ?? declarationOf(world, volume))?.name;
  if (workload === undefined || volumeName === undefined) return {};
  const userId = chooseProcessUser(world, workload)?.id;
  const { template, constraints } = workload.row.spec;
  const drill = constraints.pool === drillPool && { isDrill: true as const };
  return { service: { workload: workload.id, template, volumeName, ...(userId !== undefined && { userId }), ...drill } };
}

/** Only the node can tell of a backup that no catalog has. */
function mayRestoreDatabase(world: World, { task, vm }: VolumeJobRow): boolean {
  if (task.kind !== "restore" || task.path !== undefined || vm !== undefined) return false;
  const known = catalogOf(world, task.from).backups.find(({ id }) => task.backup.startsWith(id));
  return task.replay !== undefined || known === undefined || known.database !== undefined;
}

/** Whether the node restores a database whose service needs the artifact. A node that gets a lost volume has no placement that would grant it. */
export const isRestoredOn = (world: World, node: string, digest: string): boolean =>
  world
    .by(volumeJobs, "view", node)
    .flatMap(({ row }) => (row.order?.service === undefined ? [] : artifactsOf(row.order.service.template)))
    .some((file) => file.digest === digest);
