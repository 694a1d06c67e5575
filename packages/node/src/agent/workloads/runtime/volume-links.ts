/**
 * The links by which a process reaches its volumes. Where a link is not pinned (pin-link.ts), the process can put a folder in its place, and
 * then writes beside the volume. The agent reports that, takes no copy of the volume meanwhile, and sets what was written aside.
 */
import { mkdir, readlink, realpath, rmdir, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { isReader, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { timeText } from "../../storage/drivers/content.ts";
import { asideNotes } from "../../storage/drivers/data-notes.ts";
import { asideFolder } from "../../storage/drivers/folder-content.ts";
import { volumeFolder } from "../../storage/drivers/folder.ts";
import { linkTargetOf } from "./account.ts";
import { dataDirOf } from "./confinement.ts";
import { move } from "./remove-tree.ts";
import type { Task } from "./runtime.ts";
import { putInWorkFolder, workFolderOf } from "./work-folder.ts";

type Entry = Task["template"]["volumes"][number];

/** Before each start. */
export async function linkVolumes(task: Task): Promise<void> {
  await setStrayDataAside(task);
  for (const entry of task.template.volumes) {
    if (await isLinked(task, entry)) continue;
    await putInWorkFolder(task, entry.path, (temporary) => symlink(linkTargetOf(task, entry.name), temporary));
  }
}

/** Before the working folder is deleted. Nothing of the task may run. The data lies in the agent's data folder, whatever the volume's driver. */
export async function setStrayDataAside(task: Task): Promise<void> {
  for (const entry of task.template.volumes) {
    const stray = await findStrayData(task, entry);
    if (stray === undefined || (await succeeds(rmdir(stray)))) continue;
    const place = volumeFolder(dataDirOf(task), volumeIdOf(task.workload, task.slot, entry));
    const time = timeText();
    await mkdir(dirname(place), { recursive: true, mode: 0o700 });
    await move(stray, asideFolder(place, time));
    await asideNotes(place, time).add("tenant", task.tenant ?? "");
    await asideNotes(place, time).add("application", task.origin?.application ?? "");
  }
}

/** Rejects if one of these tasks writes beside the volume. */
export async function refuseStrayData(tasks: readonly Task[], volume: string): Promise<void> {
  for (const task of tasks.filter(({ template }) => template.kind === "process")) {
    const { workload, slot, template } = task;
    const entry = template.volumes.find((each) => !isReader(each) && volumeIdOf(workload, slot, each) === volume);
    if (entry === undefined || (await findStrayData(task, entry)) === undefined) continue;
    throw new Error(
      `${workload}.${slot} has replaced its link ${entry.path}, so what it writes there is not in the volume; ` +
        `a restart brings the link back, and sets those files aside`,
    );
  }
}

/** What the volume's path leads to, if that lies in the working folder. The process has chosen the links on the way. */
async function findStrayData(task: Task, entry: Entry): Promise<string | undefined> {
  // The link is not followed, because a file server can hang whoever asks it.
  if (await isLinked(task, entry)) return undefined;
  const found = await realpath(join(workFolderOf(task), entry.path)).catch(() => undefined);
  return found?.startsWith(`${await realpath(workFolderOf(task))}/`) === true ? found : undefined;
}

const isLinked = async (task: Task, { name, path }: Entry): Promise<boolean> =>
  (await readlink(join(workFolderOf(task), path)).catch(() => null)) === linkTargetOf(task, name);
