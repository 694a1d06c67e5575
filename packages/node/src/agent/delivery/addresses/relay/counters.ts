/** What the relay has seen of each release's HTTP answers, counted as an entrance does. */
import { randomUUID } from "node:crypto";
import { latencyBucket } from "@aether/core/internal/delivery/routing/latency";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { sidesMax } from "@aether/core/internal/delivery/routing/bounds";
import type { SideReading } from "@aether/core/internal/delivery/routing/traffic";

/** `dropped`: the instance has closed the connection without an answer. `abandoned`: the client has. */
export type Outcome = { readonly status: number; readonly ms: number } | "dropped" | "abandoned";

interface Tally {
  readonly series: string;
  requests: number;
  errors: number;
  unanswered: number;
  readonly latency: number[];
}

export class Counters {
  /** By service, then by workload, the oldest first. A release without instances keeps its counts: they may be why it has none. */
  readonly #tallies = new Map<string, Map<string, Tally>>();

  count(service: string, workload: string, outcome: Outcome): void {
    const sides = this.#tallies.get(service);
    if (sides === undefined) return;
    let tally = sides.get(workload);
    if (tally === undefined) {
      if (sides.size >= sidesMax) sides.delete(sides.keys().next().value ?? "");
      sides.set(
        workload,
        (tally = { series: randomUUID(), requests: 0, errors: 0, unanswered: 0, latency: [...noTraffic.latency] }),
      );
    }
    if (outcome !== "abandoned") tally.requests++;
    if (typeof outcome === "string") tally.unanswered++;
    else tally.latency[latencyBucket(outcome.ms)]!++;
    if (outcome === "dropped" || (outcome !== "abandoned" && outcome.status >= 500)) tally.errors++;
  }

  /** It counts for these services, and forgets the others. */
  follow(services: ReadonlySet<string>): void {
    for (const service of this.#tallies.keys()) if (!services.has(service)) this.#tallies.delete(service);
    for (const service of services) if (!this.#tallies.has(service)) this.#tallies.set(service, new Map());
  }

  readings(): readonly SideReading[] {
    return [...this.#tallies].flatMap(([routing, sides]) =>
      Array.from(sides, ([side, tally]) => ({ ...noTraffic, ...tally, routing, side })),
    );
  }
}
