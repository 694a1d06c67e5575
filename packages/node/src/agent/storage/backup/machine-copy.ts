/**
 * A copy of one moment of a running QEMU machine's volume, for its backup. The disk's own file is never read: the guest would write
 * meanwhile, and the copy would show a state that the disk never had.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { firmwareFiles, firmwarePath } from "@aether/core/internal/workloads/spec/firmware";
import { volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { runPath } from "../../workloads/runtime/launcher.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { beginDiskBackup, endDiskBackup } from "../../workloads/runtime/vm/disk-backup.ts";
import { driveOf } from "../../workloads/runtime/vm/disks.ts";
import { askMonitor } from "../../workloads/runtime/vm/qmp.ts";
import type { Disk } from "../drivers/content.ts";
import { clearScratch, isFile, withScratch } from "../drivers/folder-content.ts";
import { betweenHooks } from "./hooks.ts";
import { diskFile, type Job } from "./job.ts";

const startMsMax = 120_000;
const pollMs = 100;
const capturesMax = 3;

/** `use` gets a folder with the disk as a raw file, and the firmware's files if the volume has them. It is deleted afterwards. */
export async function withMachineCopy(job: Job, machine: Task, use: (copy: Disk) => Promise<void>): Promise<void> {
  await awaitMonitor(job, machine);
  await withScratch(await job.place(), async (folder) => {
    try {
      await job.withRoom((signal) => copyVolume(job, machine, folder, signal));
    } catch (error) {
      await endDiskBackup(runPath(machine)).catch(() => undefined);
      throw error;
    }
    await use({ type: "folder", path: folder });
  });
}

/** Ends the copy that an agent which died has left in QEMU, and frees its room. */
export async function endLeftMachineCopy(job: Job): Promise<void> {
  const machine = job.writer();
  if (machine?.template.vm?.engine === "qemu" && (await answers(machine))) await endDiskBackup(runPath(machine));
  if (job.order.machine) await clearScratch(await job.place());
}

/** The hooks run around the moment. The copy goes on during and after the second. */
async function copyVolume(job: Job, machine: Task, folder: string, signal: AbortSignal): Promise<void> {
  const entry = machine.template.volumes.find((each) => volumeIdOf(machine.workload, machine.slot, each) === job.order.volume);
  const disk = { runFolder: runPath(machine), drive: driveOf(machine, entry?.name) };
  const place = await job.place();
  const report = (doneBytes: number, totalBytes: number): void =>
    job.reportProgress({ step: "copying the disk", doneBytes, totalBytes });
  let copying: Promise<void> | undefined;
  await betweenHooks(job, async () => {
    // Firmware files that are the same before and after the disk's moment belong to it.
    for (let captures = 0; captures < capturesMax; captures++) {
      await copyFirmware(place, folder);
      const backup = entry?.path === firmwarePath ? undefined : await beginDiskBackup(disk, join(folder, diskFile));
      if (await isFirmwareUnchanged(place, folder)) {
        copying = backup?.finish(signal, report);
        // Its failure is thrown below, after the hook.
        copying?.catch(() => undefined);
        return;
      }
      await endDiskBackup(disk.runFolder);
    }
    throw new Error("the machine keeps changing its firmware's state; try again when it has booted");
  });
  await copying;
}

async function listFirmware(folder: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const name of Object.values(firmwareFiles)) if (await isFile(join(folder, name))) found.push(name);
  return found;
}

/** A link is copied as a link: the folder may have been a container's. */
async function copyFirmware(place: string, folder: string): Promise<void> {
  for (const name of await listFirmware(place))
    await runTool("cp", ["-a", "--remove-destination", "--", join(place, name), join(folder, name)]);
}

async function isFirmwareUnchanged(place: string, folder: string): Promise<boolean> {
  for (const name of await listFirmware(place))
    if (!(await succeeds(runTool("cmp", ["-s", "--", join(place, name), join(folder, name)])))) return false;
  return true;
}

/** A backup of a stopped disk begins again as soon as its machine has a task, which is before QEMU runs. */
export async function awaitMonitor(job: Job, machine: Task): Promise<void> {
  const until = performance.now() + startMsMax;
  while (!(await answers(machine))) {
    if (job.writer()?.id !== machine.id || performance.now() > until)
      throw new Error("the machine is starting or stopping, so QEMU cannot copy its disk; try again, or stop the machine first");
    job.reportProgress({ step: "waiting for the machine to start" });
    await sleep(pollMs, undefined, { signal: job.signal });
  }
}

export const answers = (machine: Task): Promise<boolean> =>
  succeeds(askMonitor(runPath(machine), "query-status", AbortSignal.timeout(startMsMax)));
