/**
 * One websocket to /v1/stream: packs frames into few messages, unpacks answers, keeps itself alive. What was asked over it
 * and whether it may be asked again is the client's business (stream-client.ts).
 */
import { performance } from "node:perf_hooks";
import { Packr } from "msgpackr";
import { WebSocket } from "ws";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { websocketTls, type ClientTlsOptions } from "../../base/pki/tls.ts";
import { acknowledgeBytes } from "../transport/slow-link.ts";

/** What the server says first: who it is, and who leads as far as it knows. */
export interface ServerHello {
  readonly node: string;
  readonly leader: { readonly node: string; readonly address: string } | null;
  readonly limits: { readonly inFlight: number; readonly messageBytes: number };
}

/** A request on the wire: `[seq, command, request id]` or `[seq, {type: "get", noun, id}]`. */
export type RequestFrame = readonly unknown[];

export interface ConnectionHooks {
  opened(hello: ServerHello): void;
  /** Frames of one message, each an array. */
  answered(frames: readonly (readonly unknown[])[]): void;
  /** A frame by itself larger than a message may be; it was not sent. */
  tooLarge(frame: RequestFrame, bytes: number): void;
  /** Told once, also when the connection was never open. `status` is the HTTP status of a refused upgrade. */
  closed(why: string, status: number | null): void;
}

const dialTimeoutMs = 2_000;
const pingMs = 1_000;
const silentMs = 3_000;
const answerBytesMax = 64 * 1024 * 1024;
/** Frames packed together at most: a message is a unit of work for the server, and should stay a small one. */
const framesPerMessage = 256;
const codec = new Packr({ useRecords: false, int64AsType: "number" });
const binary = { binary: true, compress: false, fin: true } as const;

export class StreamConnection {
  readonly #ws: WebSocket;
  readonly #hooks: ConnectionHooks;
  readonly #timer: NodeJS.Timeout;
  /** The largest message that the server takes, from its greeting. 0 until it has greeted. */
  #messageBytes = 0;
  #out: RequestFrame[] = [];
  #heardAt = performance.now();
  #sweptAt = performance.now();
  #why = "the connection was closed";
  #status: number | null = null;

  constructor(endpoint: string, tls: ClientTlsOptions, hooks: ConnectionHooks) {
    this.#hooks = hooks;
    this.#ws = new WebSocket(`wss://${endpoint}${apiPaths.feeds.stream}`, {
      ...websocketTls(tls),
      perMessageDeflate: false,
      skipUTF8Validation: true,
      handshakeTimeout: dialTimeoutMs,
      maxPayload: answerBytesMax,
    });
    this.#timer = setInterval(() => this.#sweep(), pingMs);
    this.#ws.on("message", (data) => this.#received(data as Buffer));
    // On a slow link a ping may wait behind a large message. So every byte that arrives counts as a sign of life.
    this.#ws.on("upgrade", ({ socket }) => {
      this.#ws.once("open", () => acknowledgeBytes(this.#ws, socket, pingMs, () => this.#heard()));
    });
    this.#ws.on("unexpected-response", (_request, response) => {
      this.#status = response.statusCode ?? null;
      this.close(`the server answered ${this.#status}`);
    });
    this.#ws.on("error", (error) => {
      if (this.#status === null) this.#why = error.message;
    });
    this.#ws.on("close", () => {
      clearInterval(this.#timer);
      hooks.closed(this.#why, this.#status);
    });
  }

  /** Queues the frame, which goes out with all others of this turn of the event loop. Call it only after the server has greeted. */
  send(frame: RequestFrame): void {
    if (this.#out.length === 0) queueMicrotask(() => this.#flush());
    this.#out.push(frame);
  }

  close(why: string): void {
    this.#why = why;
    this.#ws.terminate();
  }

  #flush(): void {
    const all = this.#out;
    this.#out = [];
    if (this.#ws.readyState !== WebSocket.OPEN) return;
    for (let at = 0; at < all.length; at += framesPerMessage)
      this.#sendSplitting(all.length <= framesPerMessage ? all : all.slice(at, at + framesPerMessage));
  }

  /** Sends the frames as one message, or in halves if that would be too large. */
  #sendSplitting(frames: readonly RequestFrame[]): void {
    const bytes = codec.pack(frames);
    if (bytes.length <= this.#messageBytes) return this.#ws.send(bytes, binary);
    if (frames.length === 1) return this.#hooks.tooLarge(frames[0]!, bytes.length);
    const half = frames.length >> 1;
    this.#sendSplitting(frames.slice(0, half));
    this.#sendSplitting(frames.slice(half));
  }

  #received(data: Buffer): void {
    this.#heard();
    let frames: unknown;
    try {
      frames = codec.unpack(data);
    } catch {
      frames = null;
    }
    if (!Array.isArray(frames) || !frames.every(Array.isArray)) return this.close("the server sent something that is no frame");
    const answers = frames as readonly (readonly unknown[])[];
    if (this.#messageBytes > 0) return this.#hooks.answered(answers);
    const hello = parseHello(answers[0]);
    if (hello === null) return this.close("the server did not greet");
    this.#messageBytes = hello.limits.messageBytes;
    this.#hooks.opened(hello);
    if (answers.length > 1) this.#hooks.answered(answers.slice(1));
  }

  #heard(): void {
    this.#heardAt = performance.now();
  }

  /** Pings, or closes a silent connection. If this process itself was stalled, the check for silence waits for the next sweep. */
  #sweep(): void {
    const now = performance.now();
    const awake = now - this.#sweptAt < 2 * pingMs;
    this.#sweptAt = now;
    if (awake && now - this.#heardAt > silentMs) this.close(`the server was silent for ${silentMs} ms`);
    else if (this.#ws.readyState === WebSocket.OPEN) this.#ws.ping();
  }
}

function parseHello(frame: readonly unknown[] | undefined): ServerHello | null {
  if (frame?.[0] !== "hello") return null;
  const { node, leader, limits } = (frame[1] ?? {}) as Partial<ServerHello>;
  if (typeof node !== "string" || typeof limits?.inFlight !== "number" || !(limits.messageBytes > 0)) return null;
  const known = typeof leader?.node === "string" && typeof leader.address === "string";
  return { node, leader: known ? leader : null, limits };
}
