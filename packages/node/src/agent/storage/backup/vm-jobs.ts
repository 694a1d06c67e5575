/** Jobs on all disks of a virtual machine: snapshot, revert and clone (docs/internals/storage.md). */
import { join } from "node:path";
import type { VmCapture } from "@aether/core/internal/storage/job/shapes";
import { firmwareFiles } from "@aether/core/internal/workloads/spec/firmware";
import { isShared, isSamePlace } from "@aether/core/internal/workloads/spec/storage";
import { runPath } from "../../workloads/runtime/launcher.ts";
import type { DiskDriver, Task } from "../../workloads/runtime/runtime.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { endLeftHold, pauseTooLong, whileHeld, type Guest } from "../../workloads/runtime/vm/hold.ts";
import { hasSnapshot, noSnapshot, slow, type Disk } from "../drivers/content.ts";
import { copyTree } from "../drivers/folder-content.ts";
import { whilePaused } from "../replication/pause.ts";
import { backupSnapshot } from "./backup.ts";
import { refuseIfLow, refuseRollBackWithoutRoom } from "./disk-space-guard.ts";
import { betweenHooks } from "./hooks.ts";
import { isPooled, writtenBy, type Job, type JobVolume } from "./job.ts";
import { keepReplacedData } from "./replaced-data.ts";
import { detachIfCopy } from "./restore.ts";
import { noteOriginal } from "../volumes/originals.ts";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";

type Work = (over: AbortSignal) => Promise<void>;

/** A driver's step that first prepares, then awaits `meet`, and only then commits. */
export type Step = (meet: () => Promise<void>) => Promise<void>;

export async function carryOutVmJob(job: Job): Promise<void> {
  const { task, disks = [] } = job.order;
  const name = "name" in task ? (task.name ?? "") : "";
  if (task.kind === "snapshot") return snapshotMachine(job, disks, name).then(() => prepareTemplate(job, disks, name));
  if (task.kind === "remove-snapshot") return deleteSnapshots(job, disks, name);
  for (const disk of disks) if (!(await hasSnapshot(await job.on(disk).driver(), disk.volume, name))) throw noSnapshot(name);
  job.reportProgress({ step: "copying the snapshot" });
  return task.kind === "clone" ? cloneDisks(job, disks, name) : revertMachine(job, disks, name);
}

/** Undoes what an agent that died has left of the job. After the commit point there is only the way forward. */
export async function undoVmAttempt(job: Job): Promise<void> {
  const { task, disks = [], swap } = job.order;
  const writer = job.writer();
  if (writer !== undefined) await endLeftHold(guestOf(job, writer));
  if (task.kind === "snapshot") return deleteSnapshots(job, disks, task.name ?? "");
  // Deleting any snapshot also clears unfinished copies.
  if (task.kind === "rollback") return deleteSnapshots(job, disks, backupSnapshot);
  for (const target of task.kind === "clone" && swap === null ? writtenBy(job.order) : []) {
    const driver = await job.on(target).driver();
    if (!(await driver.has(target.volume))) await driver.delete(target.volume);
  }
}

/** Runs `work` when every step has prepared, and lets them commit afterwards. If a step or the work fails before that, none commits. */
export async function together([step, ...others]: readonly Step[], work: () => Promise<void>): Promise<void> {
  await (step === undefined ? work() : step(() => together(others, work)));
}

async function deleteSnapshots(job: Job, disks: readonly JobVolume[], name: string): Promise<void> {
  for (const disk of disks) await (await job.on(disk).driver()).deleteSnapshot(disk.volume, name);
}

/** A folder's copy is made in the pause, and synced after it. */
export async function snapshotMachine(job: Job, disks: readonly JobVolume[], name: string): Promise<void> {
  const captures: Work[] = [];
  const steps: Step[] = [];
  await deleteSnapshots(job, disks, name);
  for (const disk of disks) {
    const { withRoom } = job.on(disk);
    const driver = await job.on(disk).driver();
    await withRoom(() => refuseIfLow(driver, disk));
    if (isPooled(disk) || isImage(disk.driver)) captures.push(() => driver.takeSnapshot(disk.volume, name));
    else
      steps.push((meet) =>
        driver.takeSnapshot(disk.volume, name, (copy) => {
          captures.push((over) => withRoom((full) => copy(AbortSignal.any([over, full]))));
          return meet();
        }),
      );
  }
  const captureAll: Work = async (over) => {
    for (const each of captures) await each(over).then(() => over.throwIfAborted());
  };
  let capture: VmCapture | undefined;
  try {
    await betweenHooks(job, () => {
      job.reportProgress({ step: "taking a snapshot" });
      return together(steps, async () => void (capture = await whileStill(job, captureAll)));
    });
    if (capture === undefined) throw new Error(`another node is taking a snapshot ${name}`);
  } catch (error) {
    await deleteSnapshots(job, disks, name).catch(() => undefined);
    throw error;
  }
  job.outcome.capture = capture;
  job.outcome.snapshot = { name, consistency: capture.consistency === "stopped" ? "stopped" : "snapshot" };
}

/** Copies now what the first linked clone would wait for. */
async function prepareTemplate(job: Job, disks: readonly JobVolume[], name: string): Promise<void> {
  if (job.order.vm?.isTemplate !== true) return;
  job.reportProgress({ step: "preparing the template" });
  for (const disk of disks) await (await job.on(disk).driver()).prepareBase?.(disk.volume, name, job.on(disk).withRoom);
}

