/**
 * The connections from a standby's agent to its primary's, over the transport of migrations. The members have no part in them.
 * - On a `control` connection the primary's agent answers with one `Greeting`, or with null while it is not ready.
 * - A `disk` connection begins with a line, the `Opening`. All later bytes are those of the database's own programs.
 */
import { addAbortListener, once } from "node:events";
import { mkdir } from "node:fs/promises";
import { createServer, Socket } from "node:net";
import { dirname } from "node:path";
import type { Duplex } from "node:stream";
import { json } from "node:stream/consumers";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { isInSubnet, parseIp, parseSubnet } from "@aether/core/internal/kernel/ip";
import type { Epoch } from "@aether/core/internal/kernel/view";
import { networkNodesInView } from "@aether/core/internal/network/protocol/view-key";
import type { StandbyEndpoint, StandbyOrder, StandbyPeer } from "@aether/core/internal/storage/standby/order";
import { dialDirectly, listenDirectly, parsePorts, type Pairing, type Purpose } from "../../../workloads/migration/transport.ts";
import { reasonOf } from "../../../workloads/tasks/record.ts";
import { standbyPorts } from "./private-ports.ts";
import type { StandbyPorts } from "./ports.ts";

export interface Greeting {
  readonly lineage: string;
  /** The volume's epoch mark. */
  readonly epoch: Epoch;
  /** Of each folder from the volume's top to the data folder. */
  readonly folders: readonly { readonly uid: number; readonly gid: number; readonly mode: number }[];
  readonly description: unknown;
  /** That of the order under which the primary was described. */
  readonly switchover: number | null;
}

interface Opening {
  readonly lineage: string;
  /** The same for the connections of one first copy, or of one run of the standby's server. */
  readonly session: string;
}

/** Without a message, the primary is not ready, and tells why itself. */
export class PrimaryAway extends Error {}

/** A standby that cannot stream connects again and again. So only a connection of this age counts as one that works. */
export const lastingMs = 700;
const answerMs = 5_000;

const networkOf = (ports: StandbyPorts) => portPolicyInView.entries(ports.view())[0]?.[1].network;

function pairWith({ key, link }: StandbyPorts, { standbyId }: StandbyOrder, peer: StandbyPeer): Pairing {
  if (link === undefined) throw new Error("the agent has no connection to its cluster");
  return { migration: standbyId, key, certificate: link.certificate(), peerKey: peer.key };
}

/** Where the private network is enforced, its tunnel may be all that the hosts' firewalls let through. */
export async function chooseAddress(ports: StandbyPorts, { standby }: StandbyOrder) {
  const hasTunnel =
    networkOf(ports)?.mode === "enforcing" && networkNodesInView.get(ports.view(), standby.node)?.keys !== undefined;
  const host = hasTunnel ? ports.privateAddress() : undefined;
  if (host === undefined) return { host: await ports.address(), range: process.env["AETHER_MIGRATION_PORTS"] };
  return { host, range: standbyPorts };
}

/** The port of the order comes first, so that the standby finds a restarted agent without a leader. */
export async function listenForStandby(
  ports: StandbyPorts,
  order: StandbyOrder,
  take: (purpose: Purpose, connection: Duplex) => void,
  signal: AbortSignal,
): Promise<StandbyEndpoint> {
  const { host, range } = await chooseAddress(ports, order);
  const known = order.primary.endpoint?.host === host ? [order.primary.endpoint.port] : [];
  for (const choice of [known, parsePorts(range)]) {
    const port = await listenDirectly(pairWith(ports, order, order.standby), host, choice, take, signal);
    if (port !== 0) return { host, port };
  }
  throw new Error(`it finds no port for its standby at ${host}; give the agent a range in AETHER_MIGRATION_PORTS`);
}

/** The connection ends when `signal` aborts. The call leaves a listener on that signal, so it must be the connection's own. */
async function dialPrimary(ports: StandbyPorts, order: StandbyOrder, purpose: Purpose, signal: AbortSignal): Promise<Duplex> {
  const { node, endpoint } = order.primary;
  if (endpoint === null) throw new PrimaryAway();
  const range = parseSubnet(networkOf(ports)?.range ?? "");
  const localAddress = range !== null && isInSubnet(parseIp(endpoint.host), range) ? ports.privateAddress() : undefined;
  try {
    return await dialDirectly(pairWith(ports, order, order.primary), { ...endpoint, localAddress }, purpose, signal);
  } catch (error) {
    const remedy = localAddress === undefined ? "open a range of AETHER_MIGRATION_PORTS in its firewall" : "see: aether network";
    throw new PrimaryAway(`${node} does not answer at ${endpoint.host} port ${endpoint.port}: ${reasonOf(error)}; ${remedy}`);
  }
}

export async function greet(ports: StandbyPorts, order: StandbyOrder, signal: AbortSignal): Promise<Greeting> {
  signal.throwIfAborted();
  const over = new AbortController();
  const listener = addAbortListener(signal, () => over.abort());
  const timer = setTimeout(() => over.abort(), answerMs);
  try {
    const greeting = await json(await dialPrimary(ports, order, "control", over.signal)).catch(() => null);
    if (greeting === null) throw new PrimaryAway();
    return greeting as Greeting;
  } finally {
    // Reading to the end leaves the connection half open, and the primary takes only so many.
    over.abort();
    clearTimeout(timer);
    listener[Symbol.dispose]();
  }
}

/**
 * Serves the socket at which the standby's programs find their primary, until `signal` aborts. The returned function counts the connections
 * in a row that the primary's server has answered, and that have ended at once.
 */
export async function serveSocket(
  ports: StandbyPorts,
  { path, order, opening }: { readonly path: string; readonly order: () => StandbyOrder; readonly opening: Opening },
  signal: AbortSignal,
): Promise<() => number> {
  let refusals = 0;
  const carry = async (local: Socket): Promise<void> => {
    const over = new AbortController();
    const listener = addAbortListener(signal, () => local.destroy());
    local.on("error", () => undefined);
    local.once("close", () => {
      listener[Symbol.dispose]();
      over.abort();
    });
    const remote = await dialPrimary(ports, order(), "disk", over.signal).catch(() => undefined);
    if (remote === undefined) return void local.destroy();
    remote.write(`${JSON.stringify(opening)}\n`);
    join(local, remote);
    remote.once("data", () => {
      refusals++;
      const timer = setTimeout(() => (refusals = 0), 3 * lastingMs);
      remote.once("close", () => clearTimeout(timer));
    });
  };
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const server = createServer((local) => void carry(local)).on("error", () => undefined);
  server.maxConnections = 8;
  await once(server.listen({ path, writableAll: true, signal }), "listening", { signal });
  return () => refusals;
}

/** When one closes, the other still passes on what it was given. */
export function join(local: Socket, remote: Duplex): void {
  // A first copy only receives, and would wait for ever for a host that has died.
  if (remote instanceof Socket) remote.setKeepAlive(true, answerMs);
  const carry = (from: Duplex, to: Duplex): void => {
    from.pipe(to);
    from.once("close", () => to.end(() => to.destroy()));
  };
  carry(local, remote);
  carry(remote, local);
}
