/** Loads the links of tasks with the first task that the private network concerns. */
import { isLoopback } from "@aether/core/internal/kernel/address";
import { Lazy } from "../../lazy.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import type { LinkOptions, NodeLinks } from "./node-links.ts";

/** Undefined while the network is off, unless the task was in it. A bridged machine and a task on loopback are never in it. */
export type FindLinks = (task: Pick<Task, "network" | "nic" | "host" | "template">) => Promise<NodeLinks> | undefined;

export function lazyLinks(options: LinkOptions): FindLinks {
  const links = new Lazy(() => import("./node-links.ts").then(({ NodeLinks }) => new NodeLinks(options)));
  return (task) => {
    // A side container has the link of its network's owner.
    if (task.template.container?.networkOf !== undefined) return undefined;
    const isInNetwork = options.network.settings !== undefined && task.nic === undefined && !isLoopback(task.host);
    return isInNetwork || task.network !== undefined ? links.load() : undefined;
  };
}
