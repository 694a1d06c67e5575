/** Jobs on the snapshots that a volume's driver keeps. */
import type { Consistency } from "@aether/core/internal/storage/job/shapes";
import { hasNewWriter, whileAllPaused, type Writer } from "../replication/pause.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { noSnapshot } from "../drivers/content.ts";
import { refuseIfLow, refuseRollBackWithoutRoom } from "./disk-space-guard.ts";
import { betweenHooks } from "./hooks.ts";
import { isPooled, type Job } from "./job.ts";
import { flushVolume, sharesFileTimes } from "./mapped-files.ts";
import { keepReplacedData } from "./replaced-data.ts";

export async function snapshot(job: Job, name = snapshotName(job)): Promise<void> {
  const { volume, expired } = job.order;
  const driver = await job.driver();
  // Check for room even if the driver copies nothing: the snapshot keeps all that is overwritten from now on. A scheduled snapshot that
  // replaces expired ones skips the check, since it may free room.
  if (expired.length === 0) await job.withRoom(() => refuseIfLow(driver, job.order));
  job.outcome.snapshot = { name, consistency: await takeSnapshot(job, name) };
  for (const old of expired) await driver.deleteSnapshot(volume, old);
}

/** An existing snapshot of that name is deleted first: it is from an interrupted attempt, and its consistency is unknown. */
export async function takeSnapshot(job: Job, name: string): Promise<Consistency> {
  const driver = await job.driver();
  const { volume, policy } = job.order;
  let consistency: Consistency = job.writer() === undefined ? "stopped" : "snapshot";
  await driver.deleteSnapshot(volume, name);
  await betweenHooks(job, async () => {
    job.reportProgress({ step: "taking a snapshot" });
    if (sharesFileTimes(job)) await flushVolume(job);
    await driver.takeSnapshot(volume, name, async (work) => {
      const copy = (over: AbortSignal) => job.withRoom((signal) => work(AbortSignal.any([over, signal])));
      if (job.writer() === undefined) return copy(job.signal).finally(job.restartOnWriter()).then(job.refuseIfMoved);
      const writers = locateWriters(job);
      if (writers.some(({ pid }) => pid === undefined))
        throw new Error("the instance is starting or restarting, so it cannot be frozen; try again");
      consistency = "frozen";
      await whileAllPaused(writers, policy.maxPauseMs, (over) =>
        copy(over).catch((error: unknown) => {
          throw over.aborted ? over.reason : error;
        }),
      );
      if (hasNewWriter(writers, locateWriters(job)))
        throw new Error("another instance has started while the files were copied; try again");
    });
  });
  return consistency;
}

/** A user that only reads an application's volume need not be paused. */
export function locateWriters({ writers, launcher, order }: Job): readonly Writer[] {
  const onlyReads = ({ template }: Task): boolean =>
    template.volumes.some(({ ofApplication, readOnly }) => ofApplication?.id === order.volume && readOnly === true);
  return writers().flatMap((task) => (onlyReads(task) ? [] : launcher.locate(task)));
}

export async function rollBack(job: Job, name: string): Promise<void> {
  const driver = await job.driver();
  const { volume } = job.order;
  if (!(await driver.listSnapshots(volume)).some((each) => each.name === name)) throw noSnapshot(volume, name);
  await refuseRollBackWithoutRoom(job, [job.order], name);
  await job.awaitSwap();
  if (isPooled(job.order)) {
    await keepReplacedData(job, job.order);
    return driver.rollBack(volume, name, job.withRoom);
  }
  await driver.rollBack(volume, name, async (copy) => {
    await job.withRoom(copy);
    await keepReplacedData(job, job.order);
  });
}

/** "20261225-183000-5f3a", in UTC. */
const snapshotName = ({ id, order }: Job): string =>
  `${new Date(order.at).toISOString().replaceAll(/[-:]/g, "").replace("T", "-").slice(0, 15)}-${id.slice(-8, -4)}`;
