/**
 * One outgoing connection to one peer for one channel: dials, greets, keeps alive, and dials again for as long as it is
 * wanted. It queues nothing itself; what is sent while it is not open is the caller's to keep or drop.
 *
 * A channel is one kind of traffic: appends, control messages or snapshots. A link is open once both sides have sent their greeting
 * (`Hello`).
 */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Peer } from "@aether/raft/internal/types";
import type { TLSSocket } from "node:tls";
import { WebSocket } from "ws";
import { isRefusal, type IsRevoked } from "../../base/pki/certificate-identity.ts";
import { peerIdentity, websocketTls, type ClientTlsOptions } from "../../base/pki/tls.ts";
import type { DialSlots } from "./dial-slots.ts";
import { frameBytesMax, type EncodedFrame } from "./frames.ts";
import {
  closeCodes,
  closeReason,
  encodeHello,
  validateHello,
  parseHello,
  questionsFeature,
  type Channel,
  type Hello,
  type HelloContext,
} from "./handshake.ts";
import type { TransportLimits } from "./limits.ts";

/** What all connections of one transport share. */
export interface LinkContext {
  /** What the peer's greeting is checked against. */
  readonly helloContext: HelloContext;
  readonly hello: Omit<Hello, "to">;
  readonly tls: ClientTlsOptions;
  readonly isRevoked: IsRevoked;
  readonly limits: TransportLimits;
  /** Limits how many links dial at once. */
  readonly slots: DialSlots;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** Every socket that lives, so that close() can wait for the last of them. */
  readonly sockets: Set<WebSocket>;
}

export interface LinkHooks {
  opened(): void;
  /** A dial failed (`wasOpen` false) or the connection was lost. */
  closed(wasOpen: boolean, why: string): void;
  /** Nothing listens at the peer's address. */
  nobody(): void;
  message(data: Buffer, isBinary: boolean): void;
  /** A binary frame came instead of a greeting: the peer says that this member was removed. */
  parting(data: Buffer): void;
  /** Something that was sent has left for the kernel. */
  drained(): void;
  /** A sign of life has come from the peer: its greeting, a message or a pong. */
  heard(): void;
}

interface Connection {
  readonly ws: WebSocket;
  readonly since: number;
  socket: TLSSocket | null;
  open: boolean;
  /** Identifies the start of the peer's process, as its greeting said. It is 0 before the greeting. */
  incarnation: number;
  /** Whether the peer's greeting names `questionsFeature`. */
  readsQuestions: boolean;
  queued: number;
  heardAt: number;
  /** When the last text came after the greeting. */
  repliedAt: number;
  pingAt: number;
  /** Whether the last ping was answered, and nothing was sent since that ping. */
  isIdle: boolean;
  bytesSincePing: number;
  /** The reason that the owner is told when the connection closes, unless the peer's close code gives one. */
  why: string;
  /** Whether this side has refused the peer's greeting. */
  refused: boolean;
}

const binary = { binary: true, compress: false, fin: true } as const;

export class Link {
  readonly #context: LinkContext;
  readonly #channel: Channel;
  readonly #peer: Peer;
  readonly #hooks: LinkHooks;
  #connection: Connection | null = null;
  #timer: NodeJS.Timeout | null = null;
  #cancelWait: () => void = () => undefined;
  #stopped = false;

  constructor(context: LinkContext, channel: Channel, peer: Peer, hooks: LinkHooks) {
    this.#context = context;
    this.#channel = channel;
    this.#peer = peer;
    this.#hooks = hooks;
    this.#dialWhenFree();
  }

  get open(): boolean {
    return this.#connection?.open ?? false;
  }

  /** True while an attempt is under way, so that what is sent now may go out soon. */
  get dialling(): boolean {
    return this.#connection !== null && !this.#connection.open;
  }

  /** Whether the link is open and the peer reads questions. */
  get takesQuestions(): boolean {
    return this.#connection?.readsQuestions === true;
  }

  /** When the last sign of life came on the present connection. */
  get heardAt(): number {
    return this.#connection?.heardAt ?? -Infinity;
  }

