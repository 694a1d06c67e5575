/** Holds a job back until the cloud disks of its volumes are mounted, as when a restore is the first to use a new disk. */
import { setTimeout as sleep } from "node:timers/promises";
import { diskPollMs, diskWaitMsMax, type FindAwaitedDisk } from "../cloud-disks/wait.ts";
import { readsOnlyRepository, writtenBy, type Job } from "./job.ts";

/** What fits into a job's progress. */
const stepCharsMax = 100;
const cancelledPollsMax = 4;

export async function awaitDisks(
  { order, signal, reportProgress }: Job,
  findAwaitedDisk: FindAwaitedDisk | undefined,
): Promise<void> {
  if (readsOnlyRepository(order)) return;
  const deadline = performance.now() + diskWaitMsMax;
  for (let polls = 0; ; polls++) {
    const disk = findAwaitedDisk?.(writtenBy(order));
    if (disk === undefined) return;
    // A new agent needs a moment to check a mounted disk, and a cancelled job must still undo its earlier attempt there.
    if (polls >= cancelledPollsMax) signal.throwIfAborted();
    if (performance.now() > deadline) throw new Error(`it has waited too long for ${disk}`);
    reportProgress({ step: `waiting for ${disk}`.slice(0, stepCharsMax).toWellFormed() });
    await sleep(diskPollMs);
  }
}
