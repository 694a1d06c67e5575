/** Holds a task back until the cloud disks of its volumes are mounted. That is no fault of the workload, and costs it no restart. */
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { diskPollMs, diskWaitMsMax } from "../../../storage/cloud-disks/wait.ts";
import type { TaskContext } from "../task-context.ts";
import type { Step, TaskHook } from "./hook.ts";

export class CloudDisksHook implements TaskHook {
  readonly #context: TaskContext;
  readonly #beganAt: number;

  constructor(context: TaskContext) {
    this.#context = context;
    this.#beganAt = context.ports.clock.now();
  }

  /** The preparation takes the volumes. After the longest wait it fails, and the cluster auctions the instance again. */
  whileDown(assignment: Assignment): Step | undefined {
    const { ports, state } = this.#context;
    if (state.record.stage !== "new" || ports.clock.now() - this.#beganAt >= diskWaitMsMax) return undefined;
    const disk = ports.findAwaitedDisk?.(assignment.template.volumes);
    return disk === undefined ? undefined : () => this.#wait(disk);
  }

  /** A prepared task has its data on that disk, so it waits as long as its placement lasts. */
  mayStart({ template }: Assignment): boolean {
    const disk = this.#context.ports.findAwaitedDisk?.(template.volumes);
    if (disk !== undefined) this.#wait(disk);
    return disk === undefined;
  }

  #wait(disk: string): void {
    this.#context.state.report({ message: `it waits for ${disk}`, cause: "cloud-disk" });
    this.#context.wakeAfter(diskPollMs);
  }
}
