/**
 * The members' transport: mutual TLS, websockets, three connections per peer and direction (appends, control, snapshots). Only the side
 * that dialled a connection sends Raft's messages on it. The exceptions are a removed member, which is told so, and a guest, a member whose
 * address is unknown here: it is answered on the connection that it made. A lost connection does not prove that the peer is down.
 *
 * What it promises consensus: messages of one peer and channel arrive in order or not at all, whole or not at all, from the member they say
 * they are from; and nothing waits without a bound.
 */
import { performance } from "node:perf_hooks";
import type { Envelope, NodeId, Peer, SnapMeta, SnapshotStore, Term, Transport } from "@aether/raft/internal/types";
import { WebSocketServer, type WebSocket } from "ws";
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import type { IsRevoked, PeerIdentity } from "../../base/pki/certificate-identity.ts";
import { clientTls, type TlsMaterial } from "../../base/pki/tls.ts";
import { DialSlots } from "./dial-slots.ts";
import { clusterMark, decodeFrame, encodeFrames, frameBytesMax } from "./frames.ts";
import { Incarnations, type Channel, type CloseReason, type HelloContext, type PeerAdmission } from "./handshake.ts";
import { Inbound, type InboundSocket } from "./inbound.ts";
import { defaultTransportLimits, type TransportLimits } from "./limits.ts";
import type { LinkContext } from "./link.ts";
import { isAppend, PeerLine, type LineStats } from "./peer-line.ts";
import { replyTo, type Reply, type Responder } from "./questions.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";
import { Pacer, SnapshotSender, type SnapshotOutcome } from "./snapshot-sender.ts";
import { parseWord } from "./snapshot-words.ts";
import { sharedTimer } from "../../host/shared-timer.ts";

export interface PeerTransportOptions {
  readonly clusterId: string;
  readonly self: {
    readonly id: NodeId;
    /** Grows with every start of this member's process: Unix milliseconds at start will do. */
    readonly incarnation: number;
    readonly build: string;
    readonly features: readonly string[];
    /** Where this member listens, as others reach it. */
    readonly address?: string;
  };
  readonly tls: TlsMaterial;
  readonly isRevoked?: IsRevoked;
  /** Where snapshots from peers are put. */
  readonly snapshots: SnapshotStore;
  /** What this node knows of a member id that a certificate of `name` claims. Unknown ids are "welcome". */
  readonly standing: (id: NodeId, name: string) => PeerAdmission;
  readonly level?: HelloContext["level"];
  readonly limits?: Partial<TransportLimits>;
  /** A peer that dialled us says where it listens: perhaps somewhere else than we dial. Told from a microtask. */
  readonly onAddress?: (id: NodeId, address: string) => void;
  /** For the log. Must not throw. */
  readonly onEvent?: (event: TransportEvent) => void;
}

export type TransportEvent =
  | { readonly kind: "up"; readonly peer: NodeId; readonly channel: Channel }
  | { readonly kind: "down"; readonly peer: NodeId; readonly channel: Channel; readonly why: string }
  | {
      readonly kind: "refused";
      readonly peer: NodeId;
      readonly channel: Channel;
      readonly name: string;
      readonly why: CloseReason;
    }
  | { readonly kind: "snapshotFailed"; readonly peer: NodeId; readonly index: number; readonly why: string };

export interface PeerStats extends LineStats {
  readonly id: NodeId;
  readonly address: string;
  /** Since anything came from this peer, a pong included; null before the first time. */
  readonly heardAgoMs: number | null;
}

export interface PeerTransport extends Transport {
  /** Takes over a websocket upgrade on /v1/peer/<channel> whose identity has been believed. */
  upgrade(channel: Channel, request: IncomingMessage, socket: Duplex, head: Buffer, identity: PeerIdentity): void;
  /** The same for a websocket that was opened elsewhere with a maxPayload of frameBytesMax and no deflate. */
  accept(channel: Channel, ws: WebSocket, identity: PeerIdentity): void;
  /** Asks the peer that is dialled at `address`, on the control connection. Never rejects. */
  ask(address: string, path: string, body: unknown, timeoutMs: number): Promise<Reply>;
  /** From now on `responder` replies to the peers' questions for `path`. Until then they are declined. */
  respond(path: string, responder: Responder): void;
  /** One row per peer of setPeers. */
  stats(): readonly PeerStats[];
  /** Where those listen that have a connection to us, as they say themselves. */
  addresses(): ReadonlyMap<NodeId, string>;
  /** Milliseconds since anything came from the member, peer or guest; null before the first time. */
  heardAgoMs(id: NodeId): number | null;
}

