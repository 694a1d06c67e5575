/** Captures a job's folder in passes (../capture/folder-capture.ts), and refuses before any hook or pause what cannot succeed. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import { formatBackupPath } from "@aether/core/internal/storage/job/backup-path";
import { busyFileRemedy } from "@aether/core/internal/storage/job/limits";
import type { Consistency } from "@aether/core/internal/storage/job/shapes";
import { removeFolder } from "../../workloads/runtime/remove-tree.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import type { Difference } from "../capture/changes.ts";
import type { FirstPass } from "../capture/first-pass.ts";
import { FolderCapture, type Captured, type CaptureSetting } from "../capture/folder-capture.ts";
import { secondPartIn } from "../capture/parts.ts";
import { inFolder, inFolderWithoutLinks, type Inode } from "../capture/tree.ts";
import { mayBeInMemory } from "../drivers/in-memory.ts";
import { diskOf, hasDisk } from "../drivers/limited-folder.ts";
import { clonesOf } from "../drivers/xfs-file.ts";
import { reserveOf, roomIn, whileRoomLasts } from "./disk-space-guard.ts";
import { nameIn, type Job } from "./job.ts";
import { captureMoment } from "./moment.ts";

/** A forecast that is younger than this, or than its own search, is not worth another search. */
const freshMs = 1_000;

/** From this length on, the cluster warns of the file that causes a pause. */
const longPauseMs = 3_000;

/** Smaller changes are copied in well under a second. */
const clonedBytesMin = 64 * 2 ** 20;

/** How a program enters the live folder. A tenant's links must not lead it to the node's files. */
export const entranceOf = ({ order }: Job): string => (order.tenant === null ? inFolder : inFolderWithoutLinks);

/** If not, the whole folder is copied in the pause. A machine's disk is one file that has always changed. */
export async function canReadInPasses(job: Job): Promise<boolean> {
  const folder = await job.place();
  if (job.order.machine || (await mayBeInMemory(folder))) return false;
  return job.order.tenant === null || succeeds(runTool("sh", ["-c", inFolderWithoutLinks, folder, "true"]));
}

/**
 * `work` calls `begin` just before the first pass. `scratch` is an empty folder beside the volume.
 *
 * A volume with a file system of its own has reflinks only inside that. There the copies take of its limit as the workload overwrites the
 * originals. So only large changes go there, and the signal of the job that `work` gets aborts before the volume is full.
 */
export async function withCapture(
  job: Job,
  scratch: string,
  exclude: readonly string[],
  work: (job: Job, begin: () => Promise<FolderCapture>) => Promise<void>,
): Promise<void> {
  const place = await job.place();
  const ownDisk = hasDisk(place) ? diskOf(place) : undefined;
  let inside: string | undefined;
  async function chooseFolder(bytes: number): Promise<string> {
    if (ownDisk === undefined || bytes < clonedBytesMin) return secondPartIn(scratch);
    const { freeBytes, totalBytes } = await roomIn(place);
    if (freeBytes < 2 * reserveOf(totalBytes)) return secondPartIn(scratch);
    inside = clonesOf(ownDisk);
    return join(inside, randomUUID());
  }
  const withRoom: CaptureSetting["withRoom"] = async (bytes, largest, copy) => {
    if (inside !== undefined) return copy(job.signal);
    await refuseWithoutRoom(job, scratch, bytes, largest);
    await job.withRoom(copy);
  };
  const guarded = async (full: AbortSignal): Promise<void> => {
    const signal = AbortSignal.any([job.signal, full]);
    const source = { path: place, enter: entranceOf(job), exclude, signal };
    try {
      await work({ ...job, signal }, () => FolderCapture.begin({ source, scratch, chooseFolder, withRoom }));
    } finally {
      if (inside !== undefined) await removeFolder(inside);
      inside = undefined;
    }
  };
  const measure = async () => (inside === undefined ? null : roomIn(place));
  await whileRoomLasts(measure, guarded, `${nameIn(job.order)}, where the copies of changed files lie; raise its size`);
}

async function refuseWithoutRoom(job: Job, scratch: string, bytes: number, largest: Inode): Promise<void> {
  const { freeBytes, totalBytes } = await roomIn(scratch);
  const spareBytes = Math.max(0, freeBytes - reserveOf(totalBytes));
  if (bytes <= spareBytes || (!hasDisk(await job.place()) && (await hasReflinks(scratch)))) return;
  reportBusyFile(job, largest);
  const room = `need ${bytesText(bytes)}, and its disk can spare ${bytesText(spareBytes)}`;
  throw new Error(
    `the changes of ${nameIn(job.order)} ${room}; the largest is ${describe(largest)}; make room, or ${busyFileRemedy}`,
  );
}

/** `afterHooks` runs before the last changes are searched. */
export async function endCapture(
  job: Job,
  capture: FolderCapture,
  firstPass: FirstPass,
  afterHooks?: () => Promise<void>,
): Promise<Captured & { readonly consistency: Consistency }> {
  const { maxPauseMs, before } = job.order.policy;
  let forecastAt = 0;
  let difference: Difference | undefined;
  async function catchUp(): Promise<number> {
    job.reportProgress({ step: "copying what has changed meanwhile" });
    let forecast = await capture.catchUp(firstPass);
    // The first pass may have pushed the inodes out of memory. The search in the pause finds them there again.
    if (forecast.pauseMs > maxPauseMs && forecast.busyFile === undefined) forecast = await capture.catchUp(firstPass);
    const { pauseMs, busyFile } = forecast;
    if (busyFile !== undefined && pauseMs > Math.min(longPauseMs, maxPauseMs)) reportBusyFile(job, busyFile);
    // Without a writer only the set's other volumes are paused, and their own limit counts.
    if (pauseMs > maxPauseMs && job.writer() !== undefined) throw pauseTooLong(job, pauseMs, busyFile);
    forecastAt = performance.now();
    return pauseMs;
  }
  const pauseMs = await catchUp();
  const consistency = await captureMoment(job, {
    isRepeatable: true,
    async prepare() {
      await afterHooks?.();
      const hasHook = before !== undefined;
      if (hasHook || performance.now() - forecastAt > Math.max(freshMs, pauseMs)) await catchUp();
    },
    take: async (pauseEnded) => void (difference = await capture.takeLastChanges(pauseEnded)),
  });
  return { ...(await capture.finish(firstPass, difference!)), consistency };
}

function pauseTooLong({ order }: Job, pauseMs: number, busyFile: Inode | undefined): Error {
  const needed = spanText(Math.ceil(pauseMs / 1_000) * 1_000);
  const fact = `${nameIn(order)} would need a pause of ${needed}, and max_pause is ${spanText(order.policy.maxPauseMs)}`;
  if (busyFile !== undefined) return new Error(`${fact}: ${describe(busyFile)} keeps changing; ${busyFileRemedy}`);
  return new Error(`${fact}: its files take that long to search; raise max_pause, or move it to a disk with snapshots`);
}

function reportBusyFile({ order, outcome }: Job, file: Inode): void {
  if (order.inPasses === true) outcome.busyFile = { path: shownPath(file), bytes: file.usedBytes };
}

const shownPath = ({ path }: Inode): string => formatBackupPath(path.slice(0, 100));
const describe = (file: Inode): string => `${shownPath(file)} (${bytesText(file.usedBytes)})`;

/** A copy by reflinks takes no room. */
function hasReflinks(folder: string): Promise<boolean> {
  return succeeds(runTool("sh", ["-c", 'echo >"$0" && cp --reflink=always -- "$0" "$0.copy"', join(folder, "probe")]));
}
