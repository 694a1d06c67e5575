/**
 * Copies what a running machine has written to a disk, as of one moment, without stopping it. The commands are in "Dirty Bitmaps and
 * Incremental Backup" of QEMU's manual. A dirty bitmap records the writes since it was added. It is in memory, and ends with its QEMU.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { lendToEngine } from "./engine-user.ts";
import { findCopySource } from "./copy-source.ts";
import { listDrives, withMonitor, type Drive, type Monitor } from "./monitor.ts";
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

/** A volume's part in a moment. One that QEMU does not have open has no `copy`. */
export interface MomentPart {
  /** Called soon after the moment. A rejection ends all copies. */
  readonly onBegun: () => Promise<void>;
  readonly copy?: DiskCopy;
}

/**
 * The blocks that have changed since the bitmap `since`, or without one all, go into `image`, an empty qcow2 image. The bitmap `next` begins at
 * the very moment that the image shows.
 */
interface DiskCopy {
  readonly disk: TrackedDisk;
  readonly image: string;
  readonly since: string | undefined;
  readonly next: string;
  /** Called again and again while the job runs. A rejection ends it. */
  readonly checkRoom: () => Promise<void>;
  readonly signal: AbortSignal;
}

/** The names of the jobs, their targets and the bitmaps begin with it. */
const name = "aether-copy";
const askMs = 60_000;
const pollMs = 50;
const endTriesMax = 5;
/** Each worker takes 1 MiB of the engine's memory limit, at which the machine is killed. QEMU's default is 64 of them. */
export const tuning = { "x-perf": { "max-workers": 8 } };

/** A connection for each command, so that the monitor stays free for others. */
export const ask = async <T>(runFolder: string, command: string, parameters = {}): Promise<T> =>
  (await askMonitor(runFolder, command, AbortSignal.timeout(askMs), parameters)) as T;
export const listJobs = (runFolder: string) => ask<readonly Job[]>(runFolder, "query-jobs");

export class TrackedDisk {
  readonly runFolder: string;
  readonly #drive: string;
  readonly blockBytes: number;

  /** A write marks its whole block of `blockBytes`. */
  constructor({ runFolder, drive }: MachineDisk, blockBytes: number) {
    this.runFolder = runFolder;
    this.#drive = drive;
    this.blockBytes = blockBytes;
  }

