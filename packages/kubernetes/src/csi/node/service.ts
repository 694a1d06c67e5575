/** The Node service. It keeps no state and has no credentials for Aether: all is read from the disks and from the table of mounts. */
import { lstat, mkdir, rmdir, statfs, unlink, writeFile } from "node:fs/promises";
import { basename, isAbsolute } from "node:path";
import { pluggedDisksMax } from "@aether/core/internal/workloads/placement/machine-record";
import { Locks } from "../protocol/calls.ts";
import { accessModes, checkCapability, CsiError, required } from "../protocol/messages.ts";
import type { CapacityRange, VolumeCapability } from "../protocol/messages.ts";
import { topologyKeys } from "../protocol/names.ts";
import type { Handler, Service } from "../protocol/server.ts";
import { awaitDisk, findDisk, type Disk } from "./disks.ts";
import { growFileSystem, prepareFileSystem } from "./file-system.ts";
import type { Machine } from "./machine.ts";
import { findMount, isDeviceOf, isFileSystemOf, listMounts, mount, unmount, type Mount } from "./mounts.ts";

/** Each call gets the fields that wire.ts lists for it. */
interface Request {
  readonly volumeId: string;
  readonly stagingTargetPath: string;
  readonly targetPath: string;
  readonly volumePath: string;
  readonly volumeCapability: VolumeCapability | null;
  readonly capacityRange: CapacityRange | null;
  readonly readonly: boolean;
}

const capabilities = { STAGE_UNSTAGE_VOLUME: 1, GET_VOLUME_STATS: 2, EXPAND_VOLUME: 3, SINGLE_NODE_MULTI_WRITER: 5 };
const units = { bytes: 1, inodes: 2 };

export function nodeService(readMachine: () => Promise<Machine>): Service {
  const locks = new Locks();
  const alone =
    (call: (request: Request, signal: AbortSignal) => Promise<object | void>): Handler<Request> =>
    async (request, signal) =>
      (await locks.hold([required(request.volumeId, "a volume id")], () => call(request, signal))) ?? {};
  return {
    NodeGetCapabilities: () => ({ capabilities: Object.values(capabilities).map((type) => ({ rpc: { type } })) }),
    async NodeGetInfo() {
      const { instance, node } = await readMachine();
      const segments = { [topologyKeys.node]: node, [topologyKeys.instance]: instance };
      return { nodeId: instance, maxVolumesPerNode: pluggedDisksMax, accessibleTopology: { segments } };
    },
    NodeStageVolume: alone(stage),
    NodeUnstageVolume: alone(({ stagingTargetPath }) => unmount(checkPath(stagingTargetPath, "a staging path"))),
    NodePublishVolume: alone(publish),
    NodeUnpublishVolume: alone(unpublish),
    NodeExpandVolume: alone(expand),
    NodeGetVolumeStats: measure,
  };
}

function checkPath(path: string, field: string): string {
  if (isAbsolute(required(path, field))) return path;
  throw new CsiError("INVALID_ARGUMENT", `${path} is not absolute`);
}

async function stage(request: Request, signal: AbortSignal): Promise<void> {
  const path = checkPath(request.stagingTargetPath, "a staging path");
  const { mount: asked, accessMode } = checkCapability(request.volumeCapability);
  const disk = await awaitDisk(request.volumeId, signal);
  const found = await findMount(path);
  if (found !== undefined && (asked === null || !isFileSystemOf(found, disk)))
    throw new CsiError("ALREADY_EXISTS", `something else is mounted at ${path}`);
  if (asked === null) return;
  if (found === undefined) {
    const isReadOnly = accessMode?.mode === accessModes.reader || asked.mountFlags.includes("ro");
    // Then it is in use, and e2fsck must not touch it.
    if (!(await listMounts()).some((each) => isFileSystemOf(each, disk))) await prepareFileSystem(disk, isReadOnly);
    await mkdir(path, { recursive: true });
    await mount(disk.path, path, asked.mountFlags, "ext4");
  }
  // A volume from a snapshot may be larger than the file system that it got.
  if ((await findMount(path))?.isReadOnly === false) await growFileSystem(disk);
}

