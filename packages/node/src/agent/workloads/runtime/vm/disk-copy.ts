/**
 * Copies what a running machine has written to a disk, as of one moment, without stopping it. The commands are in "Dirty Bitmaps and
 * Incremental Backup" of QEMU's manual. A dirty bitmap records the writes since it was added. It is in memory, and ends with its QEMU.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { lendToEngine } from "./engine-user.ts";
import { listDrives, withMonitor, type Monitor } from "./monitor.ts";
import { askMonitor } from "./qmp.ts";

export interface MachineDisk {
  readonly runFolder: string;
  /** The id of the drive. */
  readonly drive: string;
}

export interface DiskState {
  readonly node: string;
  readonly sizeBytes: number;
  readonly allocatedBytes: number;
  /** By the tags of the bitmaps. */
  readonly changedBytes: ReadonlyMap<string, number>;
}

export interface Job {
  readonly id: string;
  readonly status: string;
  readonly error?: string;
  readonly "current-progress": number;
  readonly "total-progress": number;
}

interface CopyOptions {
  readonly since: string | undefined;
  readonly next: string;
  readonly onBegun: () => Promise<void>;
  /** Called again and again while the job runs. A rejection ends it. */
  readonly checkRoom: () => Promise<void>;
  readonly signal: AbortSignal;
}

/** Of the job and its target. The bitmaps' names begin with it. */
const name = "aether-copy";
const askMs = 60_000;
const pollMs = 50;
/** Each worker takes 1 MiB of the engine's memory limit, at which the machine is killed. QEMU's default is 64 of them. */
export const tuning = { "x-perf": { "max-workers": 8 } };

/** A connection for each command, so that the monitor stays free for others. */
export const ask = async <T>(runFolder: string, command: string, parameters = {}): Promise<T> =>
  (await askMonitor(runFolder, command, AbortSignal.timeout(askMs), parameters)) as T;
export const listJobs = (runFolder: string) => ask<readonly Job[]>(runFolder, "query-jobs");

export class TrackedDisk {
  readonly #runFolder: string;
  readonly #drive: string;
  readonly #blockBytes: number;

  /** A write marks its whole block of `blockBytes`. */
  constructor({ runFolder, drive }: MachineDisk, blockBytes: number) {
    this.#runFolder = runFolder;
    this.#drive = drive;
    this.#blockBytes = blockBytes;
  }

  async inspect(): Promise<DiskState> {
    const [jobs, drives] = await withMonitor(this.#runFolder, "qmp", AbortSignal.timeout(askMs), (monitor) =>
      Promise.all([monitor.ask<readonly Job[]>("query-jobs"), listDrives(monitor)]),
    );
    if (jobs.length > 0) throw new Error("the machine's disks are busy, as in a migration; the copy is tried again");
    const drive = drives.find(({ id }) => id === this.#drive);
    if (drive === undefined) throw new Error(`the machine has no drive ${this.#drive}`);
    const ours = drive.bitmaps.filter((each) => each.name?.startsWith(`${name}-`));
    const changedBytes = new Map(ours.map((each) => [each.name?.slice(name.length + 1) ?? "", each.count]));
    return { node: drive.node, sizeBytes: drive.bytes, allocatedBytes: drive.allocatedBytes, changedBytes };
  }

  async track({ node }: DiskState, tag: string): Promise<void> {
    await ask(this.#runFolder, "block-dirty-bitmap-add", this.#bitmap(node, tag));
  }

  async untrackAllBut({ node, changedBytes }: DiskState, kept: string | undefined): Promise<void> {
    for (const tag of changedBytes.keys())
      if (tag !== kept) await ask(this.#runFolder, "block-dirty-bitmap-remove", { node, name: `${name}-${tag}` });
  }

  /**
   * Writes the blocks that have changed since the bitmap `since`, or without one all, into an empty qcow2 image. The bitmap `next` begins
   * at the very moment that the image shows. `onBegun` is called soon after that moment. Resolves with the number of blocks.
   */
  async copyInto(image: string, o: CopyOptions) {
    // A migration may have begun since the caller has looked.
    const runFolder = this.#runFolder;
    const { node } = await this.inspect();
    // `never` leaves the old bitmap as it is: it is needed again if this copy does not reach the replica.
    const extent =
      o.since === undefined ? { sync: "full" } : { sync: "bitmap", bitmap: `${name}-${o.since}`, "bitmap-mode": "never" };
    try {
      // QEMU would hold the guest while it syncs the image, which no crash has to survive.
      const cache = { "no-flush": true };
      await lendToEngine(runFolder, image, (filename) =>
        ask(runFolder, "blockdev-add", { driver: "qcow2", "node-name": name, cache, file: { driver: "file", filename, cache } }),
      );
      const backup = { "job-id": name, device: node, target: name, "auto-dismiss": false, ...extent, ...tuning };
      const actions = [
        { type: "block-dirty-bitmap-add", data: this.#bitmap(node, o.next) },
        { type: "blockdev-backup", data: backup },
      ];
      await ask(runFolder, "transaction", { actions });
      await o.onBegun();
      for (; ; await sleep(pollMs, undefined, { signal: o.signal })) {
        await o.checkRoom();
        const job = (await listJobs(runFolder)).find(({ id }) => id === name);
        if (job === undefined) throw new Error("the copy has given way to a migration or a snapshot, and is tried again");
        if (job.error !== undefined) throw new Error(`QEMU could not copy the disk: ${job.error}`);
        if (job.status === "concluded") return Math.ceil(job["total-progress"] / this.#blockBytes);
      }
    } finally {
      await endDiskCopy(runFolder);
    }
  }

  #bitmap = (node: string, tag: string) => ({ node, name: `${name}-${tag}`, granularity: this.#blockBytes });
}

/** Ends a copy that is under way, also one of an earlier agent. Call it before other work on a machine's disks, which its job would block. */
export const endDiskCopy = (runFolder: string, monitor?: Monitor): Promise<void> => endBlockJob(runFolder, name, monitor);

/** Ends the job of this name, if there is one, and closes its target, which has the same name. */
export async function endBlockJob(runFolder: string, jobName: string, monitor?: Monitor): Promise<void> {
  const send = <T>(command: string, parameters = {}): Promise<T> =>
    monitor?.ask<T>(command, parameters) ?? ask<T>(runFolder, command, parameters);
  for (; ; await sleep(pollMs)) {
    const job = (await send<readonly Job[]>("query-jobs")).find(({ id }) => id === jobName);
    if (job === undefined) break;
    // Either is refused if the job has just moved on.
    await send(job.status === "concluded" ? "job-dismiss" : "job-cancel", { id: jobName }).catch(() => undefined);
  }
  await send("blockdev-del", { "node-name": jobName }).catch((error: unknown) => {
    if (!/Failed to find node/.test(String(error))) throw error;
  });
}
