/** What a node gives an instance of a service with `[peers]`: its address, and the lists of its peers (docs/internals/workloads.md). */
import { createHash } from "node:crypto";
import { readdir } from "node:fs/promises";
import { lastingPorts } from "@aether/core/internal/delivery/discovery/address";
import { clusterDomain, instanceName } from "@aether/core/internal/delivery/discovery/naming";
import { isLoopback } from "@aether/core/internal/kernel/address";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";
import { listUsedServices } from "@aether/core/internal/workloads/spec/bindings";
import { tellsOfPeerData } from "@aether/core/internal/workloads/spec/peers";
import type { Directory } from "../../delivery/dns/directory.ts";
import type { View } from "../../ports.ts";
import type { PeerIdentity, Task } from "../runtime/runtime.ts";

interface PeerSources {
  readonly origin?: string;
  readonly view: () => Pick<View, "things">;
  readonly names: { readonly directory: Pick<Directory, "rosterOf"> };
}

/** Why an instance of this kind could have no address of its own here, or null. `need` is "peer-address:KIND". */
export async function lackOfPeerAddress(
  need: string,
  network: { hasRouter(): Promise<boolean> },
  address: () => Promise<string>,
) {
  if (await network.hasRouter()) return null;
  if (!isLoopback(await address()))
    return "[peers] needs the private network, or host = NUMBER on every port, which opens the ports to everybody";
  return need.endsWith(":process") ? null : "on a local cluster, only a process can have [peers]";
}

/** All nodes of a local cluster share one computer, so each peer gets a loopback address of its own. That needs neither root nor DNS. */
export const hasPeerLoopback = ({ template }: Assignment, host: string): boolean =>
  template.peers !== undefined && template.kind === "process" && isLoopback(host);

/** Undefined if the instance is at its node's address, or gets its own from the private network. */
export function atPeerAddress(
  sources: PeerSources,
  assignment: Assignment,
  nodeHost: string,
): Pick<Task, "host" | "ports"> | undefined {
  if (!hasPeerLoopback(assignment, nodeHost)) return undefined;
  const { workload, slot, template } = assignment;
  const numbers = lastingPorts(template.ports);
  const ports = template.ports.map(({ name, host }, index) => [name, host ?? numbers[index] ?? 0] as const);
  return { host: loopbackOf(sources, workload, slot), ports: Object.fromEntries(ports) };
}

/** Every agent of the cluster gets the same address, and those of another cluster on this computer a different one. */
function loopbackOf({ origin = "" }: PeerSources, workload: string, slot: string): string {
  const digest = createHash("sha256").update(`${origin} ${workload}`).digest();
  return `127.${1 + (digest.readUInt8(0) % 254)}.${digest.readUInt8(1)}.${Number(slot) + 1}`;
}

/** The task with the present lists. `slot` is the instance that `${instance:…}` is to stand for. */
export function withPeers(sources: PeerSources, task: Task, slot: string): Task {
  const identify = (service: string, number: number | string): PeerIdentity => ({
    name: `${service}-${number}`,
    number: String(number),
    address: isLoopback(task.host)
      ? loopbackOf(sources, service, String(number))
      : `${instanceName({ service, slot: String(number) })}.${clusterDomain}`,
  });
  const used = listUsedServices(task.template).flatMap((service) => {
    const peers = sources.names.directory.rosterOf(service)?.peers.map((peer) => identify(service, peer.slot));
    return peers === undefined ? [] : [[service, peers] as const];
  });
  // The lists of the last start stay for an agent that has lost its files, and has no member in reach.
  const user = used.length === 0 ? task : { ...task, servicePeers: { ...task.servicePeers, ...Object.fromEntries(used) } };
  const assigned = placementsInView.get(sources.view(), task.id);
  const admission = assigned?.wanted === "ended" ? undefined : assigned?.admission;
  if (admission === undefined) return user;
  const peers = admission.slots.map((each) => identify(task.workload, each));
  return { ...user, group: { self: identify(task.workload, slot), isFounder: admission.isFounder && slot === task.slot, peers } };
}

export async function inspectPeerData(
  template: Task["template"],
  volumes: Task["volumes"],
): Promise<NonNullable<PlacementReport["peerData"]>> {
  const folders = template.volumes
    .filter(tellsOfPeerData)
    .flatMap(({ name }) => (volumes[name]?.type === "folder" ? volumes[name].path : []));
  if (folders.length === 0) return "none";
  const entries = await Promise.all(folders.map((folder) => readdir(folder)));
  // A new file system has that folder.
  return entries.flat().every((name) => name === "lost+found") ? "empty" : "data";
}