  /** Messages handed to {@link send} on this connection that have not left for the kernel. */
  get queuedMessages(): number {
    return this.#connection?.queued ?? 0;
  }

  get queuedBytes(): number {
    return this.#connection?.ws.bufferedAmount ?? 0;
  }

  /** Only while {@link open}. */
  send(frames: readonly EncodedFrame[]): void {
    const c = this.#connection;
    if (c === null || !c.open) throw new Error("a link was written to that is not open");
    this.#endIdling(c);
    const many = frames.length > 1;
    if (many) c.socket?.cork();
    for (const { bytes, messages } of frames) {
      c.queued += messages;
      c.ws.send(bytes, binary, () => {
        c.queued -= messages;
        if (this.#connection === c) this.#hooks.drained();
      });
      c.bytesSincePing += bytes.length;
    }
    if (many) c.socket?.uncork();
  }

  /** Questions, and small control texts of the snapshot protocol. False when the link is not open. */
  sendText(text: string): boolean {
    const c = this.#connection;
    if (c === null || !c.open) return false;
    this.#endIdling(c);
    c.bytesSincePing += text.length;
    c.ws.send(text);
    return true;
  }

  /**
   * Pings, and ends a connection that is silent for too long. `trustsSilence` is false when this process was stalled: silence then proves
   * nothing. An idle connection is seldom pinged while the peer is heard on `control`. Its own silence counts again from its first use.
   */
  sweep(now: number, trustsSilence: boolean, control: Link): void {
    const c = this.#connection;
    if (c === null) return;
    const { limits } = this.#context;
    const awaitsGreeting = !c.open && c.socket !== null;
    if (trustsSilence && awaitsGreeting && now - c.since > limits.dialTimeoutMs + limits.greetingMs) {
      return this.#drop("no greeting");
    }
    if (!c.open) return;
    const isVouchedFor = control !== this && c.isIdle && control.takesQuestions;
    if (isVouchedFor) c.heardAt = Math.max(c.heardAt, control.heardAt);
    if (trustsSilence && now - c.heardAt > limits.silentMs) return this.#drop("silent");
    if (isVouchedFor && now - c.pingAt < limits.idlePingMs) return;
    // A question and its reply prove as much as a ping and its pong. One comes in each period, so the last may be a whole period old.
    if (control === this && now - c.repliedAt < 1.5 * limits.pingMs) return;
    this.#endIdling(c);
    ping(c, now);
  }

  /** Ends a connection to another incarnation of the peer than the one that is believed now. */
  outlive(current: number): void {
    if (this.#connection?.open === true && this.#connection.incarnation !== current) this.#drop("another incarnation");
  }

  /** Ends the connection and dials again after the usual short pause; for protocol faults found by the owner. */
  reset(why: string): void {
    this.#drop(why);
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelWait();
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#connection?.ws.terminate();
  }

  /** The sign of life that an idle connection has borrowed may be seconds old, which would leave the peer no time to answer. */
  #endIdling(c: Connection): void {
    if (c.isIdle && this.#channel !== "control" && this.takesQuestions) c.heardAt = this.#context.now();
    c.isIdle = false;
  }

  #drop(why: string): void {
    const c = this.#connection;
    if (c === null) return;
    c.why = why;
    c.ws.terminate();
  }

  #dialWhenFree(): void {
    this.#timer = null;
    this.#cancelWait = this.#context.slots.acquire(() => this.#dial());
  }