/** For how many members the time of the last message is remembered: all that a cluster can have, and their predecessors. */
const heardMax = 256;

export function makePeerTransport(options: PeerTransportOptions): PeerTransport {
  return new MutualTlsTransport(options);
}

const monotonic = (): number => performance.now();

class MutualTlsTransport implements PeerTransport {
  onRecv: Transport["onRecv"] = () => undefined;
  onUnreachable: Transport["onUnreachable"] = () => undefined;
  onGone: Transport["onGone"] = () => undefined;
  onSnapshot: Transport["onSnapshot"] = () => undefined;
  readonly #options: PeerTransportOptions;
  readonly #limits: TransportLimits;
  readonly #context: LinkContext;
  readonly #inbound: Inbound;
  readonly #receiver: SnapshotReceiver;
  readonly #server: WebSocketServer;
  /** The mark by which a frame names its cluster. */
  readonly #cluster: Buffer;
  /** By peer: the three connections that this member dials, with their queues. */
  readonly #lines = new Map<NodeId, PeerLine>();
  readonly #senders = new Map<NodeId, SnapshotSender>();
  readonly #waitingStreams: (() => void)[] = [];
  readonly #pacer: Pacer;
  readonly #heardAt = new Map<NodeId, number>();
  readonly #responders = new Map<string, Responder>();
  readonly #stopSweeps: () => void;
  readonly #linesToFlush = new Set<PeerLine>();
  #streamsRunningOrWaiting = 0;
  #lastStreamId = 0;
  #sweptAt: number;
  #closed: Promise<void> | null = null;

