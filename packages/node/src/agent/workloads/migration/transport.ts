/**
 * The connections of one migration. QEMU stays on Unix sockets, and the agents carry its bytes: directly over TLS, or through members.
 * Both ways pass on back-pressure, so an agent's memory does not grow with what it carries.
 */
import { hash, randomInt } from "node:crypto";
import { once } from "node:events";
import type { AddressInfo, Socket } from "node:net";
import { Duplex, PassThrough } from "node:stream";
import type { ReadableWritablePair } from "node:stream/web";
import { connect, createServer, type Server, type TLSSocket } from "node:tls";
import type { WebSocket } from "ws";
import { keyDigest } from "../../link/keys.ts";
import { keepAlive, migrationPath, migrationPurposes, type MigrationOrder } from "../streams/hop.ts";
import { channels, StreamEnd } from "../streams/stream-end.ts";

export type Purpose = MigrationOrder["purpose"];

export interface Endpoint {
  readonly host: string;
  /** 0: the target takes no direct connections. */
  readonly port: number;
}

/** One node's part in one migration. */
export interface Pairing {
  readonly migration: string;
  /** The agent's own, PEM. */
  readonly key: string;
  readonly certificate: string;
  /** The digest of the other agent's key, from the log. It replaces the CA's verdict, which would let every agent in. */
  readonly peerKey: string;
}

const directDialMs = 3_000;
const relayedDialMs = 30_000;
const connectionsMax = 64;

/** The handshake names migration and purpose, so it fails at the port of any other migration. */
const protocolOf = ({ migration }: Pairing, purpose: Purpose): string =>
  `aether-migration/1 ${hash("sha256", migration)} ${purpose}`;

const tlsOptions = ({ key, certificate }: Pairing) =>
  ({ key, cert: certificate, ca: [], minVersion: "TLSv1.3", rejectUnauthorized: false, allowHalfOpen: true }) as {
    key: string;
    cert: string;
  };

function isPeer({ peerKey }: Pairing, socket: TLSSocket): boolean {
  const shown = socket.getPeerX509Certificate();
  return shown !== undefined && keyDigest(shown.publicKey) === peerKey;
}

/** Reads AETHER_MIGRATION_PORTS. [0]: any free port. */
export function parsePorts(setting = ""): readonly number[] {
  if (setting === "" || setting === "off") return setting === "" ? [0] : [];
  const [, first = "", last = first] = /^(\d+)(?:-(\d+))?$/.exec(setting) ?? [];
  const from = Number(first);
  const to = Number(last);
  if (from < 1 || to < from || to > 65_535)
    throw new Error(`AETHER_MIGRATION_PORTS is ${JSON.stringify(setting)}; write a range such as 49152-49215, or off`);
  return Array.from({ length: to - from + 1 }, (_, at) => from + at);
}

/** Listens until `signal` aborts, which also ends the connections. Resolves with the port, or with 0 if none of `ports` is free. */
export async function listenDirectly(
  pairing: Pairing,
  host: string,
  ports: readonly number[],
  take: (purpose: Purpose, connection: Duplex) => void,
  signal: AbortSignal,
): Promise<number> {
  const ALPNProtocols = migrationPurposes.map((purpose) => protocolOf(pairing, purpose));
  const options = { ...tlsOptions(pairing), requestCert: true, ALPNProtocols, handshakeTimeout: directDialMs, noDelay: true };
  const server: Server = createServer(options, (socket) => {
    const purpose = migrationPurposes[ALPNProtocols.indexOf(socket.alpnProtocol || "")];
    socket.on("error", () => undefined);
    if (purpose !== undefined && isPeer(pairing, socket)) take(purpose, socket);
    else socket.destroy();
  });
  const sockets = new Set<Socket>();
  server.maxConnections = connectionsMax;
  server.on("connection", (socket: Socket) => sockets.add(socket.once("close", () => sockets.delete(socket))));
  server.on("tlsClientError", (_error, socket) => socket.destroy()).on("error", () => undefined);
  signal.addEventListener("abort", () => [server.close(), sockets.forEach((socket) => socket.destroy())]);
  const first = randomInt(ports.length || 1);
  for (const port of [...ports.slice(first), ...ports.slice(0, first)].slice(0, connectionsMax)) {
    signal.throwIfAborted();
    const isOpen = await once(server.listen({ host, port, signal }), "listening", { signal }).then(Boolean, () => false);
    if (isOpen) return (server.address() as AddressInfo).port;
  }
  return 0;
}

/** The connection ends when `signal` aborts. */
export async function dialDirectly(
  pairing: Pairing,
  to: Endpoint & { readonly localAddress?: string | undefined },
  purpose: Purpose,
  signal: AbortSignal,
): Promise<Duplex> {
  signal.throwIfAborted();
  const protocol = protocolOf(pairing, purpose);
  const { host, port, localAddress } = to;
  const socket = connect({
    ...tlsOptions(pairing),
    host,
    port,
    ...(localAddress !== undefined && { localAddress }),
    ALPNProtocols: [protocol],
  });
  socket.on("error", () => undefined);
  signal.addEventListener("abort", () => socket.destroy());
  try {
    await once(socket, "secureConnect", { signal: AbortSignal.any([signal, AbortSignal.timeout(directDialMs)]) });
    if (socket.alpnProtocol !== protocol || !isPeer(pairing, socket)) throw new Error("another node answers there");
    return socket.setNoDelay();
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

/** `dialMember` opens a websocket, still paused, at the member of the agent's session. That member checks the migration's row. */
export async function dialThroughMembers(
  dialMember: (path: string) => Promise<WebSocket>,
  order: MigrationOrder,
  signal: AbortSignal,
): Promise<Duplex> {
  const ws = keepAlive(await dialMember(migrationPath));
  const end = new StreamEnd(ws);
  const opened = Promise.withResolvers<void>();
  const connection = toDuplex(end, ws, signal);
  const timer = setTimeout(() => ws.terminate(), relayedDialMs);
  end.onFrame = (frame) => (frame.t === "fault" ? opened.reject(new Error(frame.message)) : opened.resolve());
  void end.closed.then(() => opened.reject(new Error("the member closed the connection")));
  ws.send(JSON.stringify(order));
  ws.resume();
  await opened.promise.finally(() => clearTimeout(timer));
  return connection;
}

/** The target's end of a connection that a member has relayed. */
export function acceptThroughMembers(ws: WebSocket, signal: AbortSignal): Duplex {
  const end = new StreamEnd(ws);
  end.send({ t: "opened" });
  return toDuplex(end, ws, signal);
}

/** Node takes a pair of its own streams, as its manual says. Its types know only pairs of web streams. */
const joinStreams = (readable: PassThrough, writable: PassThrough): Duplex =>
  Duplex.from({ readable, writable } as unknown as ReadableWritablePair);

function toDuplex(end: StreamEnd, ws: WebSocket, signal: AbortSignal): Duplex {
  const writable = new PassThrough();
  const connection = joinStreams(end.receive(channels.stdin), writable).on("error", () => undefined);
  end.transmit(channels.stdin, writable).catch(() => ws.terminate());
  void end.closed.then(() => connection.destroy());
  connection.once("error", () => ws.terminate());
  signal.addEventListener("abort", () => ws.terminate());
  if (signal.aborted) ws.terminate();
  return connection;
}
