/** From a policy's layout to partitions, and from partitions to fstab(5). */
import { randomUUID } from "node:crypto";
import type { DiskLayout } from "@aether/core/internal/metal/objects/objects";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { espName } from "../../host/boot/esp.ts";
import type { FoundDisk } from "../../host/hardware/disks.ts";
import { espType, type Partition } from "../../host/hardware/gpt.ts";
import { InstallFault } from "../fault.ts";

export const mib = 2 ** 20;

export interface DataPartition extends Partition {
  readonly filesystem: "ext4" | "swap" | "none";
  readonly mount: string | undefined;
}

export interface Layout {
  readonly esp: Partition;
  readonly root: Partition;
  readonly data: readonly DataPartition[];
}

const types = { linux: "0fc63daf-8483-4772-8e79-3d69d8477de4", swap: "0657fd6d-a4ab-43c4-84e5-0933c84b4f4f" };

/** The last MiB is left to the backup table. */
export const usableEnd = (diskBytes: number): number => (Math.floor(diskBytes / mib) - 1) * mib;

export const newPartition = (number: number, name: string, type: string, start: number, bytes: number): Partition => ({
  number,
  name,
  type,
  start,
  bytes,
  uuid: randomUUID(),
  attributes: 0n,
});

/** FAT32 needs 65,525 clusters and its tables. With fewer, mkfs.vfat only warns, and firmware may take the file system for a FAT16. */
const fat32SectorsMin = 66_600;

/** Whole MiB each. The one partition without a size gets what the others leave. The ESP grows to what FAT32 needs. */
export function planLayout({ espBytes, rootBytes, partitions }: DiskLayout, disk: FoundDisk, espUuid: string): Layout {
  const diskBytes = disk.facts.bytes;
  const espBytesMin = Math.ceil((fat32SectorsMin * disk.sectorBytes) / mib) * mib;
  const sizes = [Math.max(espBytes, espBytesMin), rootBytes, ...partitions.map(({ sizeBytes }) => sizeBytes)].map(
    (bytes) => bytes && Math.floor(bytes / mib) * mib,
  );
  const rest = sizes.reduce<number>((left, bytes) => left - (bytes ?? 0), usableEnd(diskBytes) - mib);
  const open = sizes.filter((bytes) => bytes === undefined).length;
  if (open > 1 || rest < open * mib)
    throw new InstallFault(`the layout does not fit a disk of ${bytesText(diskBytes)}`, "change `layout` in the disk policy");
  let number = 0;
  let end = mib;
  const next = (name: string, type: string): Partition => {
    const bytes = sizes[number] ?? rest;
    return newPartition(++number, name, type, (end += bytes) - bytes, bytes);
  };
  return {
    esp: { ...next(espName, espType), uuid: espUuid },
    root: next(`aether-root-${randomUUID().slice(0, 8)}`, types.linux),
    data: partitions.map(({ label, filesystem, mount }) => ({
      ...next(label, filesystem === "swap" ? types.swap : types.linux),
      filesystem,
      mount,
    })),
  };
}

/** Outer folders first. The ESP is left unmounted, so that a power cut never finds it dirty. */
export function fstab({ esp, root, data }: Layout): string {
  const mounted = data.filter(({ filesystem, mount }) => filesystem === "ext4" && mount !== undefined);
  const lines = [
    `PARTUUID=${root.uuid} / ext4 defaults 0 1`,
    `PARTUUID=${esp.uuid} /efi vfat noauto,umask=077 0 0`,
    ...mounted
      .toSorted((a, b) => (a.mount ?? "").length - (b.mount ?? "").length)
      .map(({ uuid, mount }) => `PARTUUID=${uuid} ${mount} ext4 defaults 0 2`),
    ...data.filter(({ filesystem }) => filesystem === "swap").map(({ uuid }) => `PARTUUID=${uuid} none swap defaults 0 0`),
  ];
  return `${lines.join("\n")}\n`;
}
