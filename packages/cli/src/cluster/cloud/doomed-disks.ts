/** Which cloud disks `aether cluster destroy` deletes. They outlive the machines, so each stays unless the consent names all that is on it. */
import type { CloudName } from "@aether/core/internal/config/cloud-settings";
import type { VendorDisk } from "@aether/cloud/internal/contract/disks";
import { diskAtLocation } from "@aether/core/internal/storage/cloud-disk/order";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { withClusterNamed } from "../../base/context/connection.ts";
import { allItems } from "../../base/context/list-items.ts";
import { orNull } from "../../base/placement/read.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { confirmedVolumes } from "../../base/terminal/confirm-stakes.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { DoomedCluster } from "../provision/destruction.ts";
import { diskIdOf, diskText } from "./disks.ts";
import { monthlyText, type DiskPrice } from "./prices.ts";

type NamedVolume = Pick<VolumeShown, "id" | "fullName" | "location">;

export interface DiskFate {
  readonly disk: VendorDisk;
  /** Null if no quorum has listed them. */
  readonly volumes: readonly string[] | null;
  readonly isDeleted: boolean;
}

export interface DiskConsent {
  readonly isForAll: boolean;
  /** Of volumes and disks. */
  readonly names: readonly string[];
}

export function readDiskConsent({ call }: DoomedCluster): DiskConsent {
  if (call.switched("machines-only")) return { isForAll: false, names: [] };
  return { isForAll: call.switched("volumes"), names: confirmedVolumes(call) };
}

/** One member's own list could lack a disk's newest volume, so a quorum must answer. */
export async function readVolumes({ shell, name }: DoomedCluster): Promise<readonly NamedVolume[] | null> {
  const listed = await orNull(withClusterNamed(shell.home, name, ({ api }) => allItems(api, volumesRoute, { timeoutMs: 5_000 })));
  return listed?.items ?? null;
}

export function decideFate(disk: VendorDisk, all: readonly NamedVolume[] | null, { isForAll, names }: DiskConsent): DiskFate {
  const id = diskIdOf(disk);
  const volumes = all?.filter(({ location }) => diskAtLocation(location) === id) ?? [];
  const isNamed = (volume: NamedVolume): boolean => names.includes(volume.id) || names.includes(volume.fullName ?? volume.id);
  const isDeleted = isForAll || names.includes(id) || (volumes.length > 0 && volumes.every(isNamed));
  return { disk, volumes: all && volumes.map((volume) => volume.fullName ?? volume.id), isDeleted };
}

/** Empty, or lines that end with a line feed. */
export function formatFates(fates: readonly DiskFate[], price: DiskPrice): string {
  const lines = fates.map(({ disk, volumes, isDeleted }) => {
    const holds = volumes === null ? `the data of ${disk.labels["aether-owner"]}` : volumes.join(", ") || "no volume";
    return `The ${diskText(disk)}, with ${printable(holds)}, at ${monthlyText(price, disk.sizeGiB)}, ${isDeleted ? "is deleted" : "stays"}.\n`;
  });
  return lines.join("");
}

/** For the result. Empty if no disk stays. */
export function formatKeptDisks(fates: readonly DiskFate[], price: DiskPrice, provider: CloudName): string {
  const kept = fates.filter(({ isDeleted }) => !isDeleted).map(({ disk }) => disk);
  if (kept.length === 0) return "";
  const sizeGiB = kept.reduce((sum, disk) => sum + disk.sizeGiB, 0);
  const ids = printable(kept.map(diskIdOf).join(","));
  const hint = `to delete them: aether cloud orphans FILE --delete-disk ${ids}`;
  const disks = `\nits disks stay, at ${monthlyText(price, sizeGiB)}, and a rebuild adopts them; ${hint}`;
  // Azure deletes a resource group with all that is in it.
  const group = "\ntheir resource group stays too; if Aether made it, delete it after them: aether cloud orphans FILE --delete";
  return provider === "azure" ? disks + group : disks;
}

export const showFate = ({ disk, volumes, isDeleted }: DiskFate, { monthlyPerGiB, currency }: DiskPrice) => ({
  id: diskIdOf(disk),
  name: disk.name,
  sizeGiB: disk.sizeGiB,
  volumes,
  isDeleted,
  monthly: monthlyPerGiB === null ? null : { amount: monthlyPerGiB * disk.sizeGiB, currency },
});
