/** Stands in for {@link VolumeJobs} until the node has a job, so that other agents load none of it. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { jobsInView } from "@aether/core/internal/storage/job/view-key";
import type { BackupRequest } from "@aether/core/internal/workloads/exec/routes";
import type { Execution } from "../../workloads/runtime/runtime.ts";
import type { Orders } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { JobPorts } from "./job-runner.ts";
import type { VolumeJobs } from "./jobs.ts";

export class LazyJobs {
  readonly #ports: JobPorts;
  readonly #hadJobs: boolean;
  #orders: Orders | undefined;
  #jobs: VolumeJobs | undefined;
  #loading: Promise<void> | undefined;

  constructor(ports: JobPorts) {
    this.#ports = ports;
    this.#hadJobs = existsSync(join(ports.folder.path, "volume-jobs"));
  }

  obey(orders: Orders): void {
    const isNewView = this.#loading === undefined && orders.view !== this.#orders?.view;
    this.#orders = orders;
    this.#jobs?.obey(orders);
    if (isNewView && (this.#hadJobs || jobsInView.entries(orders.view).length > 0)) this.#loading = this.#load();
  }

  tasksChanged(): void {
    if (this.#orders !== undefined) this.#jobs?.obey(this.#orders);
  }

  async readBackup(request: BackupRequest): Promise<Execution> {
    await this.#loading;
    if (this.#jobs === undefined) throw new Error(`this node has no job ${request.job}`);
    return this.#jobs.readBackup(request);
  }

  get states(): VolumeJobs["states"] {
    return this.#jobs?.states ?? {};
  }

  async close(): Promise<void> {
    this.#orders = undefined;
    await this.#loading;
    await this.#jobs?.close();
  }

  async #load(): Promise<void> {
    try {
      this.#jobs = await (await import("./jobs.ts")).VolumeJobs.open(this.#ports);
      this.tasksChanged();
    } catch (error) {
      this.#ports.log.warn("volume-jobs-stuck", { why: reasonOf(error) });
      this.#loading = undefined;
    }
  }
}
