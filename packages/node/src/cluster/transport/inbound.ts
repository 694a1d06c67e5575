/**
 * The connections that other members have dialled to this one: checks their greetings and reads their messages. Each member has one for each
 * channel (appends, control, snapshots), and a newer one replaces it. An incarnation is one start of a member's process.
 */
import type { NodeId } from "@aether/raft/internal/types";
import type { Duplex } from "node:stream";
import type { WebSocket } from "ws";
import type { PeerIdentity } from "../../base/pki/certificate-identity.ts";
import type { EncodedFrame } from "./frames.ts";
import {
  closeCodes,
  encodeHello,
  validateHello,
  parseHello,
  questionsFeature,
  type Channel,
  type CloseReason,
  type Hello,
  type HelloContext,
} from "./handshake.ts";
import type { TransportLimits } from "./limits.ts";
import { acknowledgeBytes } from "./slow-link.ts";

/** A peer's connection. `from` is 0 until it has greeted. */
export interface InboundSocket {
  readonly channel: Channel;
  readonly from: NodeId;
  /** False when the connection is gone or too much waits on it already. */
  send(data: EncodedFrame | string): boolean;
  close(why: CloseReason): void;
}

export interface InboundOptions {
  /** What greetings are checked against. */
  readonly helloContext: HelloContext;
  /** This member's own greeting, which is sent in reply. */
  readonly hello: Omit<Hello, "to">;
  readonly limits: TransportLimits;
  readonly now: () => number;
  /** Each websocket is in this set of the caller's while it is open. */
  readonly sockets: Set<WebSocket>;
  /** The frame that tells a removed member so. */
  readonly removedFrame: (to: NodeId) => EncodedFrame;
  readonly onMessage: (socket: InboundSocket, data: Buffer, isBinary: boolean) => void;
  readonly onClosed: (socket: InboundSocket) => void;
  readonly onHeard: (from: NodeId) => void;
  /** A member has said in its greeting at which address it listens. */
  readonly onAddress: (from: NodeId, address: string) => void;
  readonly onRefused: (channel: Channel, name: string, why: CloseReason, from: NodeId) => void;
}

interface Entry extends InboundSocket {
  readonly ws: WebSocket;
  readonly name: string;
  readonly since: number;
  from: NodeId;
  address: string | undefined;
  incarnation: number;
  /** Whether the peer may leave this connection without pings, as long as it is heard on its control connection. */
  mayIdle: boolean;
  heardAt: number;
}

const replyBytesMax = 1024 * 1024;
const binary = { binary: true, compress: false, fin: true } as const;

export class Inbound {
  readonly #options: InboundOptions;
  readonly #all = new Set<Entry>();
  /** The connections that have greeted, by channel and member. */
  readonly #greeted = new Map<string, Entry>();

  constructor(options: InboundOptions) {
    this.#options = options;
  }

  accept(channel: Channel, ws: WebSocket, identity: PeerIdentity, socket?: Duplex): void {
    const { limits, sockets } = this.#options;
    const now = this.#options.now();
    const entry: Entry = {
      channel,
      ws,
      name: identity.name,
      since: now,
      heardAt: now,
      from: 0,
      address: undefined,
      incarnation: 0,
      mayIdle: false,
      send: (data) => {
        if (ws.readyState !== ws.OPEN || ws.bufferedAmount > replyBytesMax) return false;
        if (typeof data === "string") ws.send(data);
        else ws.send(data.bytes, binary);
        return true;
      },
      close: (why) => ws.close(closeCodes[why], why),
    };
    sockets.add(ws);
    ws.on("error", () => ws.terminate());
    ws.on("close", () => {
      sockets.delete(ws);
      this.#all.delete(entry);
      if (this.#greeted.get(keyOf(entry)) === entry) this.#greeted.delete(keyOf(entry));
      if (entry.from !== 0) this.#options.onClosed(entry);
    });
    if (identity.role !== "member" || identity.clusterId !== this.#options.helloContext.cluster)
      return this.#refuse(entry, "impostor", 0);
    if (this.#all.size >= limits.inboundSockets) return this.#refuse(entry, "tooMany", 0);
    this.#all.add(entry);
    // On a slow link a ping may wait behind large messages, so arriving bytes count as a sign of life, and are answered with pongs. The
    // control channel is left out: it has no long queue.
    if (socket !== undefined && channel !== "control") acknowledgeBytes(ws, socket, limits.pingMs, () => this.#heard(entry));
    ws.on("ping", () => this.#heard(entry));
    ws.on("message", (data, isBinary) => {
      this.#heard(entry);
      if (ws.readyState !== ws.OPEN) return;
      if (entry.from === 0) this.#greet(entry, data as Buffer, isBinary);
      else this.#options.onMessage(entry, data as Buffer, isBinary);
    });
  }

  /**
   * The connection that `to` has dialled, if any. It serves to answer a member that this one cannot dial, because its membership does not
   * know it yet.
   */
  reach(to: NodeId, channel: Channel): InboundSocket | null {
    return this.#greeted.get(`${channel} ${to}`) ?? null;
  }

  /** Where those listen that are connected to us, as they say themselves. */
  addresses(): ReadonlyMap<NodeId, string> {
    return new Map([...this.#greeted.values()].flatMap(({ from, address }) => (address === undefined ? [] : [[from, address]])));
  }

  /** Ends what has been silent too long, or never greeted. */
  sweep(now: number): void {
    const { silentMs, greetingMs } = this.#options.limits;
    for (const e of this.#all) {
      if (e.mayIdle) e.heardAt = Math.max(e.heardAt, this.#greeted.get(`control ${e.from}`)?.heardAt ?? 0);
      if (now - e.heardAt > silentMs || (e.from === 0 && now - e.since > greetingMs)) e.ws.terminate();
    }
  }

  /** Closes the member's connections that belong to another incarnation than `current`. */
  outlive(id: NodeId, current: number): void {
    for (const e of this.#all) if (e.from === id && e.incarnation !== current) e.close("olderIncarnation");
  }

  #heard(entry: Entry): void {
    entry.heardAt = this.#options.now();
    if (entry.from !== 0) this.#options.onHeard(entry.from);
  }

  #greet(entry: Entry, data: Buffer, isBinary: boolean): void {
    const hello = isBinary ? null : parseHello(data);
    if (hello === null) return this.#refuse(entry, "badHello", 0);
    const fault = validateHello(this.#options.helloContext, hello, entry.name, null);
    if (fault === "removed") entry.send(this.#options.removedFrame(hello.from));
    if (fault !== null) return this.#refuse(entry, fault, hello.from);
    entry.from = hello.from;
    entry.incarnation = hello.incarnation;
    entry.address = hello.address;
    entry.mayIdle = hello.features.includes(questionsFeature);
    const key = keyOf(entry);
    const older = this.#greeted.get(key);
    this.#greeted.set(key, entry);
    older?.close("replaced");
    entry.send(encodeHello({ ...this.#options.hello, to: hello.from }));
    this.#options.onHeard(hello.from);
    if (hello.address !== undefined) this.#options.onAddress(hello.from, hello.address);
  }

  #refuse(entry: Entry, why: CloseReason, from: NodeId): void {
    this.#options.onRefused(entry.channel, entry.name, why, from);
    entry.close(why);
  }
}

const keyOf = (e: InboundSocket): string => `${e.channel} ${e.from}`;
