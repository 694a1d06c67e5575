/** What happens to the disks of a running QEMU machine: they grow, or their storage is full. */
import { existsSync } from "node:fs";
import { firmwarePath } from "@aether/core/internal/workloads/spec/firmware";
import { isPlugged, isReader } from "@aether/core/internal/workloads/spec/storage";
import type { Task } from "../runtime.ts";
import { dropIncompleteOfDrive } from "./backup-bitmaps.ts";
import { driveOf } from "./disks.ts";
import { heldMarker } from "./hold.ts";
import { wholeSectors } from "./hot-plug.ts";
import { listDrives, withMonitor, type Monitor } from "./monitor.ts";
import { askMonitor } from "./qmp.ts";
import { isMirrored } from "@aether/core/internal/workloads/spec/drivers";

/** QEMU's state of a guest whose write has found no room. */
export const fullDiskState = "io-error";

/** `retry`: a write that fails again has done so after this time. If it takes longer, the next attempt finds the guest paused. */
const timesMs = { grow: 30_000, status: 2_000, retry: 300 };

/** QEMU makes a file grow itself, and only notices that a device has. Attached volumes grow in hot-plug.ts. */
export async function growDisks(task: Task, runFolder: string, growDevices: () => Promise<unknown>): Promise<void> {
  const drives = await withMonitor(runFolder, "qmp", AbortSignal.timeout(timesMs.status), listDrives);
  const growths = task.template.volumes.flatMap((entry) => {
    if (entry.path === firmwarePath || isMirrored(entry.driver) || isPlugged(entry) || isReader(entry)) return [];
    const drive = drives.find(({ id }) => id === driveOf(task, entry.name));
    const size = wholeSectors(entry.sizeBytes);
    return drive !== undefined && drive.bytes < size ? { "node-name": drive.node, size } : [];
  });
  if (growths.length > 0) await growDevices();
  for (const drive of drives)
    if (growths.some((growth) => growth["node-name"] === drive.node)) await dropIncompleteOfDrive(runFolder, drive);
  for (const growth of growths) await askMonitor(runFolder, "block_resize", AbortSignal.timeout(timesMs.grow), growth);
}

/**
 * Only the write itself shows whether there is room, for a thin pool or a file server as well as for a file system. So the guest goes on, and
 * QEMU pauses it again if the write fails. The connection keeps all others from the monitor meanwhile, so nobody sees it running.
 */
export function retryFullDisks(task: Task, runFolder: string): Promise<readonly string[]> {
  return withMonitor(runFolder, "qmp", AbortSignal.timeout(timesMs.status), async (monitor) => {
    if ((await monitor.ask<Status>("query-status")).status !== fullDiskState) return [];
    // The disks of a guest that is held for a snapshot must not change.
    if (!existsSync(heldMarker(runFolder)) && (await retryWrites(monitor))) return [];
    const drives = await monitor.ask<readonly BlockStatus[]>("query-block");
    const full = drives.filter((drive) => drive["io-status"] === "nospace");
    const names = full.map(({ device, inserted }) => nameDrive(task, device || inserted?.["node-name"]));
    return names.length > 0 ? names : ["a disk"];
  });
}

interface Status {
  readonly status: string;
}

interface BlockStatus {
  readonly device: string;
  readonly "io-status"?: string;
  readonly inserted?: { readonly "node-name": string };
}

/** True if the guest runs on. */
async function retryWrites(monitor: Monitor): Promise<boolean> {
  await monitor.ask("cont");
  const until = performance.now() + timesMs.retry;
  const isOver = ({ status }: Status): boolean => status === fullDiskState || performance.now() > until;
  return (await monitor.watch("query-status", isOver, 50)).status !== fullDiskState;
}

function nameDrive(task: Task, drive: string | undefined): string {
  const entry = task.template.volumes.find(({ name }) => driveOf(task, name) === drive);
  return entry === undefined ? "its root disk" : `its volume ${entry.volume ?? entry.name}`;
}
