/** Probes: datagrams between two agents that show whether a tunnel carries packets, and what the other end knows. */
import { isCount, isRecord, parseJson } from "@aether/core/internal/kernel/json";
import type { AgentClock } from "../../ports.ts";
import type { Datagrams } from "./ports.ts";

export const probePort = 7403;
export const probeTimeoutMs = 1_000;
export const probesPerSecondMax = 200;

export interface Probe {
  readonly from: string;
  readonly to: string;
  readonly size: keyof typeof payloadBytes;
  /** The sender's last probe got no answer. The cause may be the way back, so the receiver checks its own path at once. */
  readonly hasMissed?: boolean;
}

/** What an agent answers with. */
export interface Knowledge {
  /** Of the view that its kernel has. */
  readonly index: number;
  /** The next key of the asker's wg0, if that view has one. */
  readonly nextKey?: string | undefined;
}

export interface ProbeAnswer {
  readonly roundTripMs: number;
  /** Null: the host has answered, and its agent is down. */
  readonly knowledge: Knowledge | null;
}

/** With the headers of IP and UDP, a full probe has the 1280 bytes of an instance's largest packet. */
const payloadBytes = { full: 1_252, small: 160 } as const;
const spacingMs = 1_000 / probesPerSecondMax;
/** So many probes may leave together after a quiet time. */
const burst = 10;

export class Prober {
  readonly #datagrams: Datagrams;
  readonly #clock: AgentClock;
  #lastId = 0;
  #nextTurnAt = -Infinity;

  constructor(datagrams: Datagrams, clock: AgentClock) {
    this.#datagrams = datagrams;
    this.#clock = clock;
  }

  /** Undefined: no answer came. */
  async send({ from, to, size, hasMissed }: Probe): Promise<ProbeAnswer | undefined> {
    await this.#waitForTurn();
    const id = ++this.#lastId;
    const text = JSON.stringify({ v: 1, id, hasMissed }).padEnd(payloadBytes[size]);
    const sentAt = this.#clock.now();
    const reply = await this.#datagrams.exchange(from, to, text, probeTimeoutMs);
    const roundTripMs = Math.round((this.#clock.now() - sentAt) * 10) / 10;
    if (reply === "silent") return undefined;
    if (reply === "refused") return { roundTripMs, knowledge: null };
    const answer = parseJson(reply.text);
    if (!isRecord(answer) || answer["id"] !== id || !isCount(answer["index"])) return undefined;
    const nextKey = typeof answer["nextKey"] === "string" ? answer["nextKey"] : undefined;
    return { roundTripMs, knowledge: { index: answer["index"], nextKey } };
  }

  /** `onProbe` gives undefined for a sender that is no peer. An answer has the size of its probe, so that both directions are tried. */
  listen(addresses: readonly string[], onProbe: (from: string, hasMissed: boolean) => Knowledge | undefined): Promise<void> {
    return this.#datagrams.listen(addresses, (from, text) => {
      const probe = parseJson(text);
      if (!isRecord(probe) || !isCount(probe["id"])) return undefined;
      const knowledge = onProbe(from, probe["hasMissed"] === true);
      return knowledge && JSON.stringify({ v: 1, id: probe["id"], ...knowledge }).padEnd(text.length);
    });
  }

  async #waitForTurn(): Promise<void> {
    const now = this.#clock.now();
    const turnAt = Math.max(this.#nextTurnAt, now - (burst - 1) * spacingMs);
    this.#nextTurnAt = turnAt + spacingMs;
    if (turnAt > now) await new Promise<void>((resume) => this.#clock.after(turnAt - now, resume));
  }
}
