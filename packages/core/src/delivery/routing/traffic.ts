/** What the proxies count, and how the leader reads it. None of it is in the log. */
import * as Schema from "effect/Schema";
import { text } from "../../kernel/fields.ts";
import { addTraffic, noTraffic } from "./counters.ts";
import { latencyBoundsMs, latencyBucket } from "./latency.ts";
import { RoutingId, SideName } from "./spec.ts";
import { Traffic } from "./traffic-shape.ts";

export { addTraffic, latencyBucket, noTraffic };

/** One entrance's counters for one side. They start at 0 whenever `series` changes, for example after a restart of the proxy. */
export const SideReading = Schema.Struct({ routing: RoutingId, side: SideName, series: text(64), ...Traffic.fields });
export type SideReading = typeof SideReading.Type;

export interface TrafficReading {
  readonly entrance: string;
  readonly sides: readonly SideReading[];
}

/** How the leader reads the counters of the live entrances. It never rejects: an entrance that answers late has no reading. */
export type ReadTraffic = (routings: readonly string[], detail?: "totals" | "by-client") => Promise<readonly TrafficReading[]>;

/** The lowest bound within which this share (0 to 1) of the answers began. Infinity beyond the last bound; null without answers. */
export function latencyQuantileMs({ latency }: Pick<Traffic, "latency">, share: number): number | null {
  let left = share * latency.reduce((sum, count) => sum + count, 0);
  const at = latency.findIndex((count) => count > 0 && (left -= count) <= 0);
  return at < 0 ? null : (latencyBoundsMs[at] ?? Infinity);
}

/** Turns the readings of one routing into what happened since the last ones. An entrance's first reading only sets its start. */
export class TrafficMeter {
  readonly #routing: string;
  readonly #last = new Map<string, readonly SideReading[]>();

  constructor(routing: string) {
    this.#routing = routing;
  }

  /** By side, over all entrances. `inFlight`, `queued` and `waiting` are those of now. What an entrance missed comes with its next reading. */
  advance(readings: readonly TrafficReading[]): ReadonlyMap<string, Traffic> {
    const sums = new Map<string, Traffic>();
    for (const { entrance, sides } of readings) {
      const last = this.#last.get(entrance);
      const own = sides.filter(({ routing }) => routing === this.#routing);
      for (const now of own) {
        const before = last === undefined ? now : last.find(({ side, series }) => side === now.side && series === now.series);
        const since = addTraffic(
          now,
          { ...(before ?? noTraffic), inFlight: 0, queued: 0, ...(before?.waiting !== undefined && { waiting: 0 }) },
          -1,
        );
        sums.set(now.side, addTraffic(sums.get(now.side) ?? noTraffic, withoutOldPaths(since)));
      }
      this.#last.set(entrance, own);
    }
    return sums;
  }
}

/** An entrance names a failed path for a minute, also if its requests succeed again. */
function withoutOldPaths(traffic: Traffic): Traffic {
  const { failedPaths: _paths, ...counts } = traffic;
  return traffic.errors > 0 ? traffic : counts;
}
