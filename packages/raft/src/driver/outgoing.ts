import type { Clock, Envelope, NodeId, Transport } from "../types.ts";

/** How long an empty append may wait for an append that supersedes it. Followers apply that much later, and their agents wait for it. */
const defaultHoldMs = 2;

interface Held {
  readonly envelope: Envelope;
  readonly since: number;
}

/**
 * Sends messages to other members, and coalesces empty appends. An append without entries only carries the commit index or probes the
 * follower, as the next append does too. Sent alone it costs a round trip, as much as the commit that it announces. So one is held for
 * each follower, and dropped when a later append supersedes it. Otherwise it is sent after `holdMs`.
 *
 * Safety: Raft allows the network to delay or lose any message. No commit waits for an empty append.
 */
export class Outgoing {
  readonly #transport: Pick<Transport, "send">;
  readonly #clock: Clock;
  readonly #holdMs: number;
  readonly #held = new Map<NodeId, Held>();
  #cancelTimer: (() => void) | null = null;

  constructor(transport: Pick<Transport, "send">, clock: Clock, holdMs = defaultHoldMs) {
    this.#transport = transport;
    this.#clock = clock;
    this.#holdMs = holdMs;
  }

  /** Holds empty appends, and sends the rest at once and in order. No envelope may be addressed to this member. */
  send(envelopes: readonly Envelope[]): void {
    const urgent = envelopes.some(isEmptyAppend) ? envelopes.filter((e) => !isEmptyAppend(e)) : envelopes;
    if (this.#held.size > 0) this.#dropSuperseded(urgent);
    if (urgent.length > 0) this.#transport.send(urgent);
    for (const envelope of envelopes) {
      if (isEmptyAppend(envelope)) this.#hold(envelope);
    }
    // A timer with nothing to send would wake the leader in the middle of each commit of a lone writer.
    if (this.#held.size === 0) this.#stopTimer();
  }

  /** Sends all that is held. Called before a membership change, so that a removed member learns of it while it is still a peer. */
  flush(): void {
    this.#sendHeldUntil(Number.POSITIVE_INFINITY);
  }

  stop(): void {
    this.#held.clear();
    this.#stopTimer();
  }

  #dropSuperseded(sent: readonly Envelope[]): void {
    for (const envelope of sent) {
      const held = this.#held.get(envelope.to);
      if (supersedes(envelope, held?.envelope)) this.#held.delete(envelope.to);
    }
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }

  /** Replaces an older append but keeps its time, so that a stream of them is not delayed for ever. */
  #hold(envelope: Envelope): void {
    const since = this.#held.get(envelope.to)?.since ?? this.#clock.now();
    this.#held.set(envelope.to, { envelope, since });
    this.#cancelTimer ??= this.#clock.after(this.#holdMs, () => this.#onTimer());
  }

  #onTimer(): void {
    this.#cancelTimer = null;
    this.#sendHeldUntil(this.#clock.now() - this.#holdMs);
  }

  #sendHeldUntil(cutoff: number): void {
    const due: Envelope[] = [];
    let oldest = Number.POSITIVE_INFINITY;
    for (const { envelope, since } of this.#held.values()) {
      if (since <= cutoff) due.push(envelope);
      else oldest = Math.min(oldest, since);
    }
    for (const { to } of due) this.#held.delete(to);
    // A timer may fire slightly early. Waiting at least 1 ms prevents a busy loop.
    if (this.#held.size > 0) this.#cancelTimer ??= this.#clock.after(Math.max(1, oldest - cutoff), () => this.#onTimer());
    if (due.length > 0) this.#transport.send(due);
  }
}

const isEmptyAppend = ({ m }: Envelope): boolean => m.t === "app" && m.entries.length === 0;

/**
 * Whether sending `e` makes `held` needless. A heartbeat does not: it carries the commit index, but does not probe the follower's log.
 * Only an append recovers from a lost answer, or resumes replication to a paused follower.
 */
function supersedes(e: Envelope, held: Envelope | undefined): boolean {
  return held !== undefined && e.m.t === "app" && e.term >= held.term;
}
