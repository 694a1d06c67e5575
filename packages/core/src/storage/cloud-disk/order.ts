/**
 * What the leader and an agent tell each other about a cloud disk (docs/internals/storage.md). It loads no Effect.
 *
 * The node that the disk is attached to gets one order at a time, and answers each with a report that names the order's `round`:
 * 1. `format`: make the file system, with this UUID, unless the device has it already. Mount nothing. The answer is `formatted`.
 * 2. `mount`: mount the file system of this UUID, grow it with its device, and never format. The answer is `mounted`.
 * 3. `release`: unmount it. The answer is `released`, and the leader then detaches the disk.
 * The log has recorded the format before any data is written, so no disk with data is ever ordered to be formatted.
 */
import type { Epoch } from "../../kernel/view.ts";

export interface CloudDiskOrder {
  readonly step: "format" | "mount" | "release";
  readonly round: Epoch;
  /** Of the file system. It is the device's identity. */
  readonly uuid: string;
  /** Where the device may appear, the surest path first. */
  readonly devices: readonly string[];
  /** The device's size at the vendor. */
  readonly sizeGiB: number;
}

/** `waiting`: the order is not carried out yet. `missing`: the same, because the node has no such device. */
export const cloudDiskStates = ["waiting", "missing", "formatted", "mounted", "released"] as const;

export interface CloudDiskReport {
  readonly round: Epoch;
  readonly state: (typeof cloudDiskStates)[number];
  /** While it is mounted. Each change of a report is an event, so the figures follow only steps of a twentieth of the disk. */
  readonly usage?: { readonly usedBytes: number; readonly totalBytes: number; readonly isEmpty: boolean };
  readonly fault: string | null;
}

const mountsFolder = "/var/lib/aether-disks";

/** Where every node mounts the disk. It is the `location` of the disk's volumes, whose driver is `cloud`. */
export const locationOfDisk = (disk: string): string => `${mountsFolder}/${disk}`;

export const diskAtLocation = (location: string | undefined): string | undefined =>
  location?.startsWith(`${mountsFolder}/`) === true ? location.slice(mountsFolder.length + 1) : undefined;
