/** What the entrances' counts show of a service whose instances are ready: errors, or requests that have begun to hang, be refused or be slow. */
import { failsVisitors, hasFailingShare, listToVisit } from "../../delivery/application/serving.ts";
import { computeSides, type Side } from "../../delivery/application/sides.ts";
import { services } from "../../delivery/application/state.ts";
import { deployments } from "../../delivery/deployment/state.ts";
import { serviceOf } from "../../delivery/release/release.ts";
import { minuteText } from "../../kernel/text/day-text.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import {
  countLastRequests,
  findFailures,
  findFailuresSince,
  findLastRepair,
  listRecent,
  rememberedMs,
  settleMs,
  sumCounts,
  type CountedRequests,
} from "../health/failed-requests.ts";
import { roundMs } from "../telemetry/measures.ts";
import { because, countsMs, link, notBefore, rootOf, stepMs, unknown } from "./chain.ts";
import type { Explanation, Inquiry } from "./chain.ts";
import { spanOfRelease } from "./definitions.ts";
import { listEndedOutages } from "./ended-outages.ts";
import { findErrorRun, findLastSuccess, type ErrorRun } from "./error-run.ts";
import { circumstantial } from "./evidence.ts";
import {
  afterStopOfNeed,
  describeOutside,
  listFailingNeeds,
  listUnmetNeeds,
  nodesOf,
  precedes,
  withOutsideRival,
} from "./needs.ts";
import type { Link } from "./shapes.ts";
import { findCause } from "./suspects.ts";

/** One step of the series, in which somebody has asked. The counts are per second. */
interface Step {
  readonly at: number;
  readonly requests: number;
  readonly errors: number;
  readonly clientErrors: number;
  readonly hung: number;
  readonly medianMs: number | null;
}

type Totals = Pick<Step, "errors" | "requests">;

interface Symptom {
  readonly shows: (step: Step, fastestMs: number) => boolean;
  readonly text: (step: Step) => string;
  /** It is usual for some services, so it counts only if it is new. */
  readonly mustBeNew: boolean;
}

const percentOf = (count: number, { requests }: Totals): string => `${Math.round((100 * count) / requests)} %`;

const symptoms: readonly Symptom[] = [
  {
    shows: hasFailingShare,
    text: (step) => describeShare(step),
    mustBeNew: false,
  },
  {
    shows: ({ clientErrors, requests }) => clientErrors > 0 && clientErrors >= 0.3 * requests,
    text: (step) => `has begun to answer ${percentOf(step.clientErrors, step)} of its requests with a status from 400 to 499`,
    mustBeNew: true,
  },
  {
    shows: ({ medianMs }, fastestMs) => (medianMs ?? 0) >= Math.max(500, 5 * fastestMs),
    text: ({ medianMs }) => `has become slow: its median answer takes up to ${medianMs} ms`,
    mustBeNew: true,
  },
  { shows: ({ hung, requests }) => hung > requests, text: () => "has begun to leave most requests unanswered", mustBeNew: true },
];

const freshMs = 60_000;

/** What the newest requests show. */
interface Reading {
  readonly symptom: Symptom;
  readonly newest: Step;
  /** What the requests of the run show. */
  readonly text: string;
  readonly run: ErrorRun;
  readonly workedUntil: number;
  readonly servedAt: number;
  readonly isFresh: boolean;
}

