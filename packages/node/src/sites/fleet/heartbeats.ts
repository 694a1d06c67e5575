/**
 * The newest heartbeat of each site, in memory. Each member keeps those that it has got, and fetches the other members', so any member can
 * tell a site's age, and nothing is lost with a leader.
 */
import type { Heartbeat } from "@aether/core/internal/sites/fleet/order";

export interface HeartbeatPorts {
  /** The hub's clock. */
  readonly now: () => number;
  /** The other members. */
  readonly peers: () => readonly number[];
  /** That member's `since`. Null when it does not answer in time. */
  readonly ask: (member: number, since: number) => Promise<ReturnType<Heartbeats["since"]> | null>;
}

/** Reads that come closer together share one round. */
const roundMs = 1_000;

export class Heartbeats {
  readonly #ports: HeartbeatPorts;
  readonly #bySite = new Map<string, Heartbeat>();
  /** By member, the time of its last answer on its own clock. */
  readonly #fetchedUpTo = new Map<number, number>();
  #round = { at: -Infinity, done: Promise.resolve() };

  constructor(ports: HeartbeatPorts) {
    this.#ports = ports;
  }

  of(site: string): Heartbeat | undefined {
    return this.#bySite.get(site);
  }

  note(heartbeat: Heartbeat): void {
    const known = this.#bySite.get(heartbeat.site);
    const lead = known === undefined ? 1 : heartbeat.trustedAt - known.trustedAt || heartbeat.asOf - known.asOf;
    if (lead > 0) this.#bySite.set(heartbeat.site, heartbeat);
  }

  forget(site: string): void {
    this.#bySite.delete(site);
  }

  since(time: number): { readonly now: number; readonly heartbeats: readonly Heartbeat[] } {
    return { now: this.#ports.now(), heartbeats: [...this.#bySite.values()].filter(({ receivedAt }) => receivedAt >= time) };
  }

  /** Fetches what the other members have got since the last round. Never rejects. */
  fetch(): Promise<void> {
    const fetchFrom = async (member: number): Promise<void> => {
      const answer = await this.#ports.ask(member, this.#fetchedUpTo.get(member) ?? 0);
      for (const heartbeat of answer?.heartbeats ?? []) this.note(heartbeat);
      if (answer !== null) this.#fetchedUpTo.set(member, answer.now);
    };
    const at = this.#ports.now();
    if (Math.abs(at - this.#round.at) >= roundMs)
      this.#round = { at, done: Promise.all(this.#ports.peers().map(fetchFrom)).then(() => undefined) };
    return this.#round.done;
  }
}
