/** Stands in for {@link VolumeJobs} until the node has a job, so that other agents load none of it. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { jobsInView } from "@aether/core/internal/storage/job/view-key";
import type { BackupRequest } from "@aether/core/internal/workloads/exec/routes";
import { Lazy } from "../../lazy.ts";
import type { Execution } from "../../workloads/runtime/runtime.ts";
import type { Orders } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { JobPorts } from "./job-runner.ts";
import type { VolumeJobs } from "./jobs.ts";

export class LazyJobs {
  readonly #ports: JobPorts;
  readonly #hadJobs: boolean;
  readonly #jobs = new Lazy<VolumeJobs>(() => import("./jobs.ts").then(({ VolumeJobs }) => VolumeJobs.open(this.#ports)));
  #orders: Orders | undefined;

  constructor(ports: JobPorts) {
    this.#ports = ports;
    this.#hadJobs = existsSync(join(ports.folder.path, "volume-jobs"));
  }

  obey(orders: Orders): void {
    const isNewView = orders.view !== this.#orders?.view;
    this.#orders = orders;
    this.tasksChanged();
    if (this.#jobs.isRequested || !isNewView) return;
    if (this.#hadJobs || jobsInView.entries(orders.view).length > 0)
      this.#jobs.load().catch((error: unknown) => this.#ports.log.warn("volume-jobs-stuck", { why: reasonOf(error) }));
  }

  tasksChanged(): void {
    const orders = this.#orders;
    if (orders !== undefined) this.#jobs.update((jobs) => jobs.obey(orders));
  }

  async readBackup(request: BackupRequest): Promise<Execution> {
    const jobs = await this.#jobs.settled();
    if (jobs === undefined) throw new Error(`this node has no job ${request.job}`);
    return jobs.readBackup(request);
  }

  listRunningAt(location: string): readonly string[] {
    return this.#jobs.part?.listRunningAt(location) ?? [];
  }

  get states(): VolumeJobs["states"] {
    return this.#jobs.part?.states ?? {};
  }

  async close(): Promise<void> {
    this.#orders = undefined;
    await (await this.#jobs.retire())?.close();
  }
}
