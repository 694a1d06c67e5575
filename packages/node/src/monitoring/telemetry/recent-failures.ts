/** The newest requests of one service, from its first error until it has recovered. It takes readings at any time, also between rounds. */
import { addTraffic, noTraffic, TrafficMeter, type TrafficReading } from "@aether/core/internal/delivery/routing/traffic";
import type { CountedRequests } from "@aether/core/internal/monitoring/health/failed-requests";

/** Older counts are dropped beyond this. So a busy service is judged by its last moments, and a few errors in a row do not decide. */
const enoughRequests = 50;
/** Successes end a failure once the last error is almost a round old. */
const recoveryMs = 9_000;

export class RecentFailures {
  /** The newest first. */
  counts: readonly CountedRequests[] = [];
  failedAt = -Infinity;
  readonly #meter: TrafficMeter;
  #readAt = -Infinity;

  constructor(service: string) {
    this.#meter = new TrafficMeter(service);
  }

  /** `at` is when the entrances were asked. Without readings, nobody has visited until then. */
  take(readings: readonly TrafficReading[], at: number): void {
    // A later question was answered first.
    if (at < this.#readAt) return;
    const since = this.#readAt;
    this.#readAt = at;
    const traffic = this.#meter
      .advance(readings)
      .values()
      .reduce((sum, side) => addTraffic(sum, side), noTraffic);
    if (traffic.requests <= 0) return;
    if (traffic.errors > 0) this.failedAt = at;
    this.counts = at - this.failedAt < recoveryMs ? keepEnough([{ since, traffic }, ...this.counts]) : [];
  }
}

function keepEnough(counts: readonly CountedRequests[]): readonly CountedRequests[] {
  const kept: CountedRequests[] = [];
  let requests = 0;
  for (const count of counts) {
    if (requests >= enoughRequests) break;
    kept.push(count);
    requests += count.traffic.requests;
  }
  return kept;
}