async function whileStill(job: Job, work: Work): Promise<VmCapture> {
  const task = job.writer();
  const { maxPauseMs } = job.order.policy;
  if (task === undefined) {
    await work(job.signal).finally(job.restartOnWriter()).then(job.refuseIfMoved);
    return { consistency: "stopped", pauseMs: 0 };
  }
  const writer = job.launcher.locate(task);
  if (writer.pid === undefined) throw new Error("the machine is starting or restarting; try again");
  const untilCancelled: Work = (over) => work(AbortSignal.any([over, job.signal]));
  if (task.template.vm?.engine === "qemu") return whileHeld(guestOf(job, task), maxPauseMs, untilCancelled);
  const began = performance.now();
  await whilePaused(writer, maxPauseMs, (over) =>
    untilCancelled(over).catch((error: unknown) => {
      throw over.aborted ? pauseTooLong(maxPauseMs) : error;
    }),
  );
  return { consistency: "crash", why: "Firecracker has no guest agent", pauseMs: Math.round(performance.now() - began) };
}

export const guestOf = (job: Job, task: Task): Guest => ({
  runFolder: runPath(task),
  cgroups: job.launcher.locate(task).cgroups,
});

/**
 * Invariant: no disk changes before the log has ordered the swap, and that comes only when all copies are made. So a lack of room fails the
 * job while the machine still runs. After a crash all disks are reverted again, since their snapshots stay.
 */
async function revertMachine(job: Job, disks: readonly JobVolume[], name: string): Promise<void> {
  const { pooled = [], copied = [] } = Object.groupBy(disks, (disk) => (isPooled(disk) ? "pooled" : "copied"));
  const stage =
    (disk: JobVolume): Step =>
    async (meet) =>
      (await job.on(disk).driver()).rollBack(disk.volume, name, (copy) => job.on(disk).withRoom(copy).then(meet));
  await refuseRollBackWithoutRoom(job, pooled, name);
  await together(copied.map(stage), async () => {
    await job.awaitSwap();
    for (const disk of copied) await keepReplacedData(job, disk);
    for (const disk of pooled) {
      await keepReplacedData(job, disk);
      await (await job.on(disk).driver()).rollBack(disk.volume, name, job.on(disk).withRoom);
    }
  });
}

/** The new volumes have data only once the log has ordered the swap. It also fills a standalone volume. */
export async function cloneDisks(job: Job, disks: readonly JobVolume[], name: string): Promise<void> {
  const { swap, tenant, node, vm } = job.order;
  const targets = writtenBy(job.order);
  const stage =
    (target: JobVolume, at: number): Step =>
    async (meet) => {
      const { withRoom } = job.on(target);
      const driver = await job.on(target).driver();
      if (swap === null && (await driver.has(target.volume)))
        throw new Error(`the node has other data of a volume ${target.volume}; choose another name`);
      const original = disks[at] ?? target;
      const { volume } = original;
      if (driver.linkClone !== undefined && isSamePlace(original, target) && (await shouldLink(job, driver, volume))) {
        await driver.prepareBase?.(volume, name, withRoom);
        return driver.linkClone(volume, name, target.volume, meet);
      }
      // The copy may lie on another cloud disk than its original.
      const source = await (await job.on(original).driver()).openSnapshot(volume, name, withRoom);
      const fill = async (draft: Disk): Promise<void> => {
        await withRoom((signal) => copyDisk(source, draft, vm?.clone?.keepsTpm === true, signal));
        await source.close();
        if (vm === undefined) await noteOriginal(await job.on(target).notes(), draft, volume, await job.notes());
        await detachIfCopy(job, draft);
        await meet();
      };
      try {
        await driver.replace(target.volume, target.sizeBytes, source.type, fill);
      } finally {
        await source.close();
      }
    };
  await together(targets.map(stage), async () => {
    await job.awaitSwap();
    for (const target of targets) {
      const notes = await job.on(target).notes();
      await notes.set("tenant", tenant ?? "");
      if (target.location !== undefined && !isShared(target.driver)) await notes.set("node", node);
    }
  });
}

/**
 * A base that has to be copied first pays only for a template, which has many clones. On ZFS only a zvol is linked: deleting the source
 * renames it, and ZFS would unmount a clone that is a file system for that.
 */
async function shouldLink({ order: { vm } }: Job, driver: DiskDriver, volume: string): Promise<boolean> {
  if (vm?.clone?.isLinked !== true) return false;
  return driver.prepareBase === undefined ? (await driver.attachReader(volume)).type === "device" : vm.isTemplate === true;
}

/** A new device reads as zeros, so zeros are not written, and a thin one stays thin. */
export async function copyDisk(from: Disk, to: Disk, keepsTpm: boolean, signal: AbortSignal): Promise<void> {
  if (from.type === "device") {
    const words = ["convert", "-n", "--target-is-zero", "-f", "raw", "-O", "raw", from.path, to.path];
    return void (await runTool("qemu-img", words, { ...slow, signal }));
  }
  await copyTree(from.path, to.path, signal);
  if (!keepsTpm) await runTool("rm", ["-f", "--", join(to.path, firmwareFiles.tpm)]);
}
