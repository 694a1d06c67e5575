/**
 * Sends one snapshot to one peer: it offers it, waits for the offset to begin at, and sends chunks, a few at a time, until the receiver
 * says that all is durable. After a broken connection it resumes at the receiver's offset.
 *
 * A word is one of the short texts that the two sides exchange around the chunks, and a stream is one attempt.
 */
import type { SnapMeta, SnapshotStore, Term } from "@aether/raft/internal/types";
import type { Link } from "./link.ts";
import type { TransportLimits } from "./limits.ts";
import { encodeChunk, encodeWord, type SnapshotWord } from "./snapshot-words.ts";

export type SnapshotOutcome = "installed" | "refused" | "broken";

type Happening =
  | { readonly kind: "word"; readonly word: SnapshotWord }
  | { readonly kind: "up" }
  | { readonly kind: "down" }
  | Ending;
type Ending = { readonly kind: "stopped" } | { readonly kind: "late" };

export interface SenderOptions {
  readonly link: Link;
  readonly limits: TransportLimits;
  readonly pacer: Pacer;
  readonly meta: SnapMeta;
  readonly source: SnapshotStore;
  readonly term: Term;
  /** A number never used before on this link. */
  readonly nextStream: () => number;
}

export class SnapshotSender {
  readonly #options: SenderOptions;
  #inbox: Happening[] = [];
  #wake: ((happening: Happening) => void) | null = null;
  #stopped = false;

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  /** What the receiver says. Words of an earlier attempt are dropped where they are read. */
  word(word: SnapshotWord): void {
    this.#notify({ kind: "word", word });
  }

  linkChanged(up: boolean): void {
    this.#notify({ kind: up ? "up" : "down" });
  }

  /** Ends the stream: the transport closes, or the peer is not wanted any more. */
  stop(): void {
    this.#stopped = true;
    this.#notify({ kind: "stopped" });
  }

  /**
   * Never rejects for what the network or the receiver do; does when the snapshot itself cannot be read here. It gives up after
   * `snapshotTries` attempts in a row that got no further than an earlier one.
   */
  async run(): Promise<SnapshotOutcome> {
    let furthest = -1;
    for (let failedAttempts = 0; failedAttempts < this.#options.limits.snapshotTries;) {
      if (!(await this.#linkUp())) return "broken";
      const { outcome, reached } = await this.#attempt();
      if (outcome !== "cut") return outcome;
      failedAttempts = reached > furthest ? 0 : failedAttempts + 1;
      furthest = Math.max(furthest, reached);
    }
    return "broken";
  }

  /** Waits for the link to open, and forgets what happened before that. False when it stays closed, or the sender is stopped. */
  async #linkUp(): Promise<boolean> {
    const { link, limits } = this.#options;
    const until = performance.now() + limits.snapshotPatienceMs;
    while (!link.open) {
      const happening = await this.#next(until - performance.now());
      if (happening.kind === "stopped" || happening.kind === "late") return false;
    }
    this.#inbox = this.#inbox.filter(({ kind }) => kind === "stopped");
    return !this.#stopped;
  }

  /**
   * The outcome "cut" means that the connection was lost, and another attempt may follow. `reached` is the offset up to which the receiver
   * has the snapshot, or -1 if it has not said.
   */
  async #attempt(): Promise<{ readonly outcome: SnapshotOutcome | "cut"; readonly reached: number }> {
    const { link, limits, meta, term, source, pacer } = this.#options;
    const stream = this.#options.nextStream();
    let reached = -1;
    const ended = (why: "cut" | "broken") => ({ outcome: why, reached }) as const;
    if (!link.sendText(encodeWord({ t: "offer", stream, term, meta }))) return ended("cut");
    // Where the next chunk begins. It is null until the receiver has accepted the offer.
    let offset: number | null = null;
    // The end offsets of the chunks that are sent and not yet acknowledged.
    let unacknowledged: number[] = [];
    let eof = false;
    for (;;) {
      const hasWindow = unacknowledged.length < limits.snapshotWindow;
      if (offset !== null && !eof && hasWindow && this.#inbox.length === 0) {
        const chunk = await source.read(meta, offset, limits.snapshotChunkBytes);
        await pacer.wait(chunk.bytes.length);
        if (!link.open || this.#stopped) return ended(this.#stopped ? "broken" : "cut");
        link.send([{ bytes: encodeChunk({ stream, offset, ...chunk }), messages: 1 }]);
        offset += chunk.bytes.length;
        unacknowledged.push(offset);
        eof = chunk.eof;
        continue;
      }
      const happening = await this.#next(limits.snapshotPatienceMs);
      if (happening.kind === "stopped") return ended("broken");
      if (happening.kind === "down") return ended("cut");
      if (happening.kind === "late") {
        link.reset("the receiver of a snapshot fell silent");
        return ended("cut");
      }
      if (happening.kind === "up" || happening.word.stream !== stream) continue;
      const { word } = happening;
      if (word.t === "done") return { outcome: "installed", reached };
      if (word.t === "refuse") return { outcome: "refused", reached };
      if (word.t === "accept" && offset === null) offset = word.resumeAt;
      if (word.t === "ack") unacknowledged = unacknowledged.filter((end) => end > word.offset);
      reached = word.t === "ack" ? word.offset : Math.max(reached, offset ?? -1);
    }
  }

  #notify(happening: Happening): void {
    const wake = this.#wake;
    this.#wake = null;
    if (wake === null) this.#inbox.push(happening);
    else wake(happening);
  }

  /** The next thing that happens, or "late". The receiver says little: an offer's answer and one word per chunk. */
  #next(patienceMs: number): Promise<Happening> {
    const first = this.#inbox.shift();
    if (first !== undefined) return Promise.resolve(first);
    if (this.#stopped) return Promise.resolve({ kind: "stopped" });
    return new Promise((resolve) => {
      const timer = setTimeout(
        () => {
          this.#wake = null;
          resolve({ kind: "late" });
        },
        Math.max(0, patienceMs),
      );
      this.#wake = (happening) => {
        clearTimeout(timer);
        resolve(happening);
      };
    });
  }
}

/** Keeps all snapshots together below a rate, so that a newcomer does not take the network from the rest. */
export class Pacer {
  readonly #bytesPerMs: number;
  #freeAt = 0;

  constructor(bytesPerSecond: number) {
    this.#bytesPerMs = bytesPerSecond / 1000;
  }

  /** Resolves when `bytes` more may leave. */
  async wait(bytes: number): Promise<void> {
    const now = performance.now();
    const begins = Math.max(now, this.#freeAt);
    this.#freeAt = begins + bytes / this.#bytesPerMs;
    if (begins > now) await new Promise((resolve) => setTimeout(resolve, begins - now));
  }
}
