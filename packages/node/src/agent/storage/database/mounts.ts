import { isReader, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import type { Task } from "../../workloads/runtime/runtime.ts";
import type { Mount } from "./ports.ts";

/** By volume. A machine's files are its guest's business. */
export function listMounts(tasks: readonly Task[]): ReadonlyMap<string, readonly Mount[]> {
  const mounts = new Map<string, Mount[]>();
  for (const task of tasks.filter(({ template }) => template.kind !== "vm")) {
    for (const entry of task.template.volumes) {
      const disk = task.volumes[entry.name];
      if (disk?.type !== "folder" || isReader(entry) || entry.readOnly === true) continue;
      const volume = volumeIdOf(task.workload, task.slot, entry);
      mounts.set(volume, [...(mounts.get(volume) ?? []), { task, name: entry.name, top: disk.path }]);
    }
  }
  return mounts;
}