  async inspect(): Promise<DiskState> {
    const drive = await withMonitor(this.runFolder, "qmp", AbortSignal.timeout(askMs), (monitor) =>
      findCopySource(monitor, this.#drive),
    );
    const ours = drive.bitmaps.filter((each) => each.name?.startsWith(`${name}-`));
    const changedBytes = new Map(ours.map((each) => [each.name?.slice(name.length + 1) ?? "", each.count]));
    return { node: drive.node, sizeBytes: drive.bytes, allocatedBytes: drive.allocatedBytes, changedBytes };
  }

  async track({ node }: DiskState, tag: string): Promise<void> {
    await ask(this.runFolder, "block-dirty-bitmap-add", this.#bitmap(node, tag));
  }

  async untrackAllBut({ node, changedBytes }: DiskState, kept: string | undefined): Promise<void> {
    for (const tag of changedBytes.keys())
      if (tag !== kept) await ask(this.runFolder, "block-dirty-bitmap-remove", { node, name: `${name}-${tag}` });
  }

  /** Opens the copy's image in QEMU. Resolves with the actions that begin the bitmap `next` and the job. */
  async prepareJob({ image, since, next }: DiskCopy, job: string, workers: number): Promise<readonly object[]> {
    // `never` leaves the old bitmap as it is: it is needed again if this copy does not reach the replica.
    const extent =
      since === undefined ? { sync: "full" } : { sync: "bitmap", bitmap: `${name}-${since}`, "bitmap-mode": "never" };
    // QEMU would hold the guest while it syncs the image, which no crash has to survive.
    const cache = { "no-flush": true };
    await lendToEngine(this.runFolder, image, (filename) =>
      ask(this.runFolder, "blockdev-add", {
        driver: "qcow2",
        "node-name": job,
        cache,
        file: { driver: "file", filename, cache },
      }),
    );
    // A backup or a migration may have begun since the caller has looked. One that begins after this look finds the image, and closes it.
    const { node } = await this.inspect();
    const backup = { "job-id": job, device: node, target: job, "auto-dismiss": false, "x-perf": { "max-workers": workers } };
    return [
      { type: "block-dirty-bitmap-add", data: this.#bitmap(node, next) },
      { type: "blockdev-backup", data: { ...backup, ...extent } },
    ];
  }

  #bitmap = (node: string, tag: string) => ({ node, name: `${name}-${tag}`, granularity: this.blockBytes });
}

/** Begins the copies of one machine's disks in one transaction, and waits for their jobs. Resolves with each disk's number of blocks. */
export async function copyAtOneMoment(parts: readonly MomentPart[]): Promise<ReadonlyMap<TrackedDisk, number>> {
  const copies = parts.flatMap(({ copy }) => copy ?? []);
  const runFolder = copies[0]?.disk.runFolder;
  const workers = Math.ceil(tuning["x-perf"]["max-workers"] / copies.length);
  try {
    const actions: object[] = [];
    for (const [at, copy] of copies.entries()) actions.push(...(await copy.disk.prepareJob(copy, jobName(at), workers)));
    if (runFolder !== undefined) await ask(runFolder, "transaction", { actions });
    for (const { onBegun } of parts) await onBegun();
    return runFolder === undefined ? new Map() : await awaitJobs(runFolder, copies);
  } finally {
    if (runFolder !== undefined) await endDiskCopy(runFolder);
  }
}

/** The first has no number. */
const jobName = (index: number): string => (index === 0 ? name : `${name}${index}`);

async function awaitJobs(runFolder: string, copies: readonly DiskCopy[]): Promise<ReadonlyMap<TrackedDisk, number>> {
  const signal = AbortSignal.any(copies.map((copy) => copy.signal));
  for (; ; await sleep(pollMs, undefined, { signal })) {
    const jobs = await listJobs(runFolder);
    const blocks = new Map<TrackedDisk, number>();
    for (const [at, { disk, checkRoom }] of copies.entries()) {
      await checkRoom();
      const job = jobs.find(({ id }) => id === jobName(at));
      if (job === undefined) throw new Error("the copy has given way to a migration or a snapshot, and is tried again");
      if (job.error !== undefined) throw new Error(`QEMU could not copy the disk: ${job.error}`);
      if (job.status === "concluded") blocks.set(disk, Math.ceil(job["total-progress"] / disk.blockBytes));
    }
    if (blocks.size === copies.length) return blocks;
  }
}

/**
 * Ends the copies that are under way, also those of an earlier agent. Call it before other work on a machine's disks, which their jobs would
 * block.
 */
export async function endDiskCopy(runFolder: string, monitor?: Monitor): Promise<void> {
  const query = ["query-named-block-nodes", { flat: true }] as const;
  const nodes = await (monitor?.ask<readonly BlockNode[]>(...query) ?? ask<readonly BlockNode[]>(runFolder, ...query));
  for (const node of nodes) if (node["node-name"].startsWith(name)) await endBlockJob(runFolder, node["node-name"], monitor);
}

/** A replica's copy gives way, as it does to a snapshot. Its job hides the drive's node behind a filter, and it may begin again at once. */
export function listBackupSources(runFolder: string): Promise<readonly Drive[]> {
  return withMonitor(runFolder, "qmp", AbortSignal.timeout(askMs), async (monitor) => {
    await endDiskCopy(runFolder, monitor);
    return listDrives(monitor);
  });
}

interface BlockNode {
  readonly "node-name": string;
}

/** Ends the job of this name, if there is one, and closes its target, which has the same name. */
export async function endBlockJob(runFolder: string, id: string, monitor?: Monitor): Promise<void> {
  const send: Send = (command, parameters = {}) => monitor?.ask(command, parameters) ?? ask(runFolder, command, parameters);
  // A copy opens its target before it starts its job. If that start comes between our look and our closing, QEMU refuses to close.
  for (let tries = 1; ; tries++) {
    await endJob(send, id);
    try {
      await send("blockdev-del", { "node-name": id });
      return;
    } catch (error) {
      const nodes = await send<readonly BlockNode[]>("query-named-block-nodes", { flat: true });
      if (!nodes.some((node) => node["node-name"] === id)) return;
      if (tries === endTriesMax) throw error;
    }
  }
}

type Send = <T>(command: string, parameters?: object) => Promise<T>;

async function endJob(send: Send, id: string): Promise<void> {
  for (; ; await sleep(pollMs)) {
    const job = (await send<readonly Job[]>("query-jobs")).find((each) => each.id === id);
    if (job === undefined) return;
    // Either is refused if the job has just moved on.
    await send(job.status === "concluded" ? "job-dismiss" : "job-cancel", { id }).catch(() => undefined);
  }
}
