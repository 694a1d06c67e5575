/** The jobs on volumes that this node's view orders. An agent loads this when it has one, or a record of one. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { isSnapshotTask } from "@aether/core/internal/storage/job/limits";
import type { JobReport } from "@aether/core/internal/storage/job/shapes";
import { type JobOrder, jobsInView } from "@aether/core/internal/storage/job/view-key";
import type { BackupRequest } from "@aether/core/internal/workloads/exec/routes";
import { listFolder } from "@aether/system/internal/durable-file";
import type { Execution } from "../../workloads/runtime/runtime.ts";
import type { Orders } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { isId } from "../../workloads/tasks/view.ts";
import { readsOnlyRepository, writtenBy } from "./job.ts";
import { JobRunner, jobsFolder, type JobPorts, type JobRecord } from "./job-runner.ts";
import { removeAllScratch } from "./machine/scratch.ts";
import { StoreSlots } from "./store-slots.ts";

/** For each store. */
const runningMax = 2;

export class VolumeJobs {
  readonly #ports: JobPorts;
  readonly #slots = new StoreSlots(runningMax);
  /** The records that an earlier agent has left, until their jobs begin again. */
  readonly #records: Map<string, JobRecord>;
  readonly #runners = new Map<string, { readonly runner: JobRunner; readonly done: Promise<void>; isOver: boolean }>();
  /** The last job of each line. The next one waits for it: a job that the leader has given up may still be ending. */
  readonly #last = new Map<string, Promise<void>>();
  #isClosed = false;

  /** A damaged record counts as none: the job begins again. */
  static async open(ports: JobPorts): Promise<VolumeJobs> {
    // Their jobs begin again, or are gone. A copy that cannot be removed must not keep backups from running.
    await removeAllScratch(ports.folder.path).catch((error: unknown) =>
      ports.log.warn("volume-jobs-stuck", { why: reasonOf(error) }),
    );
    const records = new Map<string, JobRecord>();
    for (const name of await listFolder(join(ports.folder.path, jobsFolder))) {
      const record = name.endsWith(".json") && (await ports.folder.read<JobRecord>(join(jobsFolder, name)).catch(() => null));
      if (record) records.set(name.slice(0, -".json".length), record);
      else await rm(join(ports.folder.path, jobsFolder, name), { force: true, recursive: true });
    }
    return new VolumeJobs(ports, records);
  }

  private constructor(ports: JobPorts, records: Map<string, JobRecord>) {
    this.#ports = ports;
    this.#records = records;
  }

  /** Call it also when tasks have changed. */
  obey({ view, settled }: Orders): void {
    if (!settled || this.#isClosed) return;
    const orderOf = (id: string) => jobsInView.get(view, id);
    const ordered = jobsInView.entries(view).map(([id]) => id);
    for (const id of [...this.#records.keys(), ...ordered.filter(isId)]) {
      const order = orderOf(id) ?? this.#records.get(id)?.order;
      if (order !== undefined && !this.#runners.has(id)) this.#begin(id, order);
    }
    for (const [id, entry] of this.#runners) {
      const order = orderOf(id);
      entry.runner.obey(order, view.epoch, view.level);
      if (order !== undefined || entry.isOver) continue;
      entry.isOver = true;
      void entry.done
        .then(() => rm(join(this.#ports.folder.path, jobsFolder, `${id}.json`), { force: true }))
        .catch(() => undefined)
        .then(() => this.#runners.delete(id));
    }
  }

  readBackup(request: BackupRequest): Execution {
    const runner = this.#runners.get(request.job)?.runner;
    if (runner === undefined) throw new Error(`this node has no job ${request.job}`);
    return runner.reader.connect(request);
  }

  /** Also those that have left the view, and are still ending. */
  listRunningAt(location: string): readonly string[] {
    return [...this.#runners].flatMap(([id, { runner }]) => (runner.worksAt(location) ? id : []));
  }

  /** Receipts by thing. */
  get states(): Readonly<Record<string, JobReport>> {
    return Object.fromEntries(
      [...this.#runners].flatMap(([id, { runner }]) => (runner.report ? [[jobsInView.key(id), runner.report]] : [])),
    );
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const { runner } of this.#runners.values()) runner.close();
    await Promise.all(Array.from(this.#runners.values(), ({ done }) => done));
  }

  #begin(id: string, order: JobOrder): void {
    const runner = new JobRunner(this.#ports, id, order, this.#records.get(id) ?? null);
    const lines = listLines(order);
    const done: Promise<void> = Promise.all(lines.flatMap((line) => this.#last.get(line) ?? []))
      .then(() => runner.run(this.#slots.of(order.policy.repository?.location)))
      .finally(() => lines.forEach((line) => this.#last.get(line) === done && this.#last.delete(line)));
    this.#records.delete(id);
    for (const line of lines) this.#last.set(line, done);
    this.#runners.set(id, { runner, done, isOver: false });
  }
}

/**
 * The lines in which the job waits: each volume has one for its data, and one for its backups. So a snapshot runs beside a check, and a job
 * that only reads the repository beside any other.
 */
function listLines(order: JobOrder): readonly string[] {
  if (readsOnlyRepository(order)) return [];
  const volumes = [...(order.vm?.disks ?? [order.volume]), ...writtenBy(order).map(({ volume }) => volume)];
  const ofData = order.task.kind === "verify" ? [] : volumes.map((volume) => `data of ${volume}`);
  const ofBackups = isSnapshotTask(order.task) ? [] : volumes.map((volume) => `backups of ${volume}`);
  return [...ofData, ...ofBackups];
}
