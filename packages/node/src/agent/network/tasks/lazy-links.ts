/** Loads the links of tasks with the first task that the private network concerns. */
import { isLoopback } from "@aether/core/internal/kernel/address";
import type { Task } from "../../workloads/runtime/runtime.ts";
import type { LinkOptions, NodeLinks } from "./node-links.ts";

export class LazyLinks {
  readonly #options: LinkOptions;
  #links: Promise<NodeLinks> | undefined;

  constructor(options: LinkOptions) {
    this.#options = options;
  }

  /** Undefined while the network is off, unless the task was in it. A bridged machine and a task on loopback are never in it. */
  of = (task: Pick<Task, "network" | "nic" | "host">): Promise<NodeLinks> | undefined => {
    const isInNetwork = this.#options.network.settings !== undefined && task.nic === undefined && !isLoopback(task.host);
    if (!isInNetwork && task.network === undefined) return undefined;
    return (this.#links ??= import("./node-links.ts").then(({ NodeLinks }) => new NodeLinks(this.#options)));
  };
}
