/** Aborts a snapshot or a staged restore before it fills the disk. No auction reserves room for them, and volumes and logs need that disk. */
import { setTimeout as sleep } from "node:timers/promises";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { snapshotPoolOf, type Storage } from "@aether/core/internal/workloads/spec/storage";
import { copyReserveBytesMax, refuseOverfill, type Room, type VolumeContent } from "../drivers/content.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import type { Job, JobVolume } from "./job.ts";

const pollMs = 250;

export const reserveOf = (totalBytes: number): number => Math.min(copyReserveBytesMax, Math.floor(totalBytes / 10));

/**
 * Runs `work`, and aborts its signal when less than a tenth of the room, at most 1 GiB, is free. Sizes cannot tell that beforehand: files
 * have holes, and copies may share blocks.
 */
export async function whileRoomLasts(
  measure: () => Promise<Room | null>,
  work: (signal: AbortSignal) => Promise<void>,
  whereAndAdvice = "the volume's disk; remove snapshots or other data there, or restore with --node",
): Promise<void> {
  const full = new AbortController();
  const done = new AbortController();
  async function checkFreeSpace(): Promise<void> {
    // Storage that cannot tell will fail the work too.
    const { freeBytes = 0, totalBytes = 0 } = (await measure().catch(() => null)) ?? {};
    const reserveBytes = reserveOf(totalBytes);
    if (freeBytes < reserveBytes)
      full.abort(new Error(`it would leave less than ${bytesText(reserveBytes)} free on ${whereAndAdvice}`));
  }
  async function watch(): Promise<void> {
    for (let pauseMs = pollMs; await sleep(pauseMs, true, { signal: done.signal }).catch(() => false);) {
      const began = performance.now();
      await checkFreeSpace();
      // LVM's and ZFS's commands are slow on a busy node, and must not take the copy's time.
      pauseMs = Math.max(pollMs, 4 * (performance.now() - began));
    }
  }
  await checkFreeSpace();
  full.signal.throwIfAborted();
  void watch();
  try {
    await work(full.signal);
    await checkFreeSpace();
  } catch (error) {
    if (!full.signal.aborted) throw error;
  } finally {
    done.abort();
  }
  full.signal.throwIfAborted();
}

/** Call it before a snapshot that is kept. It will hold all that is overwritten from now on, so it must not begin in the pool's reserve. */
export async function refuseIfLow(driver: VolumeContent, storage: Storage): Promise<void> {
  const pool = snapshotPoolOf(storage) === undefined ? undefined : await driver.measurePool?.();
  if (pool === undefined || pool.freeBytes >= pool.reserveBytes) return;
  const free = bytesText(pool.freeBytes);
  const reserve = bytesText(pool.reserveBytes);
  throw new Error(`${pool.name} has ${free} free, less than its reserve of ${reserve}; remove snapshots there, or add a disk`);
}

/** Call it before the swap, while the instance runs. The disks of one driver share a pool. */
export async function refuseRollBackWithoutRoom(job: Job, disks: readonly JobVolume[], name: string): Promise<void> {
  const needed = new Map<string, number>();
  for (const disk of job.order.swap === null ? disks : []) {
    const driver = await job.on(disk).driver();
    const bytes = (needed.get(disk.driver) ?? 0) + ((await driver.measureRollBack?.(disk.volume, name)) ?? 0);
    needed.set(disk.driver, bytes);
    await refuseOverfill(driver, bytes, "the rollback");
  }
}

/** By a child process, because a file server can hang. */
export async function roomIn(folder: string): Promise<Room> {
  const facts = await runTool("stat", ["-f", "-c", "%a %b %S", "--", folder], { timeout: 30_000 });
  const [free = 0, total = 0, blockBytes = 0] = facts.split(" ").map(Number);
  return { freeBytes: free * blockBytes, totalBytes: total * blockBytes };
}
