/** The client's or the agent's end of a stream: channels of bytes, each with a window. */
import { PassThrough } from "node:stream";
import type { WebSocket } from "ws";
import { parseFrame, type StreamFrame } from "./hop.ts";

export const channels = { stdin: 0, stdout: 1, stderr: 2 } as const;
export const windowBytes = 512 * 1024;
const dataBytesMax = 128 * 1024;
/** Consumed bytes are credited in steps, because each frame costs every hop. The sender keeps room for its largest message meanwhile. */
const creditBytesMin = 128 * 1024;

export class StreamEnd {
  /** For text frames other than credit. Their fields are unchecked. */
  onFrame: (frame: StreamFrame) => void = () => undefined;
  readonly closed: Promise<void>;
  readonly #ws: WebSocket;
  readonly #incoming = new Map<number, PassThrough>();
  /** By channel: the bytes that were consumed since the last credit. */
  readonly #consumed = new Map<number, number>();
  readonly #outgoing = new Map<number, { credit: number; wake?: () => void }>();

  constructor(ws: WebSocket) {
    this.#ws = ws;
    ws.on("message", (data: Buffer, isBinary) =>
      isBinary ? this.#takeData(data) : this.#takeFrame(parseFrame(data) as StreamFrame | null),
    );
    this.closed = new Promise((resolve) => ws.once("close", () => resolve()));
    ws.once("close", () => this.#outgoing.forEach(({ wake }) => wake?.()));
  }

  get isOpen(): boolean {
    return this.#ws.readyState === this.#ws.OPEN;
  }

  send(frame: StreamFrame): void {
    this.#ws.send(JSON.stringify(frame));
  }

  /** Breaks the stream off. */
  abort(): void {
    this.#ws.terminate();
  }

  /** Call it before data can come. It ends when the peer ends the channel, and not when the stream breaks. */
  receive(channel: number): PassThrough {
    const bytes = new PassThrough();
    this.#incoming.set(channel, bytes);
    return bytes;
  }

  /** Sends all of `source` as the peer consumes it, and ends the channel. It gives up when the stream has closed. */
  async transmit(channel: number, source: AsyncIterable<Buffer> | Iterable<Buffer>): Promise<void> {
    const window: { credit: number; wake?: () => void } = { credit: windowBytes };
    this.#outgoing.set(channel, window);
    for await (const bytes of source) {
      for (let at = 0; at < bytes.length; at += dataBytesMax) {
        const piece = bytes.subarray(at, at + dataBytesMax);
        while (this.isOpen && window.credit < piece.length) await new Promise<void>((wake) => (window.wake = wake));
        if (!this.isOpen) return;
        window.credit -= piece.length;
        // Waiting for the socket lets timers run, and bounds what a peer with false credit can make us queue.
        await new Promise((sent) => this.#ws.send(Buffer.concat([Buffer.of(channel), piece]), sent));
      }
    }
    this.#ws.send(Buffer.of(channel));
  }

  #takeData(data: Buffer): void {
    const [channel = -1] = data;
    const bytes = data.length - 1;
    const sink = this.#incoming.get(channel);
    if (sink?.writable !== true) return;
    if (sink.writableLength + bytes > windowBytes) this.#ws.terminate();
    else if (bytes === 0) sink.end();
    else sink.write(data.subarray(1), () => this.#credit(channel, bytes));
  }

  #credit(channel: number, consumed: number): void {
    const bytes = (this.#consumed.get(channel) ?? 0) + consumed;
    const isDue = bytes >= creditBytesMin;
    this.#consumed.set(channel, isDue ? 0 : bytes);
    if (isDue) this.send({ t: "credit", channel, bytes });
  }

  #takeFrame(frame: StreamFrame | null): void {
    if (frame === null) return;
    if (frame.t !== "credit") return this.onFrame(frame);
    const window = this.#outgoing.get(frame.channel);
    if (window === undefined || !Number.isInteger(frame.bytes)) return;
    window.credit += frame.bytes;
    window.wake?.();
  }
}
