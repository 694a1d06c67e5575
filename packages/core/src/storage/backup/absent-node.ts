/**
 * A person who restores a dead node's volume gives up data that seems lost. That consent lapses if the node returns before the swap. For the
 * time between the plan and the request, the request names the volumes that seemed lost. From then on, the job records the absent node.
 */
import { agents } from "../../cluster/agent/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { isResponding, placementsOf } from "../failover/volume-failover.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import type { AgreedVolume, JobTask } from "../job/shapes.ts";
import { isOpen, replacesData, type VolumeJobRow } from "../job/state.ts";
import { volumes } from "../volume/state.ts";
import { planRestore } from "./replaced-data.ts";
import { needsData } from "./target.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

/** A task that needs the present data, or that names the node, waits for that node on purpose. */
const givesUpNode = (task: JobTask, node: string): boolean =>
  replacesData(task) && !needsData(task) && !("node" in task && task.node === node);

/** The data may be back because its node has returned, or because a replica has taken over. */
export function lapsedConsentRefusal(
  world: World,
  replaced: readonly string[],
  taskOf: (volume: string) => JobTask,
  plannedVolumes: readonly AgreedVolume[] = [],
): Rejection | null {
  const lapsed = plannedVolumes.find(({ volume, staysOn }) => {
    if (staysOn === undefined || !replaced.includes(volume) || !givesUpNode(taskOf(volume), staysOn)) return false;
    const plan = planRestore(world, volume);
    return plan !== undefined && plan.staysOn !== staysOn;
  });
  if (lapsed === undefined) return null;
  return reject(
    "conflict",
    `${nameOfVolume(world, lapsed.volume)} is available again, and its data may be newer; nothing was replaced`,
    "if you still want to replace that data, restore again",
  );
}

/** For the event that requests a job. */
export function absentField(world: World, volume: string, task: JobTask): Pick<VolumeJobRow, "absent"> {
  const row = world.get(volumes, volume)?.row;
  if (row?.wanted !== "kept" || !row.used || isShared(row.driver) || isResponding(world, row.node)) return {};
  const incarnation = findCandidate(world, row.node)?.incarnation;
  return !givesUpNode(task, row.node) || incarnation === undefined ? {} : { absent: { node: row.node, incarnation } };
}

/** Why the job has lost its consent, or null. */
export function explainLapse(world: World, job: VolumeJobRow): string | null {
  const { absent, volume, state } = job;
  if (absent === undefined || !isOpen(job) || state === "swapping") return null;
  const { node, incarnation } = absent;
  const row = world.get(volumes, volume)?.row;
  if (row !== undefined && isOnCloudDisk(row.driver) && row.node !== node)
    return `its cloud disk has moved to ${row.node} with all its data; if you still want to replace that data, restore again`;
  // A host that has joined under the same name does not have the data.
  if (findCandidate(world, node)?.incarnation !== incarnation || row?.wanted !== "kept") return null;
  if (!isResponding(world, node) && !hasReportedSince(world, job, node)) return null;
  return `${node} has returned, and its data may be newer; if you still want to replace that data, restore again`;
}

/** The receipt that ends the node's instance would allow the swap, and can come before the leader has recorded the node's return. */
function hasReportedSince(world: World, { volume, requested }: VolumeJobRow, node: string): boolean {
  const ofInstances = placementsOf(world, volume).flatMap(({ row }) => (row.node === node ? [row.report] : []));
  const reports = [world.get(agents, node)?.row.report, ...ofInstances];
  return reports.some((report) => (report?.stamp.epoch.index ?? 0) >= requested.index);
}
