/** What the two agents say to each other beside QEMU's streams, as JSON lines (docs/internals/workloads.md). */
import type { Duplex } from "node:stream";
import { Channel } from "../runtime/vm/channel.ts";
import type { Block, DiskSize } from "./comparison.ts";

export type ControlMessage =
  /** From the source: the next bytes of the seed, in base64. */
  | { readonly t: "seed"; readonly bytes: string }
  /** From the source of a guest on a tap, after the seed: the next nodes that the target must reach. An empty list ends them. */
  | { readonly t: "peers"; readonly items: readonly string[] }
  /** From the same, in the pause: the next of the guest's tracked connections. An empty list ends them. */
  | { readonly t: "connections"; readonly items: readonly string[] }
  /** From the target: it has the seed, and takes mirrors of these drives. A source of the previous release needs `takesSnapshots`. */
  | { readonly t: "ready"; readonly drives: readonly string[]; readonly takesSnapshots: true }
  /** From the source: its mirrors have ended well, and its QEMU will not continue the guest by itself. */
  | { readonly t: "sent"; readonly pausedMs: number }
  /** The rest is said on the connection `checksums`. From the source: its mirrors are ready. The target's disks may be larger. */
  | { readonly t: "compare"; readonly disks: readonly DiskSize[] }
  /** From both: of the next blocks (comparison.ts). */
  | { readonly t: "digests"; readonly digests: readonly string[] }
  /** From the source: the guest stands still, and the mirrors have ended. */
  | { readonly t: "paused" }
  /** The rest is said on the connection `snapshots`. From the source: it asks for the `digests` of these blocks. */
  | { readonly t: "blocks"; readonly blocks: readonly Block[] }
  /** From the source: the next bytes of a firmware's file for the next snapshot, in base64. */
  | { readonly t: "firmware"; readonly file: string; readonly bytes: string }
  /** From the source: the target's disk equals this snapshot, and is flushed. The target answers `taken`. */
  | { readonly t: "snapshot"; readonly volume: string; readonly name: string }
  | { readonly t: "taken" };

export const seedPieceBytes = 32 * 1024;
/** With these many names or connections a message stays below the 64 KiB of a line. */
const piecesMax = 200;

export class Control {
  readonly #channel: Channel;
  readonly #peer: string;

  constructor(connection: Duplex, peer: string) {
    this.#channel = new Channel(connection);
    this.#peer = peer;
  }

  send(message: ControlMessage): void {
    this.#channel.socket.write(`${JSON.stringify(message)}\n`);
  }

  next = async (): Promise<ControlMessage> => JSON.parse(await this.#line()) as ControlMessage;

  /** Skips messages of other kinds, which a later release may add. */
  async receive<T extends ControlMessage["t"]>(t: T): Promise<Extract<ControlMessage, { t: T }>> {
    for (;;) {
      const message = await this.next();
      if (message.t === t) return message as Extract<ControlMessage, { t: T }>;
    }
  }

  sendList(t: "peers" | "connections", items: readonly string[]): void {
    for (let at = 0; at < items.length; at += piecesMax) this.send({ t, items: items.slice(at, at + piecesMax) });
    this.send({ t, items: [] });
  }

  async receiveList(t: "peers" | "connections"): Promise<readonly string[]> {
    const all: string[] = [];
    for (;;) {
      const { items } = await this.receive(t);
      if (items.length === 0) return all;
      all.push(...items);
    }
  }

  /** Rejects when the connection ends. */
  async untilBroken(): Promise<never> {
    for (;;) await this.#line();
  }

  #line(): Promise<string> {
    return this.#channel.line().catch((cause: unknown) => {
      throw new Error(`the connection to ${this.#peer} broke off`, { cause });
    });
  }
}
