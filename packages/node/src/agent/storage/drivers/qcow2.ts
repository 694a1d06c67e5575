/**
 * A virtual machine's volume as one qcow2 image in a folder, with its snapshots inside. The commands are those of qemu-img(1), and of QMP,
 * the protocol of a running QEMU's monitor. Backups and restores see the disk as the raw file disk.raw.
 */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { firmwareFiles } from "@aether/core/internal/workloads/spec/firmware";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { Disk, DiskDriver } from "../../workloads/runtime/runtime.ts";
import { exitsWithZero, failureMessage, runTool, ToolError } from "../../workloads/runtime/tool.ts";
import { dropIncompleteBitmaps } from "../../workloads/runtime/vm/backup-bitmaps.ts";
import { endDiskCopy } from "../../workloads/runtime/vm/disk-copy.ts";
import { askMonitor } from "../../workloads/runtime/vm/qmp.ts";
import {
  noAside,
  checkedName,
  hasSnapshot,
  noData,
  noSnapshot,
  refuseOverfill,
  slow,
  type Hold,
  type OpenSnapshot,
  type Pool,
  type Snapshot,
} from "./content.ts";
import { baseName, readSnapshotSize, refuseChangedImage } from "./disk-head.ts";
import { asideFolder, isFolder, isFile, makeFolder, withScratch } from "./folder-content.ts";
import { wholeMiB } from "./shape.ts";
import { syncPaths } from "../../workloads/runtime/host-files.ts";
import { move, removeFolder } from "../../workloads/runtime/remove-tree.ts";

interface ImageInfo {
  readonly "virtual-size": number;
  readonly snapshots?: readonly { readonly name: string; readonly "date-sec": number }[];
}

/** What the runtime leaves in the folder: how to reach the QEMU that has opened the image last. */
export interface MonitorNote {
  readonly runFolder: string;
  readonly device: string;
}

export const imageIn = (folder: string): string => join(folder, "disk.qcow2");
export const monitorNoteIn = (folder: string): string => join(folder, "monitor");
/** A complete raw image, which is the volume's content from the moment that it has this name. */
export const restoredIn = (folder: string): string => join(folder, "restored.raw");
/** The folder into which a snapshot is extracted while it is open. */
const readingIn = (folder: string, name: string): string => join(folder, `read-${name}`);
/** A snapshot as an image of its own, which is never written again. Its linked clones have hard links to it. */
const baseIn = (folder: string, name: string): string => join(folder, `base-${checkedName(name)}.qcow2`);
/** The prefix of snapshot names. Without it, qemu-img would take a numeric name for a snapshot's id. */
const prefix = "aether-";

export const newDataInImage = "the new data in the image";

const qemuImg = (...words: readonly string[]) => runTool("qemu-img", words, slow);

async function readImageInfo(image: string, format = "qcow2"): Promise<ImageInfo> {
  if (format === "qcow2") await refuseChangedImage(image);
  return JSON.parse(await qemuImg("info", "-U", "-f", format, "--output=json", image)) as ImageInfo;
}

export class Qcow2Driver implements DiskDriver {
  readonly placeOf?: (id: string) => Promise<string>;
  readonly measurePool?: () => Promise<Pool>;
  readonly #folders: DiskDriver;

  /** `folders` keeps the folder of each image. The runtime makes the image at the first start. */
  constructor(folders: DiskDriver) {
    this.#folders = folders;
    if (folders.placeOf !== undefined) this.placeOf = folders.placeOf.bind(folders);
    if (folders.measurePool !== undefined) this.measurePool = folders.measurePool.bind(folders);
  }

  probe = async (): Promise<string | null> => (await failureMessage(qemuImg("--version"))) ?? this.#folders.probe();
  has = (id: string): Promise<boolean> => this.#folders.has(id);
  attachReader = (id: string): Promise<Disk> => this.#folders.attachReader(id);
  delete = (id: string): Promise<void> => this.#folders.delete(id);
  setAside = (id: string, time: string): Promise<void> => this.#folders.setAside(id, time);

  async attach(id: string, sizeBytes: number): Promise<Disk> {
    const disk = await this.#folders.attach(id, sizeBytes, "device");
    await finishRestore(disk.path);
    return disk;
  }

  async takeSnapshot(id: string, name: string): Promise<void> {
    const folder = await this.#folderOf(id);
    await finishRestore(folder);
    if (!(await isFile(imageIn(folder)))) throw noData();
    if (!(await hasSnapshot(this, id, name))) await changeSnapshot(folder, "-c", "blockdev-snapshot-internal-sync", name);
  }

