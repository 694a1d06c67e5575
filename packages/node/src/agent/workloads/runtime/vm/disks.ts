/** A machine's root disk and volumes. A volume that holds data only grows. Child processes touch it: it may be on a file server. */
import { stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { pluggedDrive } from "@aether/core/internal/workloads/placement/machine-record";
import { firmwarePath } from "@aether/core/internal/workloads/spec/firmware";
import { isPlugged } from "@aether/core/internal/workloads/spec/storage";
import {
  findNamedFile,
  headBytes,
  parseQcow2Header,
  readHead,
  refuseChangedHeader,
  refuseChangedImage,
} from "../../../storage/drivers/disk-head.ts";
import { isFile } from "../../../storage/drivers/folder-content.ts";
import { move } from "../remove-tree.ts";
import { growImage, imageIn, monitorNoteIn, type MonitorNote } from "../../../storage/drivers/qcow2.ts";
import type { Disk, Task } from "../runtime.ts";
import { runTool } from "../tool.ts";
import { artifactPath, MiB } from "./hardware.ts";
import { copyKeptFirmware, findKeptRoot, type KeptRoot } from "./kept-root.ts";
import { isImage } from "@aether/core/internal/workloads/spec/drivers";

export interface DiskFile {
  readonly file: string;
  readonly format: "raw" | "qcow2";
}
/** `isKept`: it is the machine's former root disk, which is about to be deleted. */
type Image = DiskFile & { readonly name: string; readonly sizeBytes: number; readonly isKept?: true };

const otherFormats = {
  gzip: "1f8b08",
  xz: "fd377a585a",
  zstd: "28b52ffd",
  zip: "504b0304",
  VMDK: "4b444d56",
  VHDX: "7668647866696c65",
};

function fileOfDisk(disk: Disk, driver: string): string {
  if (disk.type === "device") return disk.path;
  return isImage(driver) ? imageIn(disk.path) : join(disk.path, "disk.raw");
}

const listVolumes = ({ template, volumes }: Task) =>
  template.volumes
    .filter(({ path }) => path !== firmwarePath)
    .map((volume) => {
      const disk = volumes[volume.name];
      if (disk === undefined) throw new Error(`the volume ${volume.name} is not attached`);
      return {
        ...volume,
        isDevice: disk.type === "device",
        isUsed: disk.isUsed === true,
        file: fileOfDisk(disk, volume.driver),
        format: isImage(volume.driver) ? ("qcow2" as const) : ("raw" as const),
      };
    });
type Volume = ReturnType<typeof listVolumes>[number];
const rootVolume = (task: Task) => listVolumes(task).find(({ path }) => path === "/");
/** `drive` is its id in QEMU. Attached volumes come last, so they move no other. */
export const dataDisks = (task: Task) =>
  listVolumes(task)
    .filter(({ path }) => path !== "/")
    .map((disk, at) => ({ ...disk, drive: isPlugged(disk) ? pluggedDrive(disk.plug.slot) : `volume${at}` }));
/** The id in QEMU of the drive that is this volume. */
export const driveOf = (task: Task, volume: string | undefined): string =>
  rootVolume(task)?.name === volume ? "root" : (dataDisks(task).find(({ name }) => name === volume)?.drive ?? "");
export const pluggedDisks = (task: Task) => dataDisks(task).filter(isPlugged);
export type PluggedDisk = ReturnType<typeof pluggedDisks>[number];
export const mountedDisks = (task: Task) => dataDisks(task).filter(({ path }) => path !== "");
export const scratchDisk = (task: Task): string => join(task.folder, "root.disk");

/** Only QEMU reads qcow2. A volume is a full copy, because it outlives the image. */
export function rootDisk(task: Task): DiskFile | null {
  const { image, vm, resources } = task.template;
  const volume = rootVolume(task);
  if (volume !== undefined) return { file: volume.file, format: volume.format };
  if (image === undefined && (vm?.cdrom === undefined || resources.diskBytes === 0)) return null;
  return { file: scratchDisk(task), format: vm?.engine === "firecracker" ? "raw" : "qcow2" };
}

export async function prepareDisks(task: Task, signal: AbortSignal): Promise<void> {
  for (const disk of listVolumes(task)) await refuseRawBeside(disk);
  await prepareRoot(task, signal);
  for (const disk of dataDisks(task)) {
    if (disk.path !== "") await prepareMounted(disk, signal);
    else if (await isNew(disk)) await makeDisk(task, disk, disk, disk.image && (await inspectImage(task, disk.image)), signal);
  }
  for (const disk of listVolumes(task)) if (!disk.isDevice) await grow(disk, disk.sizeBytes);
}

/** Before each start. The backing file of the task's own root disk is its image, and that of a linked clone its base. */
export async function refuseChangedDisks(task: Task): Promise<void> {
  const root = rootDisk(task);
  if (rootVolume(task) === undefined && root?.format === "qcow2") await refuseChangedHeader(root.file, imagePath(task));
  for (const disk of listVolumes(task)) if (disk.format === "qcow2") await refuseChangedImage(disk.file);
}

/** It may have come since the task was prepared. */
export async function preparePlugged(task: Task, disk: PluggedDisk): Promise<void> {
  if (disk.isDevice) return;
  if (await isNew(disk)) await makeDisk(task, disk, disk, undefined, new AbortController().signal);
  await grow(disk, disk.sizeBytes);
}

/** Tells the driver of qcow2 volumes where to ask for a snapshot. The devices are those of the command line. */
export async function noteMonitor(task: Task, runFolder: string): Promise<void> {
  for (const { name, file } of listVolumes(task).filter((disk) => disk.format === "qcow2")) {
    const note: MonitorNote = { runFolder, device: driveOf(task, name) };
    await writeFile(monitorNoteIn(dirname(file)), JSON.stringify(note));
  }
}

/** A cluster that was made anew does not know that the node still has a disk of the driver `folder`. */
async function refuseRawBeside({ name, file, format: type }: Volume): Promise<void> {
  if (type !== "qcow2" || (await isFile(file)) || !(await isFile(join(dirname(file), "disk.raw")))) return;
  throw new Error(`the volume ${name} is new, but the node has a raw disk of that name: to use it, write driver = "folder"`);
}

async function prepareMounted(disk: Volume, signal: AbortSignal): Promise<void> {
  if (!(await isBlank(disk))) return;
  if (disk.isUsed && !(await isNew(disk)))
    throw new Error(
      `the volume ${disk.name} has been used and has no ext4, so formatting could destroy data: leave out its path`,
    );
  await format(disk, signal);
}

/** A file gets its name when it is complete. */
async function format(disk: Volume, signal: AbortSignal): Promise<void> {
  const raw = disk.isDevice ? disk.file : `${disk.file}.raw`;
  const unlimited = { signal, timeout: 0 };
  if (!disk.isDevice)
    await runTool("install", ["-m", "600", "/dev/null", raw]).then(() => grow({ file: raw, format: "raw" }, disk.sizeBytes));
  await runTool("mke2fs", ["-q", "-F", "-t", "ext4", raw], unlimited);
  if (disk.isDevice) return;
  if (disk.format === "raw") return move(raw, disk.file);
  await runTool("qemu-img", ["convert", "-t", "writeback", "-f", "raw", "-O", "qcow2", raw, `${disk.file}.new`], unlimited);
  await runTool("rm", ["--", raw]);
  await move(`${disk.file}.new`, disk.file);
}

async function grow({ file, format: type }: DiskFile, bytes: number): Promise<void> {
  await (type === "qcow2" ? growImage(file, bytes) : runTool("truncate", ["--size", `>${bytes}`, "--", file]));
}

async function prepareRoot(task: Task, signal: AbortSignal): Promise<void> {
  const { image, vm } = task.template;
  const root = rootDisk(task);
  const volume = rootVolume(task);
  if (root === null || (volume === undefined ? await isFile(root.file) : !(await isNew(volume)))) return;
  const kept = findKeptRoot(task);
  if (kept !== undefined) return takeKeptRoot(task, kept, root, signal);
  if (image === undefined && vm?.cdrom === undefined)
    throw new Error(`the volume ${volume?.name} at "/" needs an image to copy, or a cdrom to install from: name one`);
  if (image !== undefined && !("digest" in image))
    throw new Error("a machine cannot boot from a registry: name a raw or qcow2 file as its image");
  await makeDisk(task, root, volume, image && (await inspectImage(task, image)), signal);
}

/** A volume, or an engine with another format, gets a copy. The kept disk then stays until the machine has run. */
async function takeKeptRoot(task: Task, kept: KeptRoot, root: DiskFile, signal: AbortSignal): Promise<void> {
  const volume = rootVolume(task);
  if (kept.format === "qcow2") await refuseChangedHeader(kept.file, imagePath(task));
  await copyKeptFirmware(task, kept);
  const sizeBytes = kept.format === "raw" ? (await stat(kept.file)).size : parseQcow2Header(await readHead(kept.file)).sizeBytes;
  if (volume !== undefined || kept.format !== root.format)
    return makeDisk(task, root, volume, { ...kept, name: "its former root disk", sizeBytes, isKept: true }, signal);
  const wantedBytes = Math.ceil(task.template.resources.diskBytes / MiB) * MiB;
  if (wantedBytes > sizeBytes) await runTool("qemu-img", ["resize", "-f", kept.format, kept.file, `${wantedBytes}`]);
  await move(kept.file, root.file);
}

function imagePath({ template: { image }, artifacts }: Task): string | undefined {
  return image !== undefined && "digest" in image ? artifacts[image.digest] : undefined;
}

/** A disk with btrfs or ZFS begins with zeros, so a blank head alone does not show that a device is new. */
const isNew = async (disk: Volume): Promise<boolean> =>
  disk.isDevice ? !disk.isUsed && (await isBlank(disk)) : !(await isFile(disk.file));

/** Makes a disk with the image's content, or an empty one. Without `volume` it is the task's own root disk. */
async function makeDisk(
  task: Task,
  disk: DiskFile,
  volume: Volume | undefined,
  image: Image | undefined,
  signal: AbortSignal,
): Promise<void> {
  if (image === undefined && volume?.isDevice === true) return;
  const imageBytes = image?.sizeBytes ?? 0;
  if (volume !== undefined && imageBytes > volume.sizeBytes) {
    const neededMiB = Math.ceil(imageBytes / MiB);
    const ofDefault = volume.path === "/" ? `; if the file does not declare that volume, write disk = "${neededMiB}MiB"` : "";
    throw new Error(`${image?.name} does not fit the volume ${volume.name}: give it ${neededMiB} MiB or more${ofDefault}`);
  }
  const sizeBytes = Math.ceil(Math.max(imageBytes, volume?.sizeBytes ?? task.template.resources.diskBytes) / MiB) * MiB;
  const temporary = `${volume?.isDevice === true ? scratchDisk(task) : disk.file}.new`;
  const isOverlay = volume === undefined && disk.format === "qcow2" && image?.isKept !== true;
  const qemuImg = (...words: readonly string[]) => runTool("qemu-img", words, { signal, timeout: 0 });
  try {
    if (image === undefined) await qemuImg("create", "-f", disk.format, temporary, `${sizeBytes}`);
    else if (isOverlay) await qemuImg("create", "-f", "qcow2", "-F", image.format, "-b", image.file, temporary, `${sizeBytes}`);
    else await qemuImg("convert", "-t", "writeback", "-f", image.format, "-O", disk.format, image.file, temporary);
    if (volume?.isDevice === true) return await copyToDevice(temporary, disk.file, signal);
    if (!isOverlay) await grow({ ...disk, file: temporary }, sizeBytes);
    await move(temporary, disk.file);
  } finally {
    await runTool("rm", ["-f", "--", temporary]);
  }
}

/** The head comes last, so that an interrupted copy leaves the device blank. */
async function copyToDevice(file: string, device: string, signal: AbortSignal): Promise<void> {
  const files = [`if=${file}`, `of=${device}`, "conv=notrunc,fsync"];
  await runTool("dd", [...files, "bs=1M", "iflag=skip_bytes", "oflag=seek_bytes", `skip=${headBytes}`, `seek=${headBytes}`], {
    signal,
    timeout: 0,
  });
  await runTool("dd", [...files, `bs=${headBytes}`, "count=1"], { signal, timeout: 0 });
}

/** A qcow2 header can name any file of the node, so QEMU opens none that is unchecked. */
async function inspectImage(task: Task, named: NonNullable<Volume["image"]>): Promise<Image> {
  const { name } = named;
  const file = artifactPath(task, named);
  const head = await readHead(file);
  const [other] = Object.entries(otherFormats).find(([, magic]) => head.toString("hex", 0, 8).startsWith(magic)) ?? [];
  if (other !== undefined) throw new Error(`${name} has the format ${other}: unpack or convert it to raw or qcow2`);
  const { isQcow2, sizeBytes } = parseQcow2Header(head);
  if (!isQcow2) return { name, file, format: "raw", sizeBytes: (await stat(file)).size };
  const kind = findNamedFile(head);
  if (kind !== undefined) throw new Error(`${name} names a ${kind} file: make one file of both with qemu-img convert -O qcow2`);
  return { name, file, format: "qcow2", sizeBytes };
}

/** The UUID in an ext4 superblock. */
export const fileSystemId = async (disk: DiskFile): Promise<string> =>
  (await readContentHead(disk)).toString("hex", 0x468, 0x478).replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");

/** A qcow2 image gets its name when it is complete. */
const isBlank = async ({ file, format: type }: DiskFile): Promise<boolean> =>
  type === "qcow2" ? !(await isFile(file)) : (await readHead(file)).every((byte) => byte === 0);

/** The first bytes of the disk as the guest sees them, also inside a qcow2 image. */
async function readContentHead({ file, format: type }: DiskFile): Promise<Buffer> {
  if (type === "raw") return readHead(file);
  await runTool("qemu-img", ["dd", "-U", "-f", "qcow2", `bs=${headBytes}`, "count=1", `if=${file}`, `of=${file}.head`]);
  const head = await readHead(`${file}.head`);
  await runTool("rm", ["--", `${file}.head`]);
  return head;
}
