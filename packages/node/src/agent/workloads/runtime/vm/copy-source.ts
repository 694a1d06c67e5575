/**
 * Finds the block node from which a replica's copy reads. A backup can take hours, so the copy runs beside it. The backup's job puts a filter
 * on top of the drive, and the copy's job puts its own between that and the disk. Each write passes both.
 */
import { listDrives, type Drive, type Monitor } from "./monitor.ts";

/** The jobs of backups and their targets, which have the same names: of a machine (frozen-disks.ts), and of one volume (disk-backup.ts). */
export const backupJobs = { frozenPrefix: "aether-frozen-", ofVolume: "aether-backup" } as const;

interface BlockNode {
  readonly "node-name": string;
  readonly image: { readonly "virtual-size": number; readonly "actual-size"?: number };
  readonly "dirty-bitmaps"?: Drive["bitmaps"];
}

/** What QEMU calls `parent` here is the node below. */
interface BlockStats {
  readonly "node-name"?: string;
  readonly parent?: BlockStats;
}

const isOfBackup = (name: string): boolean => name.startsWith(backupJobs.frozenPrefix) || name === backupJobs.ofVolume;

export async function findCopySource(
  monitor: Monitor,
  id: string,
): Promise<Pick<Drive, "node" | "bytes" | "allocatedBytes" | "bitmaps">> {
  const jobs = (await monitor.ask<readonly { readonly id: string }[]>("query-jobs")).map((job) => job.id);
  if (!jobs.every(isOfBackup)) throw new Error("the machine's disks are busy, as in a migration; the copy is tried again");
  const nodes = await monitor.ask<readonly BlockNode[]>("query-named-block-nodes", { flat: true });
  // An overlay that waits for its job would get the copy's filter as its backing file, and QEMU could then not start that job.
  if (nodes.some(({ "node-name": name }) => name.startsWith(backupJobs.frozenPrefix) && !jobs.includes(name)))
    throw new Error("a backup is about to begin or to end; the copy is tried again");
  const drive = (await listDrives(monitor)).find((each) => each.id === id);
  if (drive === undefined) throw new Error(`the machine has no drive ${id}`);
  if (drive.format !== "copy-before-write") return drive;

  const stats = await monitor.ask<readonly BlockStats[]>("query-blockstats");
  const below = stats.find((each) => each["node-name"] === drive.node)?.parent?.["node-name"];
  const disk = nodes.find((node) => node["node-name"] === below);
  if (disk === undefined) throw new Error("a backup has just ended; the copy is tried again");
  const { "virtual-size": bytes, "actual-size": allocatedBytes = bytes } = disk.image;
  return { node: disk["node-name"], bytes, allocatedBytes, bitmaps: disk["dirty-bitmaps"] ?? [] };
}