/** `around`: what else is wrong with the service's volumes, nodes and connections. */
export function explainRequests(
  service: string,
  side: Side,
  around: readonly Explanation[],
  inquiry: Inquiry,
): Explanation | undefined {
  const reading = readRequests(service, side, inquiry);
  if (reading === undefined) return undefined;
  const { symptom, newest, text, run, workedUntil, servedAt, isFresh } = reading;
  const { template } = side.release.spec;
  const nodes = nodesOf(inquiry, service);
  const unmetNeeds = listUnmetNeeds(template, nodes, inquiry);
  if (run.state === "ended" && unmetNeeds.length === 0) return undefined;

  const { at } = run.state === "lasting" ? run : newest;
  const onset = { at: at + stepMs, workedUntil, servedAt };
  const name = fullNameOf(inquiry.world, service);
  const effect = link(`app-service/${service}`, `${name} ${text}${isFresh ? "" : ", as of its last visitor"}`, {
    at,
    isRough: true,
  });
  const evidence = [...listFailingNeeds(template, nodes, onset, inquiry), ...around.map(circumstantial)];
  const cause = findCause([effect.thing], afterStopOfNeed(onset, template, inquiry), evidence, inquiry);
  // A need that has failed since the onset comes first. The earlier errors may be over, and no undo of theirs would bring the service back.
  const isOvertaken = unmetNeeds.some((need) => !precedes(need, onset));
  const gravity = isFresh && !symptom.mustBeNew && !isOvertaken ? undefined : "partial";
  if (cause === undefined) return { ...unknown(effect, suggestLogs(name, at)), gravity, note: describeOutside(template) };
  return because(notBeforeRelease(notBefore(effect, cause), service, cause, inquiry), withOutsideRival(cause, template), gravity);
}

/** The cause may be in the log of any service of the application. */
function suggestLogs(name: string, failingSince: number): string {
  const since = minuteText(failingSince - stepMs).replace(" UTC", "");
  return `aether logs ${name.replace(/\/[^/]*$/, "/")} --since '${since}'`;
}

/** Begins with the requests that have failed since the service has lacked this need. The series has them only some steps later. */
export function withFailedRequests(service: string, need: Explanation, inquiry: Inquiry): Explanation | undefined {
  const { world } = inquiry;
  const counts = listRecent(service, inquiry);
  const lackedAt = need.links[0]?.at ?? 0;
  const total = findFailuresSince(world, counts, lackedAt);
  if (total === undefined) return undefined;
  const first = counts.findLast(({ since, traffic }) => traffic.errors > 0 && since >= lackedAt - roundMs);
  const text = `${fullNameOf(world, service)} ${describeCounts(total)}`;
  return because(link(`app-service/${service}`, text, { at: Math.max(lackedAt, first?.since ?? 0), isRough: true }), need);
}

const describeCounts = (totals: Totals): string => `has answered ${countLastRequests(totals)} with an error`;

const describeShare = (totals: Totals): string => `answers ${percentOf(totals.errors, totals)} of its requests with an error`;

/** The errors since `from`. A count may include good requests from before the first error, so a share of it could be too low. */
function describeErrors(from: number, counts: readonly CountedRequests[], steps: readonly Step[]): string | undefined {
  const counted = sumCounts(counts.filter(({ since }) => since >= from));
  if (counted.errors > 0) return counted.errors < counted.requests ? describeCounts(counted) : describeShare(counted);
  const sum = (column: keyof Totals): number => steps.reduce((total, step) => total + (step.at >= from ? step[column] : 0), 0);
  return sum("errors") > 0 ? describeShare({ errors: sum("errors"), requests: sum("requests") }) : undefined;
}

/** For a service with which nothing is wrong now, if its last errors came during an outage of another one. */
export function describeEndedErrors(id: string, inquiry: Inquiry): string | undefined {
  const { world } = inquiry;
  const service = world.get(services, id);
  const side = service && computeSides(world, service).running[0];
  const run = side && readRequests(id, side, inquiry)?.run;
  if (run?.state !== "ended") return undefined;
  const outage = `${fullNameOf(world, run.outage.service)} was ${run.outage.wasStopped ? "stopped" : "down"}`;
  return `requests to ${fullNameOf(world, id)} failed while ${outage}, which has ended`;
}