  async listSnapshots(id: string): Promise<readonly Snapshot[]> {
    const image = imageIn(await this.#folderOf(id));
    const { snapshots = [] } = (await isFile(image)) ? await readImageInfo(image) : {};
    return snapshots.flatMap(({ name, "date-sec": seconds }) =>
      name.startsWith(prefix) ? { name: name.slice(prefix.length), at: seconds * 1_000 } : [],
    );
  }

  /** As a sparse raw file, like a machine's disk in a folder. A running machine does not write to a snapshot's clusters. */
  async openSnapshot(id: string, name: string, hold: Hold = (work) => work()): Promise<OpenSnapshot> {
    const folder = await this.#folderOf(id);
    const path = readingIn(await this.#folderOf(id), checkedName(name));
    if (!(await hasSnapshot(this, id, name))) throw noSnapshot(name);
    await makeFolder(path);
    await hold((over) => extract(folder, name, join(path, "disk.raw"), over));
    // qemu-img pads it to the size that the image has now.
    const sizeBytes = await readSnapshotSize(imageIn(folder), prefix + name);
    if (sizeBytes !== undefined) await runTool("truncate", ["--size", `<${sizeBytes}`, "--", join(path, "disk.raw")]);
    return { type: "folder", path, close: () => removeFolder(path) };
  }

  async openAside(id: string, time: string, hold: Hold): Promise<OpenSnapshot> {
    const folder = asideFolder(await this.#folderOf(id), time);
    if (!(await isFolder(folder))) throw noAside(time);
    const path = readingIn(folder, "aside");
    await makeFolder(path);
    await hold((over) => exportImage(folder, join(path, "disk.raw"), over)).catch(async (error: unknown) => {
      await removeFolder(path);
      throw error;
    });
    return { type: "folder", path, close: () => removeFolder(path) };
  }

  async deleteSnapshot(id: string, name: string): Promise<void> {
    const folder = await this.#folderOf(id);
    await removeFolder(readingIn(folder, checkedName(name)));
    await runTool("rm", ["-f", "--", baseIn(folder, name), `${baseIn(folder, name)}.new`], slow);
    if (await hasSnapshot(this, id, name)) await changeSnapshot(folder, "-d", "blockdev-snapshot-delete-internal-sync", name);
  }

  /** QEMU cannot use a snapshot inside an image as a backing file, so the snapshot is copied out once. */
  async prepareBase(id: string, name: string, hold: Hold): Promise<void> {
    const folder = await this.#folderOf(id);
    const base = baseIn(folder, name);
    if (!(await hasSnapshot(this, id, name))) throw noSnapshot(name);
    if (await isFile(base)) return;
    try {
      await hold((over) => extract(folder, name, `${base}.new`, over, "qcow2"));
      await runTool("chmod", ["400", "--", `${base}.new`]);
      await syncPaths([`${base}.new`], slow);
      await move(`${base}.new`, base);
    } finally {
      await runTool("rm", ["-f", "--", `${base}.new`], slow);
    }
  }

  /** The file system counts the links to the base, so it stays for as long as any clone does, whatever happens to the source. */
  async linkClone(id: string, name: string, clone: string, meet: () => Promise<void>): Promise<void> {
    const base = baseIn(await this.#folderOf(id), name);
    await this.#folders.replace(clone, 0, "device", async ({ path }) => {
      await runTool("ln", ["--", base, join(path, baseName)]);
      await qemuImg("create", "-f", "qcow2", "-F", "qcow2", "-b", baseName, imageIn(path));
      await meet();
    });
  }

  /** `qemu-img snapshot -a` is not atomic, so the snapshot is restored like a backup. */
  async rollBack(id: string, name: string, hold: Hold = (work) => work()): Promise<void> {
    if (!(await hasSnapshot(this, id, name))) throw noSnapshot(name);
    const folder = await this.#folderOf(id);
    await this.replace(id, 0, "folder", ({ path }) => hold((over) => extract(folder, name, join(path, "disk.raw"), over)));
  }

  async replace(id: string, sizeBytes: number, _type: Disk["type"], fill: (stage: Disk) => Promise<void>): Promise<void> {
    const isNew = !(await this.has(id));
    // A new volume gets its folder only with the staged data in it. After a failure, an empty folder would count as the volume's data.
    if (isNew) await this.#folders.replace(id, sizeBytes, "device", ({ path }) => stageRawImage(this, path, path, fill));
    const { path: folder } = await this.attach(id, sizeBytes);
    if (!isNew) await withScratch(folder, (temporary) => stageRawImage(this, temporary, folder, fill));
    await finishRestore(folder);
  }

  #folderOf = async (id: string): Promise<string> => (await this.#folders.attachReader(id)).path;
}

/** Has `fill` write disk.raw into `temporary`, and commits it as the restored image of `folder`. `finishRestore` converts it. */
async function stageRawImage(
  driver: DiskDriver,
  temporary: string,
  folder: string,
  fill: (stage: Disk) => Promise<void>,
): Promise<void> {
  const raw = join(temporary, "disk.raw");
  await fill({ type: "folder", path: temporary });
  if (!(await isFile(raw))) throw new Error("this is not a machine's disk: it has no file disk.raw");
  await syncPaths([raw], slow);
  // After the commit a full disk would leave the image half overwritten. Clusters that a snapshot shares are not written in place.
  await refuseOverfill(driver, (await stat(raw)).blocks * 512, newDataInImage);
  // The backup of a root disk in a folder also holds the firmware's files. The next start takes them from here (firmware.ts).
  for (const name of temporary === folder ? [] : Object.values(firmwareFiles))
    if (await isFile(join(temporary, name))) await move(join(temporary, name), join(folder, name));
  await move(raw, restoredIn(folder));
}

/** Converts a restored raw image, if there is one. An image with snapshots is overwritten in place, which keeps them; a crash repeats that. */
async function finishRestore(folder: string): Promise<void> {
  const image = imageIn(folder);
  const raw = restoredIn(folder);
  if (!(await isFile(raw))) return;
  const convert = (to: string, ...options: readonly string[]) =>
    qemuImg("convert", "-t", "writeback", ...options, "-f", "raw", "-O", "qcow2", raw, to);
  if ((await isFile(image)) && (await readImageInfo(image).catch(() => null))?.snapshots !== undefined) {
    await growImage(image, (await readImageInfo(raw, "raw"))["virtual-size"]);
    // An image that has grown since must not keep its old data beyond the end of the new.
    await runTool("truncate", ["--size", `>${(await readImageInfo(image))["virtual-size"]}`, "--", raw]);
    await convert(image, "-n");
  } else {
    await convert(`${image}.new`);
    await move(`${image}.new`, image);
    // The new image of a linked clone has all its data itself.
    await runTool("rm", ["-f", "--", join(folder, baseName)], slow);
  }
  await runTool("rm", ["--", raw]);
  await syncPaths([folder]);
}

export async function growImage(image: string, bytes: number): Promise<void> {
  if ((await readImageInfo(image))["virtual-size"] >= bytes) return;
  await dropIncompleteBitmaps(image);
  await qemuImg("resize", "-f", "qcow2", image, String(wholeMiB(bytes)));
}

/** The options with which qemu-nbd(8) opens a snapshot, also while a machine has the image. */
export const snapshotOptions = (folder: string, name: string): readonly string[] => [
  `--load-snapshot=snapshot.name=${prefix}${checkedName(name)}`,
  "--image-opts",
  `driver=qcow2,force-share=on,file.filename=${imageIn(folder).replaceAll(",", ",,")}`,
];

/** Writes the present disk of a stopped machine to a sparse raw file, which gets its name when it is complete. */
export async function exportImage(folder: string, raw: string, signal?: AbortSignal): Promise<void> {
  await finishRestore(folder);
  await refuseChangedImage(imageIn(folder));
  const words = ["convert", "-t", "writeback", "-f", "qcow2", "-O", "raw", imageIn(folder), `${raw}.new`];
  await runTool("qemu-img", words, { ...slow, ...(signal && { signal }) });
  await move(`${raw}.new`, raw);
}

/**
 * Makes the image equal to a raw file, and compares the two. Only clusters that differ are written, so the image's snapshots keep sharing the
 * others: `rebase` collects the differences in an overlay, and `commit` applies them. Repeat it after a crash.
 */
export async function importImage(folder: string, raw: string): Promise<void> {
  const image = imageIn(folder);
  const draft = `${image}.new`;
  if (await isFile(image)) {
    await growImage(image, (await readImageInfo(raw, "raw"))["virtual-size"]);
    await qemuImg("create", "-f", "qcow2", "-F", "raw", "-b", raw, draft, String((await readImageInfo(image))["virtual-size"]));
    await qemuImg("rebase", "-f", "qcow2", "-F", "qcow2", "-b", image, draft);
    await qemuImg("commit", "-d", "-t", "writeback", "-f", "qcow2", draft);
    await runTool("rm", ["--", draft]);
  } else {
    await qemuImg("convert", "-t", "writeback", "-f", "raw", "-O", "qcow2", raw, draft);
    await move(draft, image);
  }
  await qemuImg("compare", "-f", "raw", "-F", "qcow2", raw, image);
}

async function extract(folder: string, name: string, to: string, signal?: AbortSignal, format = "raw"): Promise<void> {
  const words = ["convert", "-U", "-f", "qcow2", "-l", `snapshot.name=${prefix}${name}`, "-O", format, imageIn(folder), to];
  await runTool("qemu-img", words, { ...slow, ...(signal && { signal }) });
}

/** The image opens only with -U, which ignores its locks. */
const isLocked = async (image: string): Promise<boolean> =>
  !(await exitsWithZero(qemuImg("info", "-f", "qcow2", image))) && exitsWithZero(qemuImg("info", "-U", "-f", "qcow2", image));

/** Creates (-c) or deletes (-d) a snapshot. While the machine runs, QEMU locks the image, and is asked to do it by the QMP `command`. */
async function changeSnapshot(folder: string, option: "-c" | "-d", command: string, name: string): Promise<void> {
  try {
    await qemuImg("snapshot", option, `${prefix}${name}`, imageIn(folder));
  } catch (error) {
    const note = textIn(monitorNoteIn(folder));
    if (!(error instanceof ToolError) || note === "" || !(await isLocked(imageIn(folder)))) throw error;
    const { runFolder, device } = JSON.parse(note) as MonitorNote;
    await endDiskCopy(runFolder);
    await askMonitor(runFolder, command, AbortSignal.timeout(300_000), { device, name: `${prefix}${name}` });
  }
}
