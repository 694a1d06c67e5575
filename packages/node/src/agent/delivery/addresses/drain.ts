/**
 * Before an instance stops, its own node waits until no client is connected to it any more. Watching the connections here costs the cluster
 * nothing, however many nodes use the service, and also covers nodes that have not yet heard that the instance is leaving.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { AddressRow } from "@aether/core/internal/delivery/discovery/address";
import { endpointsInView } from "@aether/core/internal/delivery/discovery/view-key";
import type { Directory } from "../dns/directory.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { listClients, readInnerTraffic, type Processes } from "./connections.ts";

/**
 * `look`: between two polls. `unlist`: the longest wait for the leader to remove the endpoint. `quiet`: how long the instance must be without
 * connections after that. Other nodes learn of the removal when this one does, but a busy one may take seconds to change its rules.
 */
const timesMs = { look: 200, unlist: 5_000, quiet: 3_000 };

interface DrainContext extends Processes {
  /** The lasting addresses that may lead to the task. */
  readonly rows: () => readonly AddressRow[];
  readonly directory: Directory;
  readonly isOver: () => boolean;
}

/** Resolves when the task may be stopped. A service's last instance is not drained: that would only lengthen the outage. */
export async function drain(task: Task, { rows, directory, isOver, ...processes }: DrainContext): Promise<void> {
  const began = performance.now();
  const until = began + Math.max(...rows().map(({ drainMs }) => drainMs));
  const listOthers = () =>
    rows()
      .flatMap(({ sides }) => sides.flatMap(({ workload }) => directory.instancesOf(workload, task.tenant)))
      .filter(({ id }) => id !== task.id);
  const inner = await readInnerTraffic(task, processes, listOthers());
  let usedAt = began;
  let known = new Set<string>();
  for (; performance.now() < until && !isOver(); await sleep(timesMs.look)) {
    const isListed = directory.things.has(endpointsInView.key(task.id)) && performance.now() - began < timesMs.unlist;
    if (!isListed && listOthers().length === 0) return;
    const peers = await listClients(task, processes, inner);
    // A closed connection with a new peer (TIME_WAIT) shows that a client came and went between two polls.
    if (isListed || peers.some(({ peer, isOpen }) => isOpen || !known.has(peer))) usedAt = performance.now();
    else if (performance.now() - usedAt >= timesMs.quiet) return;
    known = new Set(peers.map(({ peer }) => peer));
  }
}