async function publish(request: Request, signal: AbortSignal): Promise<void> {
  const path = checkPath(request.targetPath, "a target path");
  const { mount: asked, accessMode } = checkCapability(request.volumeCapability);
  const staging = request.stagingTargetPath;
  if (staging === "") throw new CsiError("FAILED_PRECONDITION", "the request lacks a staging path");
  const disk = await awaitDisk(request.volumeId, signal);
  const staged = await findMount(staging);
  const found = await findMount(path);
  const isOwn = (each: Mount): boolean => (asked === null ? isDeviceOf : isFileSystemOf)(each, disk);
  // A pod that got the empty folder would write to the machine's root disk.
  if (asked !== null && (staged === undefined || !isOwn(staged)))
    throw new CsiError("FAILED_PRECONDITION", `volume ${disk.volume} is not staged at ${staging}`);
  const isReadOnly = request.readonly || accessMode?.mode === accessModes.reader || staged?.isReadOnly === true;
  if (found !== undefined && isOwn(found) && found.isReadOnly === isReadOnly) return;
  if (found !== undefined) throw new CsiError("ALREADY_EXISTS", `${path} is published in another way`);
  // The table shows the staging path twice where the kubelet's folder is a bind mount itself.
  const other = (await listMounts()).find((each) => isOwn(each) && basename(each.path) !== basename(staging));
  if (other !== undefined && accessMode?.mode !== accessModes.multiWriter)
    throw new CsiError("FAILED_PRECONDITION", `volume ${disk.volume} is published at ${other.path}, and has one user at a time`);
  await (asked === null ? writeFile(path, "", { flag: "a", mode: 0o600 }) : mkdir(path, { recursive: true, mode: 0o750 }));
  await mount(asked === null ? disk.path : staging, path, ["bind", ...(asked?.mountFlags ?? []), ...(isReadOnly ? ["ro"] : [])]);
}

/** Only an empty folder is removed. */
async function unpublish({ targetPath }: Request): Promise<void> {
  await unmount(checkPath(targetPath, "a target path"));
  const left = await lstat(targetPath).catch(() => undefined);
  if (left !== undefined) await (left.isDirectory() ? rmdir(targetPath) : unlink(targetPath));
}

async function expand(request: Request, signal: AbortSignal): Promise<object> {
  const { isBlock } = await locate(request);
  const disk = await awaitDisk(request.volumeId, signal, request.capacityRange?.requiredBytes);
  if (!isBlock) await growFileSystem(disk);
  return { capacityBytes: disk.bytes };
}

async function measure(request: Request): Promise<object> {
  const { disk, isBlock } = await locate(request);
  if (isBlock) return { usage: [{ unit: units.bytes, total: disk.bytes }] };
  const { bsize, blocks, bfree, bavail, files, ffree } = await statfs(request.volumePath);
  return {
    usage: [
      { unit: units.bytes, total: blocks * bsize, used: (blocks - bfree) * bsize, available: bavail * bsize },
      { unit: units.inodes, total: files, used: files - ffree, available: ffree },
    ],
  };
}

async function locate({ volumeId, volumePath }: Request): Promise<{ readonly disk: Disk; readonly isBlock: boolean }> {
  const id = required(volumeId, "a volume id");
  const path = required(volumePath, "a volume path");
  const [disk, found] = await Promise.all([findDisk(id), findMount(path)]);
  if (disk === undefined || found === undefined || !(isFileSystemOf(found, disk) || isDeviceOf(found, disk)))
    throw new CsiError("NOT_FOUND", `volume ${id} is not at ${path}`);
  return { disk, isBlock: isDeviceOf(found, disk) };
}
