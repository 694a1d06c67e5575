/**
 * Fixes one moment of all disks of a machine, and exports each by NBD:
 *
 * | the machine          | its disks                                                                               |
 * |----------------------|-----------------------------------------------------------------------------------------|
 * | runs in QEMU         | QEMU exports them as they were in a short hold                                          |
 * | runs in Firecracker  | their drivers take snapshots in a pause, and qemu-nbd exports these                     |
 * | is off               | qemu-nbd exports the files, or a device's snapshot. Its start begins the job again      |
 */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { VmCapture } from "@aether/core/internal/storage/job/shapes";
import { firmwarePath } from "@aether/core/internal/workloads/spec/firmware";
import { waitUntil } from "@aether/system/internal/wait";
import { runPath } from "../../../workloads/runtime/launcher.ts";
import type { Task } from "../../../workloads/runtime/runtime.ts";
import { runTool, toolEnvironment } from "../../../workloads/runtime/tool.ts";
import { advanceStoredBitmaps, type Span } from "../../../workloads/runtime/vm/backup-bitmaps.ts";
import { driveOf } from "../../../workloads/runtime/vm/disks.ts";
import { endFrozenDisks, FrozenDisks, type DiskExport } from "../../../workloads/runtime/vm/frozen-disks.ts";
import { endLeftHold, whileHeld } from "../../../workloads/runtime/vm/hold.ts";
import { escaped } from "../../../workloads/runtime/vm/qemu-devices.ts";
import { noData, type Disk } from "../../drivers/content.ts";
import { refuseChangedImage } from "../../drivers/disk-head.ts";
import { isFile } from "../../drivers/folder-content.ts";
import { imageIn } from "../../drivers/qcow2.ts";
import { backupSnapshot } from "../backup.ts";
import { betweenHooks } from "../hooks.ts";
import { diskFile, isPooled, type Job, type JobVolume } from "../job.ts";
import { answers, awaitMonitor } from "../machine-copy.ts";
import { guestOf, snapshotMachine } from "../vm-jobs.ts";
import { diskFolder, firmwareNames } from "./format.ts";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";

export type NamedVolume = JobVolume & { readonly name: string };

export interface Captured {
  readonly capture: VmCapture;
  /** By the names of the volumes. That of the firmware has none. */
  readonly exports: ReadonlyMap<string, DiskExport>;
}

export interface CaptureSetting {
  readonly span: Span;
  /** For the overlays. */
  readonly scratch: string;
  /** The firmware's files are copied into this tree. */
  readonly tree: string;
}

/** What one capture has to undo, the last first. */
type Cleanups = (() => unknown)[];

export const listNamedVolumes = ({ order: { disks = [], vm } }: Job): readonly NamedVolume[] =>
  disks.map((disk) => ({ ...disk, name: vm?.names?.[vm.disks.indexOf(disk.volume)] ?? "" }));

/** Rejects unless the exports have shown the moment for all of `read`. */
export async function withCapture(job: Job, setting: CaptureSetting, read: (captured: Captured) => Promise<void>): Promise<void> {
  const machine = job.writer();
  const cleanups: Cleanups = [];
  try {
    if (machine?.template.vm?.engine === "qemu") return await readRunning(job, machine, setting, cleanups, read);
    if (machine === undefined) cleanups.push(job.restartOnWriter());
    const capture =
      machine === undefined ? ({ consistency: "stopped", pauseMs: 0 } as const) : await takeSnapshots(job, cleanups);
    const exports = new Map<string, DiskExport>();
    for (const volume of listNamedVolumes(job))
      await exportAtRest(job, volume, machine !== undefined, { setting, cleanups, exports });
    await read({ capture, exports });
    await job.refuseIfMoved();
    job.signal.throwIfAborted();
  } finally {
    for (const cleanUp of cleanups.toReversed()) await succeeds(Promise.resolve(cleanUp()));
  }
}

/** Ends what an agent that died has left in QEMU and in the drivers. */
export async function endLeftCapture(job: Job): Promise<void> {
  const machine = job.writer();
  if (machine?.template.vm?.engine === "qemu" && (await answers(machine))) {
    await endLeftHold(guestOf(job, machine));
    await endFrozenDisks(runPath(machine));
  }
  for (const volume of listNamedVolumes(job)) await deleteSnapshot(job, volume);
}

async function readRunning(
  job: Job,
  machine: Task,
  setting: CaptureSetting,
  cleanups: Cleanups,
  read: (captured: Captured) => Promise<void>,
): Promise<void> {
  const runFolder = runPath(machine);
  const volumes = listNamedVolumes(job);
  // A volume that the definition has gained since the machine's start is not open.
  const open = volumes.filter(({ name }) => machine.template.volumes.some((entry) => entry.name === name));
  const drives = open
    .filter((volume) => !holdsOnlyFirmware(job, volume))
    .map(({ name }) => ({ name, drive: driveOf(machine, name) }));
  await awaitMonitor(job, machine);
  cleanups.push(() => endFrozenDisks(runFolder));
  const frozen = await FrozenDisks.prepare(runFolder, drives, setting.scratch, setting.span);
  const withFirmware = await listFirmware(open.flatMap(({ name }) => ({ name, disk: machine.volumes[name] })));
  const { maxPauseMs } = job.order.policy;
  const fixMoment = async (): Promise<void> => {
    await Promise.all([frozen.freeze(), copyFirmware(withFirmware, setting.tree)]);
  };
  let capture: VmCapture = { consistency: "crash", why: "max_pause allows no freeze", pauseMs: 0 };
  await betweenHooks(job, async () => {
    job.reportProgress({ step: "freezing the disks" });
    // QEMU's transaction alone gives the disks one moment.
    if (maxPauseMs === 0) await fixMoment();
    else capture = await whileHeld(guestOf(job, machine), maxPauseMs, fixMoment);
  });
  const exports = new Map(await frozen.export());
  for (const volume of volumes)
    if (!open.includes(volume)) await exportAtRest(job, volume, false, { setting, cleanups, exports });
  try {
    await read({ capture, exports });
    await frozen.verify();
  } catch (error) {
    if (job.signal.aborted || (await answers(machine))) throw error;
    throw new Error("the machine has stopped while its disks were read; try again", { cause: error });
  }
}

