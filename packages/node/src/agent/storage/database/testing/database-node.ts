/**
 * A node whose volume has a real PostgreSQL, with the real jobs, restic and copy of the log. It stands in for the leader and for the
 * instance's supervisor. A bench uses it too, so it uses no test runner.
 */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import type { ReplayTarget } from "@aether/core/internal/storage/database/kinds";
import type { BackupDatabase, JobTask, Outcome } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { templateOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { besideOn } from "../../../workloads/resources/beside-inputs.ts";
import { endService } from "../../../workloads/runtime/cgroups.ts";
import { Runtimes } from "../../../workloads/runtime/list.ts";
import { removeTree } from "../../../workloads/runtime/remove-tree.ts";
import type { Task } from "../../../workloads/runtime/runtime.ts";
import { Slots } from "../../../workloads/tasks/slots.ts";
import { JobRunner, type JobPorts } from "../../backup/job-runner.ts";
import { Restic } from "../../backup/restic.ts";
import { orderOf, portsOf } from "../../backup/testing/backup-story.ts";
import { makeQuickRepository } from "../../backup/testing/quick-repository.ts";
import { folderDriver } from "../../drivers/folder.ts";
import { LogCopy, type CopyTarget } from "../log/copy.ts";
import { logFolderOf, LogStore, type LogOwner } from "../log/store.ts";
import type { FlushPurpose } from "../ports.ts";
import { postgresql } from "../postgresql/engine.ts";
import { TestPostgres, type PostgresOptions } from "../postgresql/testing/postgres.ts";

export const volume = "db.0.data";
const epoch = { generation: 1, index: 1 };
const template = templateOf({
  command: ["postgres"],
  memoryLimitBytes: 4 * 2 ** 30,
  cpuLimitMillis: 0,
  volumes: [{ name: "data", path: "data", sizeBytes: 0, driver: "folder" }],
});

export class DatabaseNode {
  readonly folder: string;
  readonly location: string;
  readonly logFolder: string;
  readonly postgres: TestPostgres;
  /** The steps that the jobs have reported. */
  readonly steps = new Set<string>();
  /** False: the jobs run as on another node, which cannot have the log copied. */
  canFlush = true;
  readonly #owner: LogOwner;
  readonly #bases: BackupDatabase[] = [];
  readonly #copy: LogCopy;
  /** It stands for the instance's process, which a job must be able to find. */
  readonly #process = spawn("sleep", ["86400"], { detached: true, stdio: "ignore" });
  #isRunning = false;
  #lastBackup = "";

  constructor(folder: string, options: PostgresOptions = {}, tenant: string | null = null) {
    this.#owner = { cluster: "c1", tenant, application: "", volume };
    this.folder = folder;
    this.location = join(folder, "repository");
    this.logFolder = join(this.location, logFolderOf(this.#owner));
    chmodSync(folder, 0o755);
    mkdirSync(this.dataOf(volume), { recursive: true });
    makeQuickRepository(this.location, "password");
    this.postgres = new TestPostgres({ ...options, folder: this.dataOf(volume) });
    this.#copy = new LogCopy(this.#target);
  }

  dataOf(id: string): string {
    return join(this.folder, "volumes", id);
  }

  async start(): Promise<void> {
    // A tenant's programs have run under the tenant's user, which the test's server does not.
    if (this.#owner.tenant !== null) this.postgres.takeOwnership();
    await this.postgres.start();
    this.#isRunning = true;
  }

  async stop(mode: "fast" | "immediate" = "fast"): Promise<void> {
    this.#isRunning = false;
    await this.postgres.stop(mode);
  }

  /** One round of the log's copy. It resolves with the newest piece. */
  async ship(purpose: FlushPurpose | null = null): Promise<string | null> {
    await this.#copy.run(postgresql, this.postgres.server, async () => 2 ** 40, purpose);
    return this.#copy.head?.id ?? null;
  }

  get needsBase(): boolean | undefined {
    return this.#copy.progress?.needsBase;
  }

  async backUp(): Promise<string> {
    const { backup, fault } = await this.run({ kind: "backup" }, { inPasses: true });
    if (backup?.database === undefined) throw new Error(fault ?? "it is no base backup");
    this.#bases.push(backup.database);
    this.#copy.renew(this.#target);
    this.#lastBackup = backup.id;
    return backup.id;
  }

  restore(replay: ReplayTarget, changes: Partial<JobOrder> = {}): Promise<Outcome> {
    return this.run({ kind: "restore", from: volume, backup: this.#lastBackup, replay }, changes);
  }

  /** If the job replaces the database's data, the server is stopped for the swap. It is started again, and has a round of the copy. */
  async run(task: JobTask, changes: Partial<JobOrder> = {}): Promise<Outcome> {
    const repository = { location: this.location, password: "${secrets:password}" };
    const policy = { ...defaultBackupPolicy, method: "snapshot", repository } as const;
    const service = { workload: "db", template, volumeName: "data" };
    const { tenant } = this.#owner;
    const order = orderOf(task, { volume, tenant, policy, ...(task.kind === "restore" && { service }), ...changes });
    let swap: Promise<void> | undefined;
    const orderSwap = async (): Promise<void> => {
      if (order.volume === volume) await this.stop();
      runner.obey({ ...order, swap: epoch }, epoch);
    };
    const onChange = (): void => {
      const { report } = runner;
      if (report !== null && "progress" in report) this.steps.add(report.progress.step);
      if (report !== null && "staged" in report) swap ??= orderSwap();
    };
    const runner = new JobRunner({ ...this.#ports, onChange }, `${order.volume}.${randomBytes(4).toString("hex")}`, order, null);
    runner.obey(order, epoch);
    await runner.run(new Slots(1));
    if (swap !== undefined && order.volume === volume) await this.start().then(() => this.ship());
    return (runner.report as { outcome: Outcome }).outcome;
  }

  async close(): Promise<void> {
    this.#process.kill("SIGKILL");
    await this.postgres.close();
    endService(this.folder);
    await removeTree(this.folder);
  }

  get #ports(): JobPorts {
    const { folder } = this;
    const volumes = { data: { type: "folder", path: this.dataOf(volume) } };
    const task = {
      id: "db.0.1",
      folder: join(folder, "tasks/db.0.1"),
      volumes,
      workload: "db",
      slot: "0",
      template,
    } as unknown as Task;
    const instance = () => (this.#isRunning ? { task, pid: this.#process.pid } : undefined);
    const fetchArtifact = () => Promise.reject(new Error("the service has no artifact"));
    return {
      ...portsOf({ folder, driver: folderDriver(folder), instance }),
      openBeside: besideOn({ dataDir: folder, runtimes: new Runtimes(folder), fetchArtifact }),
      databases: {
        withServer: (_id, _signal, work) => work({ engine: postgresql, server: this.postgres.server, task, obstacle: null }),
        flush: async (id, purpose) => (id === volume && this.#isRunning && this.canFlush ? this.ship(purpose) : null),
      },
    };
  }

  get #target(): CopyTarget {
    const { folder, location } = this;
    const owner = this.#owner;
    async function openStore(signal: AbortSignal): Promise<LogStore> {
      const places = { repository: { location }, runFolder: folder, cacheFolder: join(folder, "restic-cache") };
      const locks = { onLocked: () => undefined, cluster: owner.cluster, deadHosts: () => [], replacedClusters: undefined };
      const restic = await Restic.open({ ...places, ...locks, passwords: ["password"], secret: async () => "", signal });
      return LogStore.open(restic, owner, join(folder, "uploads"));
    }
    return { location, bases: [...this.#bases], openStore };
  }
}
