/**
 * Notes of `aether health` about services none of whose requests succeeds. The rule `route-failing` leaves out a single client who repeats
 * one path, because anybody could page the operator in that way. But that client may be the only visitor, and a note pages nobody.
 */
import { listToVisit } from "../../delivery/application/serving.ts";
import { routings } from "../../delivery/routing/state.ts";
import { alertId } from "../../kernel/alert-id.ts";
import type { World } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { firingRow } from "../alert/state.ts";
import type { TrafficSeries } from "../telemetry/routes.ts";
import type { Verdict } from "./shapes.ts";

type Series = Pick<TrafficSeries, "stepMs" | "requests" | "errors">;

/** What this member has counted at the entrances, which is in no row. */
export interface RecentTraffic {
  readonly now: number;
  readonly seriesOf: (service: string, lastMs: number) => Series;
}

const windowMs = 60_000;
/** Fewer requests say nothing. */
const requestsMin = 5;

/** A service that has an alert for its errors gets no note. Nor does one that is down, stopped or in maintenance. */
export function withFailingServices(world: World, verdict: Verdict, { now, seriesOf }: RecentTraffic): Verdict {
  const failing = Array.from(world.all(routings), ({ id }) => id)
    .filter((id) => countFailuresInRow(seriesOf(id, windowMs)) >= requestsMin)
    .filter((id) => firingRow(world, alertId("route-failing", id)) === undefined);
  const notes = listToVisit(world, failing, now).map((id) => {
    const name = fullNameOf(world, id);
    return `${name} is failing: it answers all of its requests with an error; see: aether why ${name}`;
  });
  return notes.length === 0 ? verdict : { ...verdict, notes: [...notes, ...(verdict.notes ?? [])] };
}

/** The requests since the last step in which one has succeeded. The series has rates per second. */
function countFailuresInRow({ stepMs, requests, errors }: Series): number {
  const lastServed = requests.findLastIndex((rate, step) => (rate ?? 0) > (errors[step] ?? 0));
  const rates = errors.slice(lastServed + 1).reduce<number>((sum, rate) => sum + (rate ?? 0), 0);
  return (rates * stepMs) / 1_000;
}
