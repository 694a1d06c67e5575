/** A resolver's UDP and TCP sockets on one address. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import type { HostPort } from "@aether/core/internal/kernel/address";
import type { Forwarder } from "./forwarder.ts";
import { respond, type Transport } from "./respond.ts";
import { framed, readMessages } from "./wire.ts";
import type { Zone } from "./zone.ts";

export interface Resolver {
  readonly zone: () => Zone;
  readonly forwarder: Forwarder;
  /** Whose workload has this address. Undefined: a stranger, who gets no answer. */
  readonly tenantAt: (source: string) => string | null | undefined;
  /** The service or job whose tasks ask here (application-names.ts). */
  readonly scope?: string | undefined;
}

/** Null: the query gets no answer. */
export type Answer = (bytes: Buffer, transport: Transport, source: string) => Buffer | Promise<Buffer> | null;

export interface Listener extends HostPort {
  close(): void;
}

const connectionsMax = 128;
/** For a whole query to arrive, and its answer to leave. */
const connectionMs = 10_000;

/** IPv4 only. Rejects with the error of the bind. Processes of one user share the port: an agent and its stand-in do. */
export async function listen(host: string, port: number, resolver: Resolver | Answer): Promise<Listener> {
  const answer = typeof resolver === "function" ? resolver : answerOf(resolver);
  // With port 0 the kernel picks one that is free for UDP, which may be in use for TCP.
  for (let triesLeft = port === 0 ? 5 : 0; triesLeft > 0; triesLeft--) {
    const listener = await bind(host, port, answer).catch(() => null);
    if (listener !== null) return listener;
  }
  return bind(host, port, answer);
}

function answerOf(resolver: Resolver): Answer {
  return (bytes, transport, source) => {
    const tenant = resolver.tenantAt(source);
    if (tenant === undefined) return null;
    const result = respond(bytes, transport, resolver.zone, tenant, resolver.scope);
    return result === null || Buffer.isBuffer(result) ? result : resolver.forwarder.forward(result, tenant);
  };
}

async function bind(host: string, port: number, answer: Answer): Promise<Listener> {
  const connections = new Set<Socket>();
  let isOpen = true;
  // A port that the kernel picks could be one that another listener has.
  const reusePort = port !== 0;
  // The default lookup would put off each answer to the next tick.
  const udp = createSocket({
    reusePort,
    type: "udp4",
    recvBufferSize: 2 ** 20,
    lookup: (address, _options, done) => done(null, address, 4),
  });
  udp.on("error", () => undefined);
  udp.on("message", (bytes, from) => {
    const send = (reply: Buffer): void => void (isOpen && from.port !== 0 && udp.send(reply, from.port, from.address));
    const reply = answer(bytes, "udp", from.address);
    if (reply instanceof Promise) void reply.then(send);
    else if (reply !== null) send(reply);
  });
  const tcp = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    connections.add(socket.on("error", () => undefined).on("close", () => connections.delete(socket)));
    converse(socket, (bytes) => answer(bytes, "tcp", socket.remoteAddress ?? "")).catch(() => socket.destroy());
  });
  tcp.maxConnections = connectionsMax;
  tcp.on("error", () => undefined);
  const close = (): void => {
    if (isOpen) udp.close();
    isOpen = false;
    tcp.close();
    for (const socket of connections) socket.destroy();
  };
  try {
    const bound = once(udp, "listening");
    udp.bind(port, host).unref();
    await bound;
    await once(tcp.listen({ port: udp.address().port, host, reusePort }).unref(), "listening");
  } catch (error) {
    close();
    throw error;
  }
  return { host, port: udp.address().port, close };
}

/** One query at a time, so a client that does not read holds one answer. */
async function converse(socket: Socket, answer: (bytes: Buffer) => Buffer | Promise<Buffer> | null): Promise<void> {
  const deadline = setTimeout(() => socket.destroy(), connectionMs).unref();
  for await (const bytes of readMessages(socket.iterator({ destroyOnReturn: false }))) {
    const reply = await answer(bytes);
    if (reply === null) break;
    await new Promise((resolve) => socket.write(framed(reply), resolve));
    deadline.refresh();
  }
  clearTimeout(deadline);
  socket.destroy();
}
