/**
 * Before an instance stops, its own node waits until no client is connected to it any more. Watching the connections here costs the cluster
 * nothing, however many nodes use the service, and also covers nodes that have not yet heard that the instance is leaving.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { AddressRow } from "@aether/core/internal/delivery/discovery/address";
import type { Endpoint } from "@aether/core/internal/delivery/discovery/endpoint";
import { endpointsInView } from "@aether/core/internal/delivery/discovery/view-key";
import type { Directory } from "../dns/directory.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { listClients, readInnerTraffic, withLocalPeers, type Client } from "./connections.ts";
import type { Processes } from "./socket-owners.ts";

/**
 * `look`: between two polls. `unlist`: the longest wait for the leader to remove the endpoint. `quiet`: how long the instance must be without
 * connections after that. Other nodes learn of the removal when this one does, but a busy one may take seconds to change its rules.
 * `alone`: between two polls of a service's last instance, which read only the directory.
 * `besidePeer`: how long connections count that may be a peer's. `reread`: the longest pause between two searches for the peers' connections.
 */
const timesMs = { look: 200, alone: 10, unlist: 5_000, quiet: 3_000, besidePeer: 5_000, reread: 30_000 };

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
  // A peer that turns unready leaves the directory, and keeps its connections.
  const peers = new Map<string, Endpoint>();
  const listPeers = (): readonly Endpoint[] => {
    for (const other of listOthers()) peers.set(other.id, other);
    return [...peers.values()];
  };
  const isListed = (): boolean =>
    directory.things.has(endpointsInView.key(task.id)) && performance.now() - began < timesMs.unlist;
  const mayWait = (): boolean => performance.now() < until && !isOver();
  // The last instance waits only until it is unlisted, so its connections are not read.
  while (listOthers().length === 0) {
    if (!isListed() || !mayWait()) return;
    await sleep(timesMs.alone);
  }
  let inner = await readInnerTraffic(task, processes, listPeers());
  let rereadAt = began;
  let usedAt = performance.now();
  let known = new Set<string>();
  for (; mayWait(); await sleep(timesMs.look)) {
    const wasListed = isListed();
    if (!wasListed && listOthers().length === 0) return;
    const clients = await listClients(task, processes, inner);
    const waitedMs = performance.now() - began;
    if (wasListed || clients.some((client) => showsUse(task, client, known.has(client.peer), waitedMs)))
      usedAt = performance.now();
    else if (performance.now() - usedAt >= timesMs.quiet) return;
    // A peer may start or connect again at any time. The search reads every process, so the pauses between searches double.
    if (performance.now() >= rereadAt && clients.some(({ peer, isOpen }) => isOpen && known.has(peer))) {
      inner = await withLocalPeers(task, await readInnerTraffic(task, processes, listPeers()), listPeers());
      rereadAt = performance.now() + Math.min(waitedMs, timesMs.reread);
    }
    known = new Set(clients.map(({ peer }) => peer));
  }
}

/** `isKnown`: the poll before has seen the connection too. */
function showsUse({ template }: Task, { isOpen, port, mayBePeer }: Client, isKnown: boolean, waitedMs: number): boolean {
  // With `[peers]` the instances are known to talk to each other, so a client beside a peer gets only a short time.
  if (mayBePeer && template.peers !== undefined && waitedMs >= timesMs.besidePeer) return false;
  // The callers' nodes go on checking a primary's role while it is drained, each time over a new connection.
  const isChecked = template.roles?.some((role) => (role.port ?? template.ports[0]?.name) === port) === true;
  if (isChecked) return isOpen && isKnown;
  // A closed connection with a new peer (TIME_WAIT) shows that a client came and went between two polls.
  return isOpen || !isKnown;
}
