/**
 * Plugs attached volumes into a QEMU machine, and takes them out (docs/internals/storage.md). Each step asks QEMU what it has,
 * so it can be repeated. A machine that starts or arrives gets the same devices by its command line.
 */
import { serialOf } from "@aether/core/internal/workloads/placement/machine-record";
import { failureMessage } from "../tool.ts";
import { refuseRawUse } from "./disk-in-use.ts";
import { lendToEngine } from "./engine-user.ts";
import { withMonitor, type Monitor } from "./monitor.ts";
import { askGuestAgent, readGuestPorts } from "./qmp.ts";
import type { PluggedDisk } from "./disks.ts";

/**
 * q35 takes no device on its root bus while it runs. Behind a bridge the guest hears of them by ACPI, and needs only virtio-blk.
 * SCSI would allow more disks, but removes a disk without asking the guest.
 */
const bridge = "plugs";
export const bridgeDevice = `pci-bridge,id=${bridge},chassis_nr=1,shpc=off,mem-reserve=2M,pref64-reserve=2M`;
/**
 * OVMF ignores those reservations, and gives an empty bridge no addresses, so Linux cannot use a disk that is plugged in later. With this
 * device in the slot that no disk takes, it opens windows of at least 1 MiB. A disk needs 20 KiB.
 */
export const rngBehindBridge = ["-device", `virtio-rng-pci,id=rng,bus=${bridge},addr=0x0,disable-legacy=on`];

const timesMs = { monitor: 30_000, guestAgent: 10_000, release: 3_000 };

const nodeOf = ({ drive, format, isDevice }: PluggedDisk, filename: string) => ({
  "node-name": drive,
  driver: format,
  discard: "unmap",
  file: { driver: isDevice ? "host_device" : "file", filename, discard: "unmap" },
});

/** A legacy device would need I/O ports, of which the bridge has too few. */
const deviceOf = ({ drive, volume, plug }: PluggedDisk) => ({
  id: `${drive}-device`,
  drive,
  bus: bridge,
  addr: `0x${plug.slot.toString(16)}`,
  serial: serialOf(volume),
  werror: "enospc",
  "disable-legacy": "on",
});

export function pluggedDiskOptions(disk: PluggedDisk): string[] {
  const properties = Object.entries(deviceOf(disk)).map(([key, value]) => `${key}=${value}`);
  return ["-blockdev", JSON.stringify(nodeOf(disk, disk.file)), "-device", ["virtio-blk-pci", ...properties].join(",")];
}

/** `prepare` makes the disk's file. It is not called while QEMU has that open: then QEMU grows it, and tells the guest. */
export async function plugDisk(runFolder: string, disk: PluggedDisk, prepare: () => Promise<void>): Promise<void> {
  const seen = await withQmp(runFolder, (monitor) => inspect(monitor, disk));
  if (!seen.hasBridge) throw new Error("an earlier release has started the machine; restart it once");
  if (seen.isOpen && seen.bytes < wholeSectors(disk.sizeBytes))
    await withQmp(runFolder, (monitor) =>
      monitor.ask("block_resize", { "node-name": disk.drive, size: wholeSectors(disk.sizeBytes) }),
    );
  if (seen.hasDevice) return;
  if (!seen.isOpen) await prepare();
  await withQmp(runFolder, async (monitor) => {
    if (!seen.isOpen) await lendToEngine(runFolder, disk.file, (filename) => monitor.ask("blockdev-add", nodeOf(disk, filename)));
    await monitor.ask("device_add", { driver: "virtio-blk-pci", ...deviceOf(disk) });
  });
}

/** Resolves when QEMU has closed the disk. It rejects with the reason while the guest holds on to it. */
export async function unplugDisk(runFolder: string, disk: PluggedDisk, force: boolean): Promise<void> {
  const { hasDevice, isOpen } = await withQmp(runFolder, (monitor) => inspect(monitor, disk));
  // Linux gives up a disk when it is asked to, also under a mounted file system, swap or a program that has it open.
  if (hasDevice && !force) await refuseInUse(runFolder, disk);
  await withQmp(runFolder, async (monitor) => {
    if (hasDevice) await removeDevice(monitor, deviceOf(disk).id);
    if (isOpen) await monitor.ask("blockdev-del", { "node-name": disk.drive });
  });
}

export const wholeSectors = (bytes: number): number => Math.floor(bytes / 512) * 512;

const withQmp = <T>(runFolder: string, work: (monitor: Monitor) => Promise<T>): Promise<T> =>
  withMonitor(runFolder, "qmp", AbortSignal.timeout(timesMs.monitor), work);

interface BlockNode {
  readonly "node-name": string;
  readonly image: { readonly "virtual-size": number };
}

async function inspect(monitor: Monitor, disk: PluggedDisk) {
  const devices = await monitor.ask<readonly { readonly name: string }[]>("qom-list", { path: "/machine/peripheral" });
  const nodes = await monitor.ask<readonly BlockNode[]>("query-named-block-nodes", { flat: true });
  const own = nodes.find((node) => node["node-name"] === disk.drive);
  return {
    hasBridge: devices.some(({ name }) => name === bridge),
    hasDevice: devices.some(({ name }) => name === deviceOf(disk).id),
    isOpen: own !== undefined,
    bytes: own?.image["virtual-size"] ?? 0,
  };
}

/** QEMU only asks the guest. One that is booting misses the request, so each attempt repeats it. */
async function removeDevice(monitor: Monitor, id: string): Promise<void> {
  // QEMU also refuses while an earlier request is open, and when the device has just gone. So only the outcome counts.
  const refusal = await failureMessage(monitor.ask("device_del", { id }));
  const giveUpAt = performance.now() + timesMs.release;
  const isGone = (drives: readonly { readonly qdev?: string }[]): boolean =>
    drives.every(({ qdev }) => qdev?.split("/").includes(id) !== true);
  const drives = await monitor.watch<Parameters<typeof isGone>[0]>(
    "query-block",
    (all) => isGone(all) || performance.now() > giveUpAt,
    100,
  );
  if (isGone(drives)) return;
  const why = refusal === null ? "" : ` (${refusal})`;
  throw new Error(`the guest was asked to release it, and has not${why}; a restart of the machine takes it out`);
}

interface FileSystem {
  readonly mountpoint: string;
  readonly disk: readonly { readonly "pci-controller"?: { readonly bus: number; readonly slot: number } }[];
}

/** Without a guest agent nobody can tell, and the guest's kernel alone decides. The buses besides 0 have no other disks. */
async function refuseInUse(runFolder: string, { plug, volume }: PluggedDisk): Promise<void> {
  if (!(await readGuestPorts(runFolder, AbortSignal.timeout(timesMs.monitor))).hasGuestAgent) return;
  const mounts = (await askGuestAgent(runFolder, "guest-get-fsinfo", {}, AbortSignal.timeout(timesMs.guestAgent)).catch(() => {
    throw new Error("the guest agent does not say whether it is mounted");
  })) as readonly FileSystem[];
  const mount = mounts.find(({ disk }) => disk.some(({ "pci-controller": at }) => at?.slot === plug.slot && at.bus > 0));
  if (mount !== undefined) throw new Error(`the guest has it mounted at ${mount.mountpoint}`);
  await refuseRawUse(runFolder, serialOf(volume));
}
