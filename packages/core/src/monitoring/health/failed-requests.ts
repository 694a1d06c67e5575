/** Which of the counted requests show a failure. `aether health` and `aether why` both go by this. */
import { addTraffic, noTraffic } from "../../delivery/routing/counters.ts";
import type { Traffic } from "../../delivery/routing/traffic-shape.ts";
import { roundMs } from "../telemetry/measures.ts";

/** What the entrances have counted of a service from `since` until they were next read. */
export interface CountedRequests {
  readonly since: number;
  readonly traffic: Traffic;
}

export const showsErrors = ({ errors, requests }: Pick<Traffic, "errors" | "requests">): boolean =>
  errors > 0 && errors >= 0.1 * requests;

export const sumCounts = (counts: readonly CountedRequests[]): Traffic =>
  counts.reduce((sum, { traffic }) => addTraffic(sum, traffic), noTraffic);

/** The requests since a service has lacked another, if they show errors. The count with the first of them may have begun a round earlier. */
export function findFailuresSince(counts: readonly CountedRequests[], lackedAt: number): Traffic | undefined {
  const total = sumCounts(counts.filter(({ since }) => since >= lackedAt - roundMs));
  return showsErrors(total) ? total : undefined;
}