  #dial(): void {
    const { tls, limits, sockets, slots } = this.#context;
    const url = `wss://${this.#peer.address}${apiPaths.peers[this.#channel]}`;
    if (!URL.canParse(url)) {
      // The address is a row's, and rows are written by others: a bad one costs this link, not the process.
      slots.release();
      this.#timer = setTimeout(() => this.#dialWhenFree(), limits.refusedRedialMs);
      return this.#hooks.closed(false, `no address: ${this.#peer.address.slice(0, 80)}`);
    }
    const ws = new WebSocket(url, {
      ...websocketTls(tls),
      perMessageDeflate: false,
      skipUTF8Validation: true,
      handshakeTimeout: limits.dialTimeoutMs,
      maxPayload: frameBytesMax,
    });
    const now = this.#context.now();
    const c: Connection = {
      ws,
      since: now,
      socket: null,
      open: false,
      incarnation: 0,
      readsQuestions: false,
      queued: 0,
      heardAt: now,
      repliedAt: -Infinity,
      pingAt: 0,
      isIdle: false,
      bytesSincePing: 0,
      why: "closed",
      refused: false,
    };
    this.#connection = c;
    sockets.add(ws);
    let slotHeld = true;
    const freeSlot = (): void => {
      if (slotHeld) slots.release();
      slotHeld = false;
    };
    ws.on("upgrade", (response) => {
      c.socket = response.socket as TLSSocket;
    });
    ws.on("open", () => {
      freeSlot();
      ws.send(encodeHello({ ...this.#context.hello, to: this.#peer.id }));
    });
    ws.on("message", (data, isBinary) => this.#received(c, data as Buffer, isBinary));
    ws.on("pong", () => this.#onPong(c));
    ws.on("error", (error: NodeJS.ErrnoException) => {
      c.why = error.message;
      if (error.code === "ECONNREFUSED" && !this.#stopped) this.#hooks.nobody();
    });
    ws.on("close", (code) => {
      freeSlot();
      sockets.delete(ws);
      this.#lost(c, code);
    });
  }

  #received(c: Connection, data: Buffer, isBinary: boolean): void {
    if (this.#stopped) return;
    c.heardAt = this.#context.now();
    if (c.open) {
      if (!isBinary) c.repliedAt = c.heardAt;
      this.#hooks.heard();
      return this.#hooks.message(data, isBinary);
    }
    // The link is not open yet, so this is the peer's greeting, or a frame in its place.
    const who = c.socket === null ? null : peerIdentity(c.socket, this.#context.helloContext.cluster, this.#context.isRevoked);
    const certifiedName = who !== null && !isRefusal(who) ? who.name : null;
    if (isBinary) {
      const { standing } = this.#context.helloContext;
      if (certifiedName !== null && standing(this.#peer.id, certifiedName) === "welcome") this.#hooks.parting(data);
      return;
    }
    const refuse = (why: keyof typeof closeCodes): void => {
      c.why = why;
      c.refused = true;
      c.ws.close(closeCodes[why], why);
    };
    const hello = parseHello(data);
    if (hello === null) return refuse("badHello");
    if (certifiedName === null) return refuse("impostor");
    const fault = validateHello(this.#context.helloContext, hello, certifiedName, this.#peer.id);
    if (fault !== null) return refuse(fault);
    c.open = true;
    c.incarnation = hello.incarnation;
    c.readsQuestions = hello.features.includes(questionsFeature);
    this.#hooks.heard();
    this.#hooks.opened();
  }

  #onPong(c: Connection): void {
    c.heardAt = this.#context.now();
    if (!c.open || this.#stopped) return;
    c.isIdle = c.bytesSincePing === 0 && c.queued === 0;
    this.#hooks.heard();
  }

  #lost(c: Connection, code: number): void {
    if (this.#connection !== c) return;
    this.#connection = null;
    if (this.#stopped) return;
    const told = closeReason(code);
    const { redialMinMs, redialMaxMs, refusedRedialMs } = this.#context.limits;
    // Redial soon after an open connection: for elections it matters whether the peer's process is gone, or only the connection.
    const latest = c.open ? 2 * redialMinMs : redialMaxMs;
    const jitter = redialMinMs + this.#context.random() * (latest - redialMinMs);
    const refused = c.refused || (told !== null && told !== "replaced");
    this.#timer = setTimeout(() => this.#dialWhenFree(), refused ? refusedRedialMs + jitter : jitter);
    this.#hooks.closed(c.open, told === null ? c.why : `refused: ${told}`);
  }
}

function ping(c: Connection, now: number): void {
  c.pingAt = now;
  c.bytesSincePing = 0;
  c.ws.ping();
}
