/** The datagrams between the two ends. They cross the bond itself, so they need no member, and hearing one proves the link. */
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import type { ProbeFacts } from "@aether/core/internal/sites/bond-flip/protocol";
import type { AgentClock } from "../../ports.ts";

export interface PeerSocket {
  /** Drops what it cannot send. */
  send(text: string): void;
  /** `onRefused`: the peer's kernel has answered that nothing listens there. */
  listen(onText: (text: string) => void, onRefused: () => void): void;
}

/** `ready` waits for the countdown, `switching` for its ports, and `probing` counts packets. The others are phases of the note. */
const states = ["staged", "armed", "ready", "switching", "probing", "verified", "flipped", "reverted"] as const;
export type EndState = (typeof states)[number];

export interface Status {
  readonly state: EndState;
  /** The coordinator's countdown. It is a span and not a time, so the ends' clocks need not agree. */
  readonly flipInMs?: number;
  /** Why it has gone back. Either end may be the first to report to the cluster, so both must know the cause. */
  readonly why: string;
  /** It wants the flip called off. A participant that has verified can only ask for that. */
  readonly asksBack: boolean;
  readonly isSettled: boolean;
  readonly isClosed: boolean;
}

const probePackets = 200;
const whyCharsMax = 250;
const packetsAtOnce = 5;
const burstGapMs = 25;
const answerWithinMs = 2_000;

export class Peer {
  /** The newest that it has sent. */
  status: Status | null = null;
  heardAt = -Infinity;
  refusedAt = -Infinity;
  /** When the coordinator flips, by the own clock. The packet that was fastest tells it best. */
  flipAt = Infinity;
  readonly #socket: PeerSocket;
  readonly #clock: AgentClock;
  readonly #operation: string;
  readonly #unanswered = new Set<unknown>();
  #pings = 0;

  constructor(socket: PeerSocket, clock: AgentClock, operation: string) {
    this.#socket = socket;
    this.#clock = clock;
    this.#operation = operation;
    socket.listen(
      (text) => this.#receive(text),
      () => void (this.refusedAt = clock.now()),
    );
  }

  is = (...wanted: readonly EndState[]): boolean => wanted.some((state) => state === this.status?.state);

  announce(status: Status): void {
    this.#send({ ...status, why: status.why.slice(0, whyCharsMax) });
  }

  /**
   * Sends packets that the peer returns, and counts those that do not come back. Each burst waits for an answer, so that a peer whose host is
   * busy does not fall behind, which would look like loss.
   */
  async probe(sleep: (ms: number) => Promise<void>): Promise<ProbeFacts> {
    const unanswered = this.#unanswered;
    const isSoon = async (isSo: () => boolean): Promise<boolean> => {
      for (let ms = 0; !isSo() && ms < answerWithinMs; ms += burstGapMs) await sleep(burstGapMs);
      return isSo();
    };
    unanswered.clear();
    for (let sent = packetsAtOnce; sent <= probePackets; sent += packetsAtOnce) {
      const burst = Array.from({ length: packetsAtOnce }, () => ++this.#pings);
      for (const ping of burst) unanswered.add(ping);
      for (const ping of burst) this.#send({ ping });
      await sleep(burstGapMs);
      const isAnswered = await isSoon(() => burst.some((ping) => !unanswered.has(ping)));
      // The link is dead, so the rest counts as lost.
      if (!isAnswered) return { sent: probePackets, lost: unanswered.size + probePackets - sent };
    }
    await isSoon(() => unanswered.size === 0);
    return { sent: probePackets, lost: unanswered.size };
  }

  #send(fields: object): void {
    this.#socket.send(JSON.stringify({ flip: this.#operation, ...fields }));
  }

  #receive(text: string): void {
    const packet = parseJson(text);
    if (!isRecord(packet) || packet["flip"] !== this.#operation) return;
    const { ping, pong, flipInMs } = packet;
    if (typeof ping === "number") return this.#send({ pong: ping });
    if (typeof pong === "number") return void this.#unanswered.delete(pong);
    const state = states.find((each) => each === packet["state"]);
    if (state === undefined) return;
    this.heardAt = this.#clock.now();
    if (typeof flipInMs === "number") this.flipAt = Math.min(this.flipAt, this.heardAt + flipInMs);
    // balance-rr reorders packets, and an outcome never changes.
    if (this.is("flipped", "reverted") && state !== this.status?.state) return;
    const isOrWasSet = (key: "asksBack" | "isSettled" | "isClosed"): boolean =>
      packet[key] === true || this.status?.[key] === true;
    const why = typeof packet["why"] === "string" ? packet["why"].slice(0, whyCharsMax) : "";
    this.status = {
      state,
      why,
      asksBack: isOrWasSet("asksBack"),
      isSettled: isOrWasSet("isSettled"),
      isClosed: isOrWasSet("isClosed"),
    };
  }
}
