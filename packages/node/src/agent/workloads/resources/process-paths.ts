/** Chooses where a process sees its volumes and its working folder, and tells what it has chosen. */
import type { VolumePaths } from "@aether/core/internal/workloads/placement/report";
import { isReader, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { View } from "../../ports.ts";
import { canMount, homeOf, volumePathOf } from "../runtime/account.ts";
import type { Task } from "../runtime/runtime.ts";
import { chooseMountedPaths, folderLinkOf, type KnownPaths } from "../runtime/stable-paths.ts";

/** `earlier` are the paths of the node's earlier tasks. They count until the cluster has recorded them. */
export async function withStablePaths(task: Task, view: View, earlier: readonly VolumePaths[]): Promise<Task> {
  const { template } = task;
  if (template.kind !== "process") return task;
  const known: KnownPaths = (id) => volumesInView.get(view, id)?.processPaths ?? earlier.find(({ volume }) => volume === id);
  const hasNamespace = task.account !== undefined || task.isOpen === true;
  if (hasNamespace || (template.volumes.length > 0 && (await canMount()))) {
    const paths = chooseMountedPaths(task, known);
    return { ...task, ...(task.account === undefined && { isOpen: true }), paths };
  }
  // An instance without volumes keeps no data that could name its folder, and two of its placements may run at once.
  if (template.references !== true || template.volumes.length === 0) return task;
  return { ...task, paths: { folder: folderLinkOf(task), volumes: {} } };
}

/** Of the volumes that a process writes to. */
export function listVolumePaths(task: Task): readonly VolumePaths[] {
  if (task.template.kind !== "process") return [];
  return task.template.volumes
    .filter((entry) => !isReader(entry))
    .map((entry) => ({
      volume: volumeIdOf(task.workload, task.slot, entry),
      path: volumePathOf(task, entry.name),
      folder: homeOf(task),
    }));
}
