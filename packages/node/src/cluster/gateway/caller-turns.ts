/**
 * Serves the commands of a member's callers in turn, so that one caller's burst delays nobody else. Each caller's commands begin in their
 * order. See docs/internals/cluster.md.
 */
import type { Clock, Role } from "@aether/raft/internal/types";

/** Begins a command, and calls `release` once when that command has its answer. */
export type Work = (release: () => void) => void;

export interface Caller {
  readonly key: string;
  /** It has no window, and may use the places that clients leave free. */
  readonly usesReserve: boolean;
}

/**
 * How many commands of clients may be unanswered. All clients together leave a quarter of the places free: those of the store (16,384),
 * and those of a follower's connection to the leader (4,096).
 */
export const windows = {
  leading: { eachClient: 2_048, allClients: 12_288 },
  forwarding: { eachClient: 128, allClients: 3_072 },
};

/** After so much work, commands wait for the next turn of the event loop: thousands of costly ones would hold up the heartbeats. */
const turnMs = 20;

interface Queue extends Caller {
  readonly waiting: Work[];
}

/** The unanswered commands of clients that began in one term. */
interface Unanswered {
  readonly term: number;
  readonly byCaller: Map<string, number>;
  total: number;
}

export class CallerTurns {
  readonly #clock: Pick<Clock, "now" | "immediate">;
  readonly #role: () => Role;
  /** The callers that wait. The one that was served longest ago stands first. */
  readonly #queues = new Map<string, Queue>();
  #unanswered: Unanswered = { term: 0, byCaller: new Map(), total: 0 };
  #spentMs = 0;
  #isTurnScheduled = false;

  constructor(clock: Pick<Clock, "now" | "immediate">, role: () => Role) {
    this.#clock = clock;
    this.#role = role;
  }

  /** The work begins before this returns, unless it has to wait. */
  add(caller: Caller, work: Work): void {
    const queue = this.#queues.get(caller.key);
    if (queue === undefined) this.#queues.set(caller.key, { ...caller, waiting: [work] });
    else queue.waiting.push(work);
    // Those who wait already have their turn first, and not inside this caller's call.
    if (!this.#isTurnScheduled) this.#serve();
  }

  #serve(): void {
    while (this.#spentMs < turnMs) {
      const queue = this.#findNext();
      if (queue === undefined) return;
      const beganAt = this.#clock.now();
      this.#begin(queue);
      this.#spentMs += this.#clock.now() - beganAt;
    }
    this.#scheduleTurn();
  }

  #findNext(): Queue | undefined {
    const { state, term } = this.#role();
    // A leader that is gone may never answer, and must not keep a window shut.
    if (term !== this.#unanswered.term) this.#unanswered = { term, byCaller: new Map(), total: 0 };
    const { eachClient, allClients } = state === "leader" ? windows.leading : windows.forwarding;
    const { byCaller, total } = this.#unanswered;
    for (const queue of this.#queues.values()) {
      const hasRoom = total < allClients && (byCaller.get(queue.key) ?? 0) < eachClient;
      if (hasRoom || queue.usesReserve) return queue;
    }
    return undefined;
  }

  #begin(queue: Queue): void {
    const work = queue.waiting.shift();
    this.#queues.delete(queue.key);
    if (queue.waiting.length > 0) this.#queues.set(queue.key, queue);
    const unanswered = this.#unanswered;
    count(unanswered, queue, 1);
    work?.(() => {
      count(unanswered, queue, -1);
      // Answers come while the store applies entries, which is no moment to decide a command.
      if (this.#queues.size > 0) this.#scheduleTurn();
    });
  }

  #scheduleTurn(): void {
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    this.#clock.immediate(() => {
      this.#isTurnScheduled = false;
      this.#spentMs = 0;
      this.#serve();
    });
  }
}

function count(unanswered: Unanswered, { key, usesReserve }: Caller, change: number): void {
  if (usesReserve) return;
  unanswered.total += change;
  const ofCaller = (unanswered.byCaller.get(key) ?? 0) + change;
  if (ofCaller === 0) unanswered.byCaller.delete(key);
  else unanswered.byCaller.set(key, ofCaller);
}
