/**
 * Lists the clients' TCP connections to an instance, for its drain. Two kinds are no clients', and never end by themselves: the instance's
 * connections to itself, such as that of etcd's HTTP gateway to its gRPC port, and those of the service's other instances, its peers.
 *
 * | the peer | its connections are known by |
 * |---|---|
 * | has an address of its own | that address |
 * | runs on this computer | the processes behind its listening sockets |
 * | shares another node's address with clients | a **peer port**: one at which the instance is itself connected to a peer |
 *
 * The first port is never a peer port: replicas of PostgreSQL or Redis share it with the clients. Such connections are only `mayBePeer`.
 */
import { readFile, readlink } from "node:fs/promises";
import { isIPv6, SocketAddress } from "node:net";
import { endianness } from "node:os";
import type { Endpoint } from "@aether/core/internal/delivery/discovery/endpoint";
import { isLoopback } from "@aether/core/internal/kernel/address";
import { pidsIn } from "../../workloads/runtime/cgroups.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { atOwnAddress, hasOwnInterface } from "../../workloads/runtime/own-interface.ts";
import { listInodesBeside, listOwnInodes, type Processes } from "./socket-owners.ts";

export interface InnerTraffic {
  /** The local ends of the instance's own sockets, and of its peers' on this computer. */
  readonly innerEnds: ReadonlySet<string>;
  /** The addresses that only a peer has. */
  readonly peerAddresses: ReadonlySet<string>;
  /** By their names. */
  readonly peerPorts: ReadonlySet<string>;
  readonly peerHosts: ReadonlySet<string>;
}

export interface Client {
  readonly peer: string;
  readonly isOpen: boolean;
  /** The name of the instance's port. */
  readonly port: string;
  /** It comes from another computer on which a peer runs without an address of its own. */
  readonly mayBePeer: boolean;
}

/** A line of /proc/net/tcp. Its ends are ADDRESS:PORT in hex, as proc_net_tcp.rst describes them. */
interface Socket {
  readonly local: string;
  readonly remote: string;
  readonly state: string;
  readonly inode: string;
}

/** ESTABLISHED, SYN_RECV and CLOSE_WAIT in the kernel's tcp_states.h: an answer may still be due. */
const openStates = new Set(["01", "03", "08"]);
const listenState = "0A";

/** `others`: the service's other instances. What cannot be read counts as a client's. */
export async function readInnerTraffic(task: Task, processes: Processes, others: readonly Endpoint[]): Promise<InnerTraffic> {
  const inodes = await listOwnInodes(processes);
  const tables = await readTables(task, processes);
  const own = tables.flatMap(({ sockets }) => sockets).filter(({ inode, state }) => inodes.has(inode) && openStates.has(state));
  const remoteEnds = new Set(own.map(({ remote }) => formatEnd(remote)));
  const dialled = others.flatMap(({ host, ports }) => ports.filter(({ port }) => remoteEnds.has(`${normalise(host)} ${port}`)));
  return {
    innerEnds: new Set(own.map(({ local }) => formatEnd(local))),
    peerAddresses: new Set(others.filter(hasOwnAddress).map(({ host }) => normalise(host))),
    peerPorts: new Set(dialled.map(({ name }) => name).filter((name) => name !== task.template.ports[0]?.name)),
    peerHosts: new Set(others.map(({ host }) => normalise(host))),
  };
}

/** Adds the peers on this computer. That reads every process, so call it only if connections are open. */
export async function withLocalPeers(task: Task, inner: InnerTraffic, others: readonly Endpoint[]): Promise<InnerTraffic> {
  const local = others.filter((other) => !hasOwnAddress(other) && isOnThisComputer(task, other.host));
  // The published ports of a container are held by its engine, which also relays the clients.
  const isBehindEngine = task.template.kind === "container" && task.template.container?.hostNetwork !== true;
  if (local.length === 0 || isBehindEngine) return inner;
  const sockets = await readSockets(process.pid);
  const ends = new Set(
    local.flatMap(({ host, ports }) => ports.flatMap(({ port }) => [host, "0.0.0.0", "::"].map((at) => `${at} ${port}`))),
  );
  const listening = sockets.filter(({ local: end, state }) => state === listenState && ends.has(formatEnd(end)));
  const inodes = await listInodesBeside(new Set(listening.map(({ inode }) => inode)));
  const peerEnds = sockets.filter(({ inode }) => inodes.has(inode)).map(({ local: end }) => formatEnd(end));
  return { ...inner, innerEnds: new Set([...inner.innerEnds, ...peerEnds]) };
}

