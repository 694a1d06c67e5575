import { reject, type Command } from "@aether/core/internal/kernel/command";
import type { Answer } from "@aether/store/internal/types";
import type { Slices } from "./slices.ts";

/** Commands in flight for one controller, so that it cannot use up the store's limit, which clients share. */
export const inFlightMax = 128;

type Done = (answer: Answer) => void;
type Send<C> = (command: C, done: Done) => void;

const notSent: Answer = { ok: false, rejection: reject("no_leader", "the controller has stopped"), leader: 0 };
const unknown: Answer = { ok: false, rejection: reject("ambiguous", "the controller stopped before the answer came"), leader: 0 };

/**
 * Sends commands in order, while those in flight count for less than `max`. A command counts as its weight.
 * A store decides a command inside `send`. With `slices`, many commands are therefore spread over several turns of the event loop.
 */
export class CommandWindow<C = Command> {
  readonly #send: Send<C>;
  readonly #max: number;
  readonly #slices: Slices | undefined;
  readonly #waiting = new Map<Done, { readonly command: C; readonly weight: number }>();
  readonly #inFlight = new Set<Done>();
  #weightInFlight = 0;
  #closed = false;

  constructor(send: Send<C>, max = inFlightMax, slices?: Slices) {
    this.#slices = slices;
    this.#max = max;
    this.#send = slices === undefined ? send : (command, done) => slices.spend(() => send(command, done));
  }

  submit(command: C, weight = 1): Promise<Answer> {
    if (this.#closed) return Promise.resolve(notSent);
    return new Promise((done) => {
      this.#waiting.set(done, { command, weight });
      this.#fill();
    });
  }

  /** Answers every caller now, and sends nothing more. */
  close(): void {
    this.#closed = true;
    for (const done of this.#inFlight) done(unknown);
    for (const done of this.#waiting.keys()) done(notSent);
    this.#waiting.clear();
  }

  #fill(): void {
    for (const [done, { command, weight }] of this.#waiting) {
      if (this.#weightInFlight >= this.#max) return;
      if (this.#slices?.isUsedUp === true) return void this.#slices.next().then(() => this.#fill());
      this.#waiting.delete(done);
      this.#inFlight.add(done);
      this.#weightInFlight += weight;
      this.#send(command, (answer) => {
        if (this.#inFlight.delete(done)) this.#weightInFlight -= weight;
        done(answer);
        // The store may answer from inside `send`, or while it applies entries.
        if (this.#waiting.size > 0) void Promise.resolve().then(() => this.#fill());
      });
    }
  }
}
