/** Keeps the data that a job replaces as a snapshot, if its order names one and there is room. */
import { faultCharsMax } from "@aether/core/internal/storage/job/limits";
import type { DiskDriver } from "../../workloads/runtime/runtime.ts";
import { runTool, ToolError } from "../../workloads/runtime/tool.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { hasSnapshot, refuseOverfill, slow } from "../drivers/content.ts";
import { FolderContent, isFolder, scratchFolder } from "../drivers/folder-content.ts";
import { imageIn, newDataInImage } from "../drivers/qcow2.ts";
import { measureGraft } from "./graft.ts";
import { writtenBy, type Excluded, type Job, type JobVolume } from "./job.ts";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";

/** qemu-img check's exit code for an image that only wastes room. */
const leakedClustersCode = 3;
const oldBesideNew = "the old data beside the new";

/** Call it when the new data is staged, while the instance still runs. An image takes a copy of its stage, with an undo or without. */
export async function refuseSwapWithoutRoom(job: Job): Promise<void> {
  if (job.order.swap !== null) return;
  let bytes = 0;
  for (const disk of writtenBy(job.order).filter(({ driver }) => isImage(driver))) {
    const stage = scratchFolder(await job.on(disk).place());
    if (await isFolder(stage)) bytes += await measureFolder(stage);
    await refuseOverfill(await job.on(disk).driver(), bytes, newDataInImage);
  }
}

/** Call it at the same time. The disks of one driver share a pool. */
export async function refuseSwapWithoutUndo(job: Job, excluded?: Excluded): Promise<void> {
  const { keepAs: name, mustKeep, swap, task } = job.order;
  if (name === undefined || mustKeep !== true || swap !== null) return;
  const needed = new Map<string, number>();
  for (const disk of writtenBy(job.order)) {
    const driver = await job.on(disk).driver();
    if (!(await driver.has(disk.volume))) continue;
    let bytes = (needed.get(disk.driver) ?? 0) + (await measureSwap(job, driver, disk, true));
    // The stage of single paths gets the other files only when the instance has stopped.
    if (task.kind === "restore" && task.path !== undefined) bytes += (await driver.measureStagedCopy?.(disk.volume)) ?? 0;
    if (excluded !== undefined) bytes += await measureExcluded(job, driver, excluded);
    needed.set(disk.driver, bytes);
    await refuseOverfill(driver, bytes, oldBesideNew).catch((cause: unknown) => {
      noteNotKept(job, name, cause);
      throw new Error(`${reasonOf(cause)}. No data has changed. If you try again without that room, there is no undo`, { cause });
    });
  }
}

/**
 * The job goes on even if this fails, since a restore is the repair of a damaged image. Call it when the instance has stopped, and
 * before the driver commits the swap. The new data of a restore or an image must be staged.
 */
export async function keepReplacedData(job: Job, disk: JobVolume): Promise<void> {
  const name = job.order.keepAs;
  if (name === undefined) return;
  const driver = await job.on(disk).driver();
  try {
    // The snapshot of an earlier attempt stays: the volume may have the new data by now.
    if (!(await driver.has(disk.volume)) || (await hasSnapshot(driver, disk.volume, name))) return;
    if (driver instanceof FolderContent) return await driver.keepAtNextSwap(disk.volume, name);
    if (isImage(disk.driver)) await refuseDamagedImage(await job.on(disk).place());
    await driver.takeSnapshot(disk.volume, name);
    await giveWayToSwap(job, driver, disk);
  } catch (error) {
    noteNotKept(job, name, error);
  }
}

function noteNotKept(job: Job, name: string, error: unknown): void {
  job.outcome.kept = { name, volumes: [], whyNot: reasonOf(error).slice(0, faultCharsMax).toWellFormed() };
}

/** Call it when the job has ended, also after a failure. */
export async function noteKeptData(job: Job): Promise<void> {
  const name = job.order.keepAs;
  if (name === undefined) return;
  const volumes: string[] = [];
  for (const disk of writtenBy(job.order))
    if (await hasSnapshot(await job.on(disk).driver(), disk.volume, name)) volumes.push(disk.volume);
  job.outcome.kept = { ...job.outcome.kept, name, volumes };
}

/** With the snapshot the old data frees no room. It is deleted again if the swap would then not fit. */
async function giveWayToSwap(job: Job, driver: DiskDriver, disk: JobVolume): Promise<void> {
  try {
    await refuseOverfill(driver, await measureSwap(job, driver, disk), oldBesideNew);
  } catch (error) {
    await driver.deleteSnapshot(disk.volume, job.order.keepAs ?? "");
    throw error;
  }
}

/** The bytes that the swap still takes of the pool. An image or a dataset that has snapshots is overwritten with a copy of its stage. */
async function measureSwap(job: Job, driver: DiskDriver, disk: JobVolume, withNewSnapshot = false): Promise<number> {
  const { task } = job.order;
  if (isImage(disk.driver)) return measureImageSwap(await job.on(disk).place());
  if (task.kind === "rollback") return (await driver.measureRollBack?.(disk.volume, task.name, withNewSnapshot)) ?? 0;
  return (await driver.measureSwap?.(disk.volume, withNewSnapshot)) ?? 0;
}

/** Where the swap copies files, the stage gets the folders once, and the volume once more from the stage. */
async function measureExcluded(job: Job, driver: DiskDriver, { folders, stage }: Excluded): Promise<number> {
  if (driver.measureStagedCopy === undefined || folders.length === 0) return 0;
  const present = await driver.attachReader(job.order.volume);
  let bytes = 0;
  for (const folder of folders) bytes += await measureGraft(present.path, stage, folder, job.signal);
  return 2 * bytes;
}

/** The rollback of one volume is staged only after the instance has stopped. Its stage, and the copy of that, are at most the image's size. */
async function measureImageSwap(place: string): Promise<number> {
  const stage = scratchFolder(place);
  return (await isFolder(stage)) ? measureFolder(stage) : 2 * (await measureFolder(place));
}

const measureFolder = async (folder: string): Promise<number> =>
  Number.parseInt(await runTool("du", ["--summarize", "--block-size=1", "--", folder], slow), 10);

/** An image with a snapshot is overwritten in place, so its damage would outlast the restore. Without one it is made anew. */
async function refuseDamagedImage(folder: string): Promise<void> {
  await runTool("qemu-img", ["check", "-q", "-f", "qcow2", "--", imageIn(folder)], slow).catch((error: unknown) => {
    if (!(error instanceof ToolError) || error.exitCode !== leakedClustersCode)
      throw new Error("the old image is damaged", { cause: error });
  });
}