const hasOwnAddress = ({ host, address }: Endpoint): boolean => host === address;

const isOnThisComputer = (task: Task, host: string): boolean => isLoopback(host) || host === task.host;

export async function listClients(task: Task, processes: Processes, inner: InnerTraffic): Promise<readonly Client[]> {
  // A connection between two addresses on loopback comes from 127.0.0.1, whichever its sender listens at.
  const isPeer = (host: string): boolean => inner.peerHosts.has(host) || (isLoopback(host) && isLoopback(task.host));
  const { ports } = atOwnAddress(task);
  // The node's own sockets at the numbers of a task with an interface are other programs'.
  const tables = (await readTables(task, processes)).filter(({ isOfNode }) => !isOfNode || !hasOwnInterface(task));
  return tables.flatMap(({ isOfNode, sockets }) =>
    task.template.ports.flatMap(({ name, to }) => {
      const port = (isOfNode ? undefined : to) ?? ports[name] ?? 0;
      return sockets
        .filter(({ local, remote }) => portOf(local) === port && !inner.innerEnds.has(formatEnd(remote)))
        .filter(({ remote }) => !inner.peerAddresses.has(hostOf(remote)))
        .filter(({ remote }) => !inner.peerPorts.has(name) || !isPeer(hostOf(remote)))
        .map(({ remote, state }) => ({
          peer: remote,
          isOpen: openStates.has(state),
          port: name,
          mayBePeer: inner.peerHosts.has(hostOf(remote)) && !isOnThisComputer(task, hostOf(remote)),
        }));
    }),
  );
}

/** The sockets of the node, and those of a container, which are in its own network namespace. */
async function readTables(task: Task, { cgroups }: Processes) {
  const readNamespace = (pid: number): Promise<string> => readlink(`/proc/${pid}/ns/net`).catch(() => "");
  const pids = new Map<string, number>();
  for (const pid of [
    ...(task.template.kind === "container" || hasOwnInterface(task) ? cgroups.flatMap(pidsIn) : []),
    process.pid,
  ])
    pids.set(await readNamespace(pid), pid);
  pids.delete("");
  const tables = Array.from(pids.values(), async (pid) => {
    const read = reads.getOrInsertComputed(pid, () => readSockets(pid).finally(() => reads.delete(pid)));
    return { isOfNode: pid === process.pid, sockets: await read };
  });
  return Promise.all(tables);
}

/** The reads in progress, by pid. One read lists all connections of the node, so instances that drain at the same time share it. */
const reads = new Map<number, Promise<readonly Socket[]>>();

async function readSockets(pid: number): Promise<readonly Socket[]> {
  const sockets: Socket[] = [];
  for (const file of ["tcp", "tcp6"]) {
    const text = await readFile(`/proc/${pid}/net/${file}`, "latin1").catch(() => "");
    const lines = text.matchAll(/^ *\d+: (\w+:\w+) (\w+:\w+) (\w\w)(?: +\S+){5} +(\d+)/gm);
    for (const [, local = "", remote = "", state = "", inode = ""] of lines) sockets.push({ local, remote, state, inode });
  }
  return sockets;
}

const portOf = (end: string): number => Number.parseInt(end.slice(-4), 16);

/** The kernel prints each 32 bits of an address in the processor's byte order. */
function hostOf(end: string): string {
  const bytes = Buffer.from(end.slice(0, -5), "hex");
  if (endianness() === "LE") bytes.swap32();
  return bytes.length === 4 ? bytes.join(".") : normalise(bytes.toString("hex").replaceAll(/.{4}(?!$)/g, "$&:"));
}

const formatEnd = (end: string): string => `${hostOf(end)} ${portOf(end)}`;

/** A socket that listens for both families shows an IPv4 address as ::ffff:ADDRESS. */
const normalise = (host: string): string =>
  isIPv6(host) ? new SocketAddress({ address: host, family: "ipv6" }).address.replace(/^::ffff:(?=\d+\.)/, "") : host;
