/** Captures a job's folder in passes (../capture/folder-capture.ts), and refuses before any hook or pause what cannot succeed. */
import { join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import { formatBackupPath } from "@aether/core/internal/storage/job/backup-path";
import { busyFileRemedy } from "@aether/core/internal/storage/job/limits";
import type { Consistency } from "@aether/core/internal/storage/job/shapes";
import { runTool } from "../../workloads/runtime/tool.ts";
import type { Difference } from "../capture/changes.ts";
import type { FirstPass } from "../capture/first-pass.ts";
import { FolderCapture, type Captured } from "../capture/folder-capture.ts";
import { inFolder, inFolderWithoutLinks, type Inode } from "../capture/tree.ts";
import { mayBeInMemory } from "../drivers/in-memory.ts";
import { reserveOf, roomIn } from "./disk-space-guard.ts";
import type { Job } from "./job.ts";
import { captureMoment } from "./moment.ts";

/** A forecast that is younger than this, or than its own search, is not worth another search. */
const freshMs = 1_000;

/** From this length on, the cluster warns of the file that causes a pause. */
const longPauseMs = 3_000;

/** How a program enters the live folder. A tenant's links must not lead it to the node's files. */
export const entranceOf = ({ order }: Job): string => (order.tenant === null ? inFolder : inFolderWithoutLinks);

/** If not, the whole folder is copied in the pause. A machine's disk is one file that has always changed. */
export async function canReadInPasses(job: Job): Promise<boolean> {
  const folder = await job.place();
  if (job.order.machine || (await mayBeInMemory(folder))) return false;
  return job.order.tenant === null || succeeds(runTool("sh", ["-c", inFolderWithoutLinks, folder, "true"]));
}

/** Call it just before the first pass. `scratch` is an empty folder beside the volume. */
export async function beginCapture(job: Job, scratch: string, exclude: readonly string[]): Promise<FolderCapture> {
  return FolderCapture.begin({
    source: { path: await job.place(), enter: entranceOf(job), exclude, signal: job.signal },
    scratch,
    async withRoom(bytes, largest, copy) {
      const { freeBytes, totalBytes } = await roomIn(scratch);
      const spareBytes = Math.max(0, freeBytes - reserveOf(totalBytes));
      if (bytes > spareBytes && !(await hasReflinks(scratch))) {
        reportBusyFile(job, largest);
        const room = `need ${bytesText(bytes)}, and its disk can spare ${bytesText(spareBytes)}`;
        throw new Error(
          `the changes of ${job.order.volume} ${room}; the largest is ${describe(largest)}; make room, or ${busyFileRemedy}`,
        );
      }
      await job.withRoom(copy);
    },
  });
}

export async function endCapture(
  job: Job,
  capture: FolderCapture,
  firstPass: FirstPass,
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
    async prepare() {
      const hasHook = before !== undefined;
      if (hasHook || performance.now() - forecastAt > Math.max(freshMs, pauseMs)) await catchUp();
    },
    take: async (pauseEnded) => void (difference = await capture.takeLastChanges(pauseEnded)),
  });
  return { ...(await capture.finish(firstPass, difference!)), consistency };
}

function pauseTooLong({ order }: Job, pauseMs: number, busyFile: Inode | undefined): Error {
  const needed = spanText(Math.ceil(pauseMs / 1_000) * 1_000);
  const fact = `${order.volume} would need a pause of ${needed}, and max_pause is ${spanText(order.policy.maxPauseMs)}`;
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
