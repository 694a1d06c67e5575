/** The cloud disks in the node's view, and the waits for them. An agent that has none loads only this file. */
import { volumeMigrationsInView } from "@aether/core/internal/migration/volume/view-key";
import { diskAtLocation, type CloudDiskReport } from "@aether/core/internal/storage/cloud-disk/order";
import { cloudDisksInView } from "@aether/core/internal/storage/cloud-disk/view-key";
import { jobsInView } from "@aether/core/internal/storage/job/view-key";
import { isOnCloudDisk } from "@aether/core/internal/workloads/spec/drivers";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import { Lazy } from "../../lazy.ts";
import { emptyView } from "../../link/view.ts";
import type { AgentPorts, Orders } from "../../ports.ts";
import type { Launcher } from "../../workloads/runtime/launcher.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Supervisor } from "../../workloads/tasks/supervisor.ts";
import { isId, volumesOf } from "../../workloads/tasks/view.ts";
import type { LazyJobs } from "../backup/lazy-jobs.ts";
import { isInstalledAsRoot } from "../drivers/folder.ts";
import type { Mounter, MounterPorts } from "./mounter.ts";

export interface CloudDiskPorts extends Pick<AgentPorts, "clock" | "log"> {
  readonly dataDir: string;
  readonly launcher: Pick<Launcher, "runs">;
  readonly tasks: () => readonly Task[];
  readonly jobs: () => Pick<LazyJobs, "listRunningAt">;
  readonly supervisor: () => Pick<Supervisor, "evict">;
  readonly onChange: () => void;
}

export class NodeDisks {
  readonly #ports: CloudDiskPorts;
  readonly #code = new Lazy(() => import("./mounter.ts"));
  readonly #mounters = new Map<string, Mounter>();
  #orders: Orders = { view: emptyView, carries: false, settled: false, leaseUntil: 0 };

  constructor(ports: CloudDiskPorts) {
    this.#ports = ports;
  }

  obey(orders: Orders): void {
    this.#orders = orders;
    const ordered = cloudDisksInView.entries(orders.view).filter(([id]) => isId(id));
    if (ordered.length > 0 && !this.#code.isRequested)
      this.#code.load().catch((error: unknown) => this.#ports.log.warn("volume-stuck", { why: reasonOf(error) }));
    this.#code.update((code) => {
      for (const [id, order] of ordered) {
        if (!this.#mounters.has(id)) this.#mounters.set(id, new code.Mounter(this.#mounterPorts, id, order));
        this.#mounters.get(id)?.obey(order);
      }
    });
    // A recovered cluster may not have heard of the disk yet.
    if (orders.settled) this.#letGoOfFormerDisks();
  }

  /** Receipts by thing. */
  get states(): Readonly<Record<string, CloudDiskReport>> {
    const ordered = [...this.#mounters].filter(([id]) => cloudDisksInView.has(this.#orders.view, id));
    return Object.fromEntries(ordered.flatMap(([id, { report }]) => (report ? [[cloudDisksInView.key(id), report]] : [])));
  }

  /** The first of their disks that cannot be used yet, with the reason if there is one. */
  readonly findAwaitedDisk = (storages: readonly Storage[]): string | undefined => {
    for (const { location } of storages.filter(({ driver }) => isOnCloudDisk(driver))) {
      const id = diskAtLocation(location) ?? "";
      const report = this.#mounters.get(id)?.report;
      if (report?.state === "mounted") continue;
      const why = cloudDisksInView.has(this.#orders.view, id) ? report?.fault : "it is not attached to this node yet";
      return `the cloud disk ${id}${why ? `: ${why}` : ""}`;
    }
    return undefined;
  };

  async close(): Promise<void> {
    await this.#code.retire();
    await Promise.all(Array.from(this.#mounters.values(), (mounter) => mounter.close()));
  }

  /** A disk leaves the view without a release if the node was fenced, or the vendor has lost the disk. */
  #letGoOfFormerDisks(): void {
    for (const [id, mounter] of this.#mounters) {
      if (cloudDisksInView.has(this.#orders.view, id)) continue;
      mounter.obey({ ...mounter.order, step: "release" });
      if (mounter.report?.state !== "released") continue;
      this.#mounters.delete(id);
      void mounter.close();
    }
  }

  get #mounterPorts(): MounterPorts {
    const { clock, dataDir, jobs, supervisor } = this.#ports;
    return {
      ...this.#ports,
      ownsHost: isInstalledAsRoot(dataDir),
      isViewFresh: () => this.#orders.leaseUntil > clock.now(),
      listUsers: (location) => [
        ...this.#listRunningAt(location).map(({ workload, slot }) => `${workload}.${slot}`),
        ...jobs()
          .listRunningAt(location)
          .map((job) => `the job ${job}`),
      ],
      isSpokenFor: (location) => this.#listStorages().some((storage) => storage.location === location),
      interruptTasks: (location, message) =>
        this.#listRunningAt(location).forEach(({ id }) => supervisor().evict(id, { why: "interrupted", message })),
    };
  }

  #listRunningAt(location: string): readonly Task[] {
    const { tasks, launcher } = this.#ports;
    return tasks().filter((task) => task.template.volumes.some((entry) => entry.location === location) && launcher.runs(task));
  }

  #listStorages(): readonly Storage[] {
    const { view } = this.#orders;
    return [
      ...volumesOf(view).values(),
      ...jobsInView.entries(view).flatMap(([, job]) => [job, ...(job.disks ?? [])]),
      ...volumeMigrationsInView.entries(view).flatMap(([, { volumes }]) => volumes.map(({ to }) => to)),
    ];
  }
}