async function takeSnapshots(job: Job, cleanups: Cleanups): Promise<VmCapture> {
  const volumes = listNamedVolumes(job);
  for (const volume of volumes) cleanups.push(() => deleteSnapshot(job, volume));
  await snapshotMachine(job, volumes, backupSnapshot);
  delete job.outcome.snapshot;
  return job.outcome.capture ?? { consistency: "crash", pauseMs: 0 };
}

const deleteSnapshot = async (job: Job, volume: JobVolume): Promise<void> =>
  (await job.on(volume).driver()).deleteSnapshot(volume.volume, backupSnapshot);

interface Exporting {
  readonly setting: CaptureSetting;
  readonly cleanups: Cleanups;
  readonly exports: Map<string, DiskExport>;
}

/** For a volume that nothing writes to, or of which a snapshot is taken. */
async function exportAtRest(
  job: Job,
  volume: NamedVolume,
  hasSnapshot: boolean,
  { setting, cleanups, exports }: Exporting,
): Promise<void> {
  const { name } = volume;
  const driver = await job.on(volume).driver();
  if (!(await driver.has(volume.volume))) throw noData();
  let disk: Disk;
  if (hasSnapshot || isPooled(volume)) {
    cleanups.push(() => deleteSnapshot(job, volume));
    if (!hasSnapshot) await deleteSnapshot(job, volume).then(() => driver.takeSnapshot(volume.volume, backupSnapshot));
    const snapshot = await driver.openSnapshot(volume.volume, backupSnapshot, job.on(volume).withRoom);
    cleanups.push(() => snapshot.close());
    disk = snapshot;
  } else disk = await driver.attach(volume.volume, volume.sizeBytes, "folder");
  await copyFirmware(await listFirmware([{ name, disk }]), setting.tree);
  if (holdsOnlyFirmware(job, volume)) return;

  const socket = join(job.runFolder(), `disk-${exports.size}`);
  if (!isImage(volume.driver) || hasSnapshot) {
    const file = disk.type === "device" ? disk.path : join(disk.path, diskFile);
    return void exports.set(name, await serveImage(file, "raw", { socket, name, bitmap: undefined }, cleanups));
  }
  const image = imageIn(disk.path);
  await refuseChangedImage(image);
  const bitmap = await advanceStoredBitmaps(image, name, setting.span);
  exports.set(name, await serveImage(image, "qcow2", { socket, name, bitmap }, cleanups));
}

/** It takes no lock, so that the machine can start. It ends with the agent. */
async function serveImage(file: string, format: string, served: DiskExport, cleanups: Cleanups): Promise<DiskExport> {
  const { socket, name, bitmap } = served;
  const pidFile = `${socket}.pid`;
  for (const left of [socket, pidFile]) await rm(left, { force: true });
  const options = [
    "--read-only",
    "--persistent",
    "--shared=2",
    `--socket=${socket}`,
    `--pid-file=${pidFile}`,
    `--export-name=${name}`,
  ];
  const image = ["--image-opts", `driver=${format},force-share=on,file.filename=${escaped(file)}`];
  const words = [
    "--pdeathsig",
    "KILL",
    "qemu-nbd",
    ...options,
    ...(bitmap === undefined ? [] : [`--bitmap=${bitmap}`]),
    ...image,
  ];
  const child = spawn("setpriv", words, { cwd: "/", env: toolEnvironment(), stdio: ["ignore", "ignore", "pipe"] });
  const errors = text(child.stderr);
  child.on("error", () => undefined);
  cleanups.push(() => child.kill("SIGKILL"));
  // qemu-nbd writes the file when it has opened the image, and listens.
  await waitUntil(() => existsSync(pidFile) || child.exitCode !== null, 120_000);
  if (existsSync(pidFile)) return served;
  if (child.exitCode !== null) throw new Error(`the disk ${name} cannot be read: ${(await errors).trim().slice(-300)}`);
  throw new Error(`qemu-nbd has not opened the disk ${name} in 2 minutes; check its storage`);
}

const holdsOnlyFirmware = ({ order }: Job, { name }: NamedVolume): boolean =>
  order.definition?.template.volumes.find((entry) => entry.name === name)?.path === firmwarePath;

interface FirmwareFiles {
  readonly name: string;
  readonly files: readonly string[];
}

async function listFirmware(disks: readonly { name: string; disk: Disk | undefined }[]): Promise<readonly FirmwareFiles[]> {
  const found: FirmwareFiles[] = [];
  for (const { name, disk } of disks) {
    const candidates = disk?.type === "folder" ? firmwareNames.map((file) => join(disk.path, file)) : [];
    const exist = await Promise.all(candidates.map(isFile));
    if (exist.includes(true)) found.push({ name, files: candidates.filter((_file, at) => exist[at]) });
  }
  return found;
}

/** A link is copied as a link: the folder may have been a container's. */
async function copyFirmware(all: readonly FirmwareFiles[], tree: string): Promise<void> {
  for (const { name, files } of all) {
    const folder = join(tree, diskFolder(name));
    await mkdir(folder, { recursive: true });
    await runTool("cp", ["--no-dereference", "--target-directory", folder, "--", ...files]);
  }
}