function readRequests(service: string, side: Side, inquiry: Inquiry): Reading | undefined {
  const { world, now, countsOf } = inquiry;
  const counts = listRecent(service, inquiry);
  const recalled = recallStep(service, counts, inquiry);
  const series = readSteps(service, inquiry);
  const steps = [...series, ...(recalled === undefined ? [] : [recalled])];
  const newest = steps.at(-1);
  if (newest === undefined || now - newest.at > rememberedMs || side.ready.length === 0) return undefined;
  // Errors from before the newest instance became ready are those of an outage that has ended. A recalled step has none of them.
  if (recalled === undefined && side.ready.some(({ at }) => at > newest.at - stepMs)) return undefined;
  const fastestMs = Math.min(...steps.flatMap(({ medianMs }) => medianMs ?? []));
  const symptom = symptoms.find(({ shows }) => shows(newest, fastestMs));
  if (symptom === undefined) return undefined;
  // Requests may hang for a while before they fail, and that is no time in which the service worked.
  const lastGood = series.findLastIndex((step) => step.requests > 0 && !symptom.shows(step, fastestMs));
  if (symptom.mustBeNew && lastGood < 0) return undefined;

  const workedUntil = series[lastGood]?.at ?? 0;
  const isFresh = steps.some(({ at }) => now - at <= freshMs);
  const reading = { symptom, newest, text: symptom.text(newest), workedUntil, servedAt: workedUntil - stepMs, isFresh };
  const failing = series.slice(lastGood + 1);
  if (symptom.shows !== hasFailingShare) return { ...reading, run: { state: "lasting", at: (failing[0] ?? newest).at } };

  const failed = counts.filter(({ since, traffic }) => traffic.errors > 0 && (since >= workedUntil || since === recalled?.at));
  // While only some requests fail, one that succeeds ends nothing.
  const lastSuccessAt = newest.errors >= newest.requests ? findLastSuccess(counts) : undefined;
  const run = findErrorRun({
    errors: [
      ...failing.map(({ at }) => ({ at, from: at - stepMs, until: at + stepMs })),
      ...failed.map(({ since }) => ({ at: since, from: since, until: since + stepMs })),
    ],
    outages: listEndedOutages(service, inquiry),
    // A recalled step has allowed for that time already.
    settleMs: recalled === undefined ? settleMs : 0,
    lastSuccessAt,
  });
  // The series lags behind the counts, and tells no clients apart. So where there are counts, it only dates a failure.
  const changedAt = Math.max(findLastRepair(world, service), ...side.ready.map(({ at }) => at));
  const sinceChange = counts.filter(({ since }) => since >= changedAt);
  const isRefuted = countsOf !== undefined && recalled === undefined && !failsVisitors(world, sumCounts(sinceChange));
  if (run.state === "lasting" && isRefuted) return undefined;
  const from = run.state === "lasting" ? run.at : newest.at;
  const lastGoodCount = counts.find(({ since, traffic }) => since < from && traffic.requests > 0 && traffic.errors === 0);
  return {
    ...reading,
    run,
    text: describeErrors(from, counts, series) ?? reading.text,
    servedAt: Math.max(reading.servedAt, lastSuccessAt ?? 0, lastGoodCount?.since ?? 0),
  };
}

/** The errors of the service's own release cannot have begun before that release had visitors. */
function notBeforeRelease(effect: Link, service: string, cause: Explanation, { world, now }: Inquiry): Link {
  const id = /^deployment\/(.*)/.exec(rootOf(cause)?.thing ?? "")?.[1];
  const deployment = id !== undefined && serviceOf(id) === service ? world.get(deployments, id) : undefined;
  return deployment === undefined ? effect : { ...effect, at: Math.max(effect.at ?? 0, spanOfRelease(deployment.row, now).from) };
}

/** The failed requests by which `aether health` goes, as one step that is dated by the newest of them. */
function recallStep(service: string, counts: readonly CountedRequests[], { world, now }: Inquiry): Step | undefined {
  const failures = findFailures(world, service, counts);
  const newest = counts.find(({ traffic }) => traffic.errors > 0);
  if (failures === undefined || newest === undefined || listToVisit(world, [service], now).length === 0) return undefined;
  return { at: newest.since, requests: failures.requests, errors: failures.errors, clientErrors: 0, hung: 0, medianMs: null };
}

function readSteps(service: string, { trafficOf }: Inquiry): readonly Step[] {
  const series = trafficOf(service, countsMs);
  const steps = (series?.times ?? []).map((at, position) => ({
    at,
    requests: series?.requests[position] ?? 0,
    errors: series?.errors[position] ?? 0,
    clientErrors: series?.clientErrors?.[position] ?? 0,
    hung: series?.hung?.[position] ?? 0,
    medianMs: series?.p50Ms?.[position] ?? null,
  }));
  return steps.filter(({ requests, hung }) => requests + hung > 0);
}
