/**
 * Before an instance stops, its own node waits until nobody is connected to it any more. Watching the connections here costs the cluster
 * nothing, however many nodes use the service, and also covers nodes that have not yet heard that the instance is leaving.
 */
import { readFile, readlink } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { AddressRow } from "@aether/core/internal/delivery/discovery/address";
import { endpointsInView } from "@aether/core/internal/delivery/discovery/view-key";
import type { Directory } from "../dns/directory.ts";
import { pidsIn } from "../../workloads/runtime/cgroups.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";

/**
 * `look`: between two polls. `unlist`: the longest wait for the leader to remove the endpoint. `quiet`: how long the instance must be without
 * connections after that. Other nodes learn of the removal when this one does, but a busy one may take seconds to change its rules.
 */
const timesMs = { look: 200, unlist: 5_000, quiet: 3_000 };
/** ESTABLISHED, SYN_RECV and CLOSE_WAIT in the kernel's tcp_states.h: an answer may still be due. */
const openStates = new Set(["01", "03", "08"]);

interface DrainContext {
  /** The lasting addresses that may lead to the task. */
  readonly rows: () => readonly AddressRow[];
  readonly directory: Directory;
  readonly cgroups: readonly string[];
  readonly isOver: () => boolean;
}

/** Resolves when the task may be stopped. A service's last instance is not drained: that would only lengthen the outage. */
export async function drain(task: Task, { rows, directory, cgroups, isOver }: DrainContext): Promise<void> {
  const began = performance.now();
  const until = began + Math.max(...rows().map(({ drainMs }) => drainMs));
  const hasOthers = (): boolean =>
    rows().some(({ sides }) =>
      sides.some(({ workload }) => directory.instancesOf(workload, task.tenant).some(({ id }) => id !== task.id)),
    );
  let usedAt = began;
  let known = new Set<string>();
  for (; performance.now() < until && !isOver(); await sleep(timesMs.look)) {
    const isListed = directory.things.has(endpointsInView.key(task.id)) && performance.now() - began < timesMs.unlist;
    if (!isListed && !hasOthers()) return;
    const peers = await listPeers(task, cgroups);
    // A closed connection with a new peer (TIME_WAIT) shows that a client came and went between two polls.
    if (isListed || peers.some(({ peer, isOpen }) => isOpen || !known.has(peer))) usedAt = performance.now();
    else if (performance.now() - usedAt >= timesMs.quiet) return;
    known = new Set(peers.map(({ peer }) => peer));
  }
}

interface Peer {
  readonly peer: string;
  readonly isOpen: boolean;
}

/** The TCP connections to the task's ports. Those of a container are in its own network namespace. */
async function listPeers(task: Task, cgroups: readonly string[]): Promise<readonly Peer[]> {
  const readNamespace = (pid: number): Promise<string> => readlink(`/proc/${pid}/ns/net`).catch(() => "");
  const pids = new Map<string, number>();
  for (const pid of [...(task.template.kind === "container" ? cgroups.flatMap(pidsIn) : []), process.pid])
    pids.set(await readNamespace(pid), pid);
  pids.delete("");
  const found = Array.from(pids.values(), async (pid) => {
    const ports = task.template.ports.map(({ name, to }) => (pid === process.pid ? undefined : to) ?? task.ports[name] ?? 0);
    if (!reads.has(pid))
      reads.set(
        pid,
        readPeers(pid).finally(() => reads.delete(pid)),
      );
    const byPort = await reads.get(pid);
    return ports.flatMap((port) => byPort?.get(port) ?? []);
  });
  return (await Promise.all(found)).flat();
}

/** The reads in progress, by pid. One read lists all connections of the node, so instances that drain at the same time share it. */
const reads = new Map<number, ReturnType<typeof readPeers>>();

/** By local port, as proc_net_tcp.rst describes the lines. */
async function readPeers(pid: number): Promise<ReadonlyMap<number, readonly Peer[]>> {
  const peers = [];
  for (const file of ["tcp", "tcp6"]) {
    const text = await readFile(`/proc/${pid}/net/${file}`, "latin1").catch(() => "");
    for (const [, port = "", peer = "", state = ""] of text.matchAll(/^ *\d+: \w+:(\w+) (\w+:\w+) (\w\w) /gm))
      peers.push({ port: Number.parseInt(port, 16), peer, isOpen: openStates.has(state) });
  }
  return Map.groupBy(peers, ({ port }) => port);
}
