/** The page's end of a shell, a copy or a console in an instance (docs/internals/cluster.md). */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { AccessRequest, ConsoleRequest } from "@aether/core/internal/workloads/exec/routes";
import { openSocket, refusal } from "../../data/api.ts";
import { state, type Problem } from "../../data/state.ts";

type Bytes = Uint8Array<ArrayBuffer>;
/** Channel 1 is output, 2 error output. More comes only as the promises resolve, so a flood cannot fill the page. */
export type Consumer = (bytes: Bytes, channel: number) => void | Promise<void>;
type Frame =
  | { readonly t: "opened" }
  | { readonly t: "credit"; readonly bytes: number }
  | { readonly t: "exit"; readonly code: number }
  | ({ readonly t: "fault" } & Problem);

const windowBytes = 512 * 1024;
const frameBytesMax = 64 * 1024;
const broken: Problem = { reason: "unreachable", message: "the connection has ended", hint: "" };

export class InstanceStream {
  /** Resolves when the agent has begun, or never. */
  readonly opened: Promise<void>;
  /** The exit code. Rejects with what `problemOf` reads. */
  readonly exited: Promise<number>;
  readonly #socket: WebSocket;
  /** None until the agent has begun. */
  #credit = 0;
  #wake = (): void => undefined;
  #sending = Promise.resolve();

  constructor(workload: string, request: AccessRequest | ConsoleRequest, consume: Consumer) {
    const socket = (this.#socket = openSocket(apiPaths.access.exec(workload)));
    const opened = Promise.withResolvers<void>();
    const exited = Promise.withResolvers<number>();
    this.opened = opened.promise;
    this.exited = exited.promise;
    socket.binaryType = "arraybuffer";
    socket.addEventListener("open", () =>
      this.sendFrame({ ...request, ...(state.live?.status.stale === true && { stale: true }) }),
    );
    socket.addEventListener("close", () => {
      exited.reject(refusal(broken));
      this.#wake();
    });
    socket.addEventListener("message", ({ data }: MessageEvent<string | ArrayBuffer>) => {
      if (typeof data !== "string") {
        const channel = new Uint8Array(data)[0]!;
        const bytes = new Uint8Array(data, 1);
        if (bytes.length > 0)
          void Promise.resolve(consume(bytes, channel)).then(() => this.sendFrame({ t: "credit", channel, bytes: bytes.length }));
        return;
      }
      const frame = JSON.parse(data) as Frame;
      if (frame.t === "exit") exited.resolve(frame.code);
      if (frame.t === "fault") exited.reject(refusal(frame));
      if (frame.t === "opened") opened.resolve();
      if (frame.t === "opened" || frame.t === "credit") this.#credit += frame.t === "opened" ? windowBytes : frame.bytes;
      this.#wake();
    });
  }

  get isOver(): boolean {
    return this.#socket.readyState > WebSocket.OPEN;
  }

  /** Sends input in the order of the calls, as the other side consumes it. */
  write(bytes: Bytes): Promise<void> {
    return (this.#sending = this.#sending.then(async () => {
      for (let at = 0; at < bytes.length; at += frameBytesMax) await this.#send(bytes.subarray(at, at + frameBytesMax));
    }));
  }

  endInput(): void {
    this.#sending = this.#sending.then(() => this.opened).then(() => this.#send(new Uint8Array()));
  }

  sendFrame(frame: object): void {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(frame));
  }

  close(): void {
    this.#socket.close();
  }

  async #send(piece: Bytes): Promise<void> {
    while (!this.isOver && this.#credit < piece.length) await new Promise<void>((wake) => (this.#wake = wake));
    if (this.isOver) return;
    this.#credit -= piece.length;
    const frame = new Uint8Array(1 + piece.length);
    frame.set(piece, 1);
    this.#socket.send(frame);
  }
}
