/** A machine's root disk and volumes. A volume that holds data is never written again. */
import { existsSync } from "node:fs";
import { appendFile, open, rename, rm, stat, truncate } from "node:fs/promises";
import { join } from "node:path";
import type { Task } from "../runtime.ts";
import { runTool } from "../tool.ts";
import { artifactPath, MiB } from "./hardware.ts";

export interface DiskFile {
  readonly file: string;
  readonly format: "raw" | "qcow2";
}
type Image = DiskFile & { readonly sizeBytes: number };

/** LVM zeroes this much of a new volume. */
const headBytes = 4096;
const otherFormats = {
  gzip: "1f8b08",
  xz: "fd377a585a",
  zstd: "28b52ffd",
  zip: "504b0304",
  VMDK: "4b444d56",
  VHDX: "7668647866696c65",
};

const volumesOf = ({ template, volumes }: Task) =>
  template.volumes.map((volume) => {
    const disk = volumes[volume.name];
    if (disk === undefined) throw new Error(`the volume ${volume.name} is not attached`);
    return {
      ...volume,
      isDevice: disk.type === "device",
      file: disk.type === "device" ? disk.path : join(disk.path, "disk.raw"),
    };
  });
const rootVolume = (task: Task) => volumesOf(task).find(({ path }) => path === "/");
export const dataDisks = (task: Task) => volumesOf(task).filter(({ path }) => path !== "/");
export const scratchDisk = (task: Task): string => join(task.folder, "root.disk");

/** Only QEMU reads qcow2. A volume is a full copy, because it outlives the image. */
export function rootDisk(task: Task): DiskFile | null {
  if (task.template.image === undefined) return null;
  const volume = rootVolume(task);
  if (volume !== undefined) return { file: volume.file, format: "raw" };
  return { file: scratchDisk(task), format: task.template.vm?.engine === "firecracker" ? "raw" : "qcow2" };
}

export async function prepareDisks(task: Task, signal: AbortSignal): Promise<void> {
  await prepareRoot(task, signal);
  for (const { file, isDevice, sizeBytes } of dataDisks(task)) {
    if (!(await isBlank(file))) continue;
    if (!isDevice) await appendFile(file, "", { mode: 0o600 }).then(() => truncate(file, sizeBytes));
    await runTool("mke2fs", ["-q", "-F", "-t", "ext4", file], { signal, timeout: 0 });
  }
}

async function prepareRoot(task: Task, signal: AbortSignal): Promise<void> {
  const { image: named, resources } = task.template;
  const [root, volume] = [rootDisk(task), rootVolume(task)];
  if (named === undefined || root === null) {
    if (volume !== undefined) throw new Error(`the volume ${volume.name} at "/" needs an image to copy: name one`);
    return;
  }
  if (!("digest" in named)) throw new Error("a machine cannot boot from a registry: name a raw or qcow2 file as its image");
  if (volume?.isDevice === true ? !(await isBlank(root.file)) : existsSync(root.file)) return;
  const image = await inspectImage(artifactPath(task, named), named.name);
  if (volume !== undefined && image.sizeBytes > volume.sizeBytes)
    throw new Error(
      `${named.name} does not fit the volume ${volume.name}: give it ${Math.ceil(image.sizeBytes / MiB)} MiB or more`,
    );
  const sizeBytes = Math.ceil(Math.max(image.sizeBytes, volume?.sizeBytes ?? resources.diskBytes) / MiB) * MiB;
  const draft = `${volume?.isDevice === true ? scratchDisk(task) : root.file}.new`;
  try {
    if (root.format === "raw")
      await runTool("qemu-img", ["convert", "-t", "writeback", "-f", image.format, "-O", "raw", image.file, draft], {
        signal,
        timeout: 0,
      });
    else
      await runTool("qemu-img", ["create", "-f", "qcow2", "-F", image.format, "-b", image.file, draft, `${sizeBytes}`], {
        signal,
        timeout: 0,
      });
    if (volume?.isDevice === true) return await copyToDevice(draft, root.file, signal);
    if (root.format === "raw") await truncate(draft, sizeBytes);
    await rename(draft, root.file);
  } finally {
    await rm(draft, { force: true });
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

/** A qcow2 header can name any file of the node, so QEMU opens none that is unchecked. Offsets: QEMU's docs/interop/qcow2. */
async function inspectImage(file: string, name: string): Promise<Image> {
  const head = await headOf(file);
  const [other] = Object.entries(otherFormats).find(([, magic]) => head.toString("hex", 0, 8).startsWith(magic)) ?? [];
  if (other !== undefined) throw new Error(`${name} has the format ${other}: unpack or convert it to raw or qcow2`);
  if (head.toString("latin1", 0, 4) !== "QFI\xfb") return { file, format: "raw", sizeBytes: (await stat(file)).size };
  const hasDataFile = head.readUInt32BE(4) >= 3 && (head.readBigUInt64BE(72) & 4n) !== 0n;
  if (hasDataFile || head.readBigUInt64BE(8) !== 0n)
    throw new Error(
      `${name} names a ${hasDataFile ? "data" : "backing"} file: make one file of both with qemu-img convert -O qcow2`,
    );
  return { file, format: "qcow2", sizeBytes: Number(head.readBigUInt64BE(24)) };
}

/** The UUID in an ext4 superblock. */
export const fileSystemId = async (file: string): Promise<string> =>
  (await headOf(file)).toString("hex", 0x468, 0x478).replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");

const isBlank = async (file: string): Promise<boolean> => !existsSync(file) || (await headOf(file)).every((byte) => byte === 0);

async function headOf(file: string): Promise<Buffer> {
  const handle = await open(file);
  try {
    return (await handle.read(Buffer.alloc(headBytes), 0, headBytes, 0)).buffer;
  } finally {
    await handle.close();
  }
}