  constructor(options: PeerTransportOptions) {
    this.#options = options;
    this.#limits = { ...defaultTransportLimits, ...options.limits };
    this.#cluster = clusterMark(options.clusterId);
    const incarnations = new Incarnations({
      silentMs: (id) => this.heardAgoMs(id),
      forgetMs: this.#limits.incarnationForgetMs,
      onOutlived: (id, current) => {
        this.#lines.get(id)?.outlive(current);
        this.#inbound.outlive(id, current);
      },
    });
    const helloContext: HelloContext = {
      cluster: options.clusterId,
      self: options.self.id,
      standing: options.standing,
      level: options.level,
      incarnations,
    };
    const { id: from, ...self } = options.self;
    const hello = { cluster: options.clusterId, from, ...self };
    const isRevoked = options.isRevoked ?? (() => false);
    const sockets = new Set<WebSocket>();
    const limits = this.#limits;
    const tls = clientTls(options.tls, { clusterId: options.clusterId, isRevoked });
    const slots = new DialSlots(limits.dialsAtOnce);
    const now = monotonic;
    this.#context = { helloContext, hello, tls, isRevoked, limits, slots, now, random: Math.random, sockets };
    this.#receiver = new SnapshotReceiver({
      store: options.snapshots,
      backlogMax: limits.snapshotWindow + 2,
      onInstalled: (sender, term, meta) => this.onSnapshot(sender, term, meta),
      onFailed: (peer, meta, why) => options.onEvent?.({ kind: "snapshotFailed", peer, index: meta.id.index, why }),
    });
    this.#inbound = new Inbound({
      helloContext,
      hello,
      limits,
      now,
      sockets,
      removedFrame: (to) => encodeFrames({ cluster: this.#cluster, from, to }, [{ from, to, term: 1, m: { t: "removed" } }])[0]!,
      onMessage: (socket, data, isBinary) => this.#fromInbound(socket, data, isBinary),
      onClosed: (socket) => {
        if (socket.channel === "snapshot") this.#receiver.socketClosed(socket);
      },
      onHeard: (id) => this.#heardFrom(id),
      onAddress: (id, address) => queueMicrotask(() => this.#closed === null && options.onAddress?.(id, address)),
      onRefused: (channel, name, why, peer) => options.onEvent?.({ kind: "refused", peer, channel, name, why }),
    });
    this.#server = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      skipUTF8Validation: true,
      maxPayload: frameBytesMax,
    });
    this.#pacer = new Pacer(limits.snapshotBytesPerSecond);
    this.#sweptAt = now();
    this.#stopSweeps = sharedTimer.every(limits.pingMs, () => this.#sweep());
  }

  setPeers(peers: readonly Peer[]): void {
    if (this.#closed !== null) return;
    const wanted = new Map(peers.map((peer) => [peer.id, peer.address]));
    for (const [id, line] of this.#lines) {
      if (wanted.get(id) === line.peer.address) continue;
      this.#lines.delete(id);
      line.stop();
      this.#senders.get(id)?.stop();
    }
    for (const peer of peers) {
      if (peer.id !== this.#options.self.id && !this.#lines.has(peer.id)) this.#lines.set(peer.id, this.#line(peer));
    }
  }

  send(batch: readonly Envelope[]): void {
    if (this.#closed !== null) return;
    for (const e of batch) {
      const line = this.#lines.get(e.to);
      if (line === undefined) this.#answerGuest(e);
      else {
        line.stage(e);
        this.#linesToFlush.add(line);
      }
    }
    for (const line of this.#linesToFlush) line.flush();
    this.#linesToFlush.clear();
  }

  async sendSnapshot(to: NodeId, m: SnapMeta, src: SnapshotStore, term: Term): Promise<SnapshotOutcome> {
    const line = this.#lines.get(to);
    if (line === undefined) return "broken";
    if (this.#senders.has(to)) return "refused";
    const sender = new SnapshotSender({
      link: line.snapshot,
      limits: this.#limits,
      pacer: this.#pacer,
      meta: m,
      source: src,
      term,
      nextStream: () => (this.#lastStreamId = (this.#lastStreamId + 1) % 0xffff_ffff),
    });
    this.#senders.set(to, sender);
    try {
      await this.#awaitStreamTurn();
      return this.#lines.get(to) === line ? await sender.run() : "broken";
    } finally {
      this.#senders.delete(to);
      this.#streamsRunningOrWaiting -= 1;
      this.#waitingStreams.shift()?.();
    }
  }

  upgrade(channel: Channel, request: IncomingMessage, socket: Duplex, head: Buffer, identity: PeerIdentity): void {
    this.#server.handleUpgrade(request, socket, head, (ws) => this.accept(channel, ws, identity, socket));
  }

  accept(channel: Channel, ws: WebSocket, identity: PeerIdentity, socket?: Duplex): void {
    if (this.#closed === null) this.#inbound.accept(channel, ws, identity, socket);
    else ws.terminate();
  }

  ask(address: string, path: string, body: unknown, timeoutMs: number): Promise<Reply> {
    const line = [...this.#lines.values()].find(({ peer }) => peer.address === address);
    return line?.ask(path, body, timeoutMs) ?? Promise.resolve("unavailable");
  }

  respond(path: string, responder: Responder): void {
    this.#responders.set(path, responder);
  }

  stats(): readonly PeerStats[] {
    const rows: PeerStats[] = [];
    for (const line of this.#lines.values()) {
      rows.push({ id: line.id, address: line.peer.address, heardAgoMs: this.heardAgoMs(line.id), ...line.stats() });
    }
    return rows;
  }

  addresses(): ReadonlyMap<NodeId, string> {
    return this.#inbound.addresses();
  }

  heardAgoMs(id: NodeId): number | null {
    const at = this.#heardAt.get(id);
    return at === undefined ? null : this.#context.now() - at;
  }

  close(): Promise<void> {
    this.#closed ??= this.#shutDown();
    return this.#closed;
  }

  async #shutDown(): Promise<void> {
    this.#stopSweeps();
    for (const sender of this.#senders.values()) sender.stop();
    for (const line of this.#lines.values()) line.stop();
    this.#lines.clear();
    this.#server.close();
    const { sockets } = this.#context;
    const gone = [...sockets].map((ws) => new Promise<void>((resolve) => ws.once("close", () => resolve())));
    for (const ws of sockets) ws.terminate();
    await Promise.all(gone);
    await this.#receiver.close();
  }

  #line(peer: Peer): PeerLine {
    const { id } = peer;
    return new PeerLine(this.#context, { cluster: this.#cluster, from: this.#options.self.id }, peer, {
      received: (data) => this.#receiveFrame(id, data),
      parting: (data) => this.#parting(id, data),
      heard: () => this.#heardFrom(id),
      unreachable: () => {
        if (this.#closed === null && this.#lines.has(id)) this.onUnreachable(id);
      },
      nobody: () => {
        // A refused dial means that the peer's process has ended only if no connection from that peer is open either.
        const inbound = this.#inbound.reach(id, "append") ?? this.#inbound.reach(id, "control");
        if (this.#closed === null && this.#lines.has(id) && inbound === null) this.onGone(id);
      },
      changed: (channel, up, why) =>
        this.#options.onEvent?.(up ? { kind: "up", peer: id, channel } : { kind: "down", peer: id, channel, why }),
      snapshotWord: (data) => {
        const word = parseWord(data);
        if (word !== null) this.#senders.get(id)?.word(word);
      },
      snapshotLink: (up) => this.#senders.get(id)?.linkChanged(up),
    });
  }

  #fromInbound(socket: InboundSocket, data: Buffer, isBinary: boolean): void {
    if (this.#closed !== null) return;
    if (socket.channel === "snapshot") return this.#receiver.message(socket, data, isBinary);
    if (socket.channel === "control" && !isBinary) return void this.#reply(socket, data);
    if (!isBinary || !this.#receiveFrame(socket.from, data)) socket.close("junk");
  }

  async #reply(socket: InboundSocket, question: Buffer): Promise<void> {
    const reply = await replyTo(question, this.#responders);
    if (reply === null) socket.close("junk");
    else socket.send(reply);
  }

  /** False when it is no frame from that member to this one. */
  #receiveFrame(from: NodeId, data: Buffer): boolean {
    if (this.#closed !== null) return true;
    const decoded = decodeFrame(data, this.#cluster);
    if (!decoded.ok || decoded.from !== from || decoded.to !== this.#options.self.id) return false;
    this.onRecv(decoded.envelopes);
    return true;
  }

  /** Handles a frame that came instead of a greeting. Only the message "removed" is accepted there. */
  #parting(from: NodeId, data: Buffer): void {
    const decoded = decodeFrame(data, this.#cluster);
    const removed = decoded.ok && decoded.envelopes.every(({ m }) => m.t === "removed");
    if (removed) this.#receiveFrame(from, data);
  }

  /** A member we keep no connection to, because it is newer than our membership, is answered on the one it made. */
  #answerGuest(e: Envelope): void {
    const socket = this.#inbound.reach(e.to, isAppend(e) ? "append" : "control");
    if (socket === null) return;
    for (const frame of encodeFrames({ cluster: this.#cluster, from: this.#options.self.id, to: e.to }, [e])) socket.send(frame);
  }

  #heardFrom(id: NodeId): void {
    this.#heardAt.set(id, this.#context.now());
    if (this.#heardAt.size <= heardMax) return;
    for (const [old] of this.#heardAt) if (!this.#lines.has(old) && old !== id) return void this.#heardAt.delete(old);
  }

  /** Resolves when this stream may begin; at most a few run at a time, the others in the order they came. */
  #awaitStreamTurn(): Promise<void> {
    this.#streamsRunningOrWaiting += 1;
    if (this.#streamsRunningOrWaiting <= this.#limits.snapshotStreams) return Promise.resolve();
    return new Promise((resolve) => this.#waitingStreams.push(resolve));
  }

  #sweep(): void {
    const at = this.#context.now();
    // When this process itself was stopped or stalled, the peers' messages may lie unread in the kernel: their silence is checked later.
    const trustsSilence = at - this.#sweptAt < 2 * this.#limits.pingMs;
    this.#sweptAt = at;
    for (const line of this.#lines.values()) line.sweep(at, trustsSilence);
    if (trustsSilence) this.#inbound.sweep(at);
  }
}
