/** A connection to one of QEMU's monitors. While it lasts, it keeps all other clients of that monitor out. */
import { join } from "node:path";
import { asError } from "@aether/core/internal/kernel/text/error-text";
import { Channel } from "./channel.ts";

/** An entry of `query-block-jobs`. */
export interface BlockJob {
  readonly device: string;
  readonly status: string;
  /** Of a mirror: it grows when a write is sent to the target, and `offset` does when that has answered. */
  readonly len: number;
  readonly offset: number;
  readonly error?: string;
}

interface Message {
  readonly return?: unknown;
  readonly error?: { readonly desc: string };
  readonly event?: string;
}

export class Monitor {
  /** Resolves with the reason when QEMU has ended, or the connection was closed. */
  readonly closed: Promise<Error>;
  onEvent: (name: string) => void = () => undefined;
  readonly #channel: Channel;
  /** QEMU answers in the order of the commands. */
  readonly #asked: { readonly command: string; resolve(answer: unknown): void; reject(error: Error): void }[] = [];
  #events = 0;
  #wake: () => void = () => undefined;
  #end: Error | undefined;

  /** The connection closes when `signal` aborts. */
  static async open(runFolder: string, socket: string, signal: AbortSignal): Promise<Monitor> {
    const channel = await Channel.open(join(runFolder, socket), signal).catch((error: NodeJS.ErrnoException) => {
      // The socket of a QEMU that was killed stays in its folder.
      throw error.code === "ECONNREFUSED" ? new Error("QEMU has ended", { cause: error }) : error;
    });
    const monitor = new Monitor(channel, signal);
    // The first command need not wait for this answer, and fails too if this does.
    monitor.ask("qmp_capabilities").catch(() => undefined);
    return monitor;
  }

  private constructor(channel: Channel, signal: AbortSignal) {
    this.#channel = channel;
    this.closed = this.#read().catch(() => {
      this.#end = signal.aborted ? asError(signal.reason) : new Error("QEMU has ended");
      for (const asked of this.#asked.splice(0)) asked.reject(this.#end);
      this.#wake();
      return this.#end;
    });
  }

  ask<T = unknown>(command: string, parameters: object = {}): Promise<T> {
    if (this.#end !== undefined) return Promise.reject(this.#end);
    this.#channel.socket.write(`${JSON.stringify({ execute: command, arguments: parameters })}\n`);
    return new Promise((resolve, reject) => this.#asked.push({ command, resolve, reject }));
  }

  /** Repeats a query after each event, and after `everyMs` without one, until `isOver` holds. One call at a time. */
  async watch<T>(query: string, isOver: (answer: T) => boolean, everyMs = 500): Promise<T> {
    for (;;) {
      const events = this.#events;
      const answer = await this.ask<T>(query);
      if (isOver(answer)) return answer;
      if (events !== this.#events) continue;
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout((this.#wake = resolve), everyMs);
      await promise.finally(() => clearTimeout(timer));
    }
  }

  close(): void {
    this.#channel.socket.destroy();
  }

  async #read(): Promise<never> {
    for (;;) {
      const message = JSON.parse(await this.#channel.line()) as Message;
      const asked = "return" in message || "error" in message ? this.#asked.shift() : undefined;
      if (message.error === undefined) asked?.resolve(message.return);
      else asked?.reject(new Error(`${asked.command} was refused: ${message.error.desc}`));
      if (message.event === undefined) continue;
      this.#events++;
      this.onEvent(message.event);
      this.#wake();
    }
  }
}

export async function withMonitor<T>(
  runFolder: string,
  socket: string,
  signal: AbortSignal,
  work: (monitor: Monitor) => Promise<T>,
): Promise<T> {
  const monitor = await Monitor.open(runFolder, socket, signal);
  return work(monitor).finally(() => monitor.close());
}

export interface Drive {
  readonly id: string;
  readonly node: string;
  readonly file: string;
  readonly bytes: number;
  readonly allocatedBytes: number;
  /** `count` is the bytes that each marks as written. */
  readonly bitmaps: readonly {
    readonly name?: string;
    readonly count: number;
    readonly recording?: boolean;
    readonly inconsistent?: boolean;
  }[];
  /** Of the node: "raw", "qcow2", or a job's filter. */
  readonly format: string;
  readonly isWritable: boolean;
  /** It holds only what differs from an image. */
  readonly isOverlay: boolean;
}

interface BlockInfo {
  readonly device: string;
  readonly inserted?: {
    readonly "node-name": string;
    readonly ro: boolean;
    readonly drv: string;
    readonly backing_file_depth: number;
    readonly image: { readonly filename: string; readonly "virtual-size": number; readonly "actual-size"?: number };
    readonly "dirty-bitmaps"?: Drive["bitmaps"];
  };
}

export const listDrives = async (monitor: Monitor): Promise<readonly Drive[]> =>
  (await monitor.ask<readonly BlockInfo[]>("query-block")).flatMap(({ device, inserted }) =>
    inserted === undefined
      ? []
      : {
          // A drive that was added as a node has no other name.
          id: device || inserted["node-name"],
          node: inserted["node-name"],
          file: inserted.image.filename,
          bytes: inserted.image["virtual-size"],
          allocatedBytes: inserted.image["actual-size"] ?? inserted.image["virtual-size"],
          bitmaps: inserted["dirty-bitmaps"] ?? [],
          format: inserted.drv,
          isWritable: !inserted.ro,
          isOverlay: inserted.backing_file_depth > 0,
        },
  );
