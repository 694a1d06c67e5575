/** What the entrances' counts show of a service whose instances are ready: errors, or requests that have begun to hang, be refused or be slow. */
import type { Side } from "../../delivery/application/sides.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { recallVisit } from "../health/failing-services.ts";
import { because, countsMs, link, notBefore, unknown, type Explanation, type Inquiry } from "./chain.ts";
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

interface Symptom {
  readonly shows: (step: Step, fastestMs: number) => boolean;
  readonly text: (step: Step) => string;
  /** It is usual for some services, so it counts only if it is new. */
  readonly mustBeNew: boolean;
}

const percentOf = (count: number, { requests }: Step): string => `${Math.round((100 * count) / requests)} %`;

const showsErrors = ({ errors, requests }: Step): boolean => errors > 0 && errors >= 0.1 * requests;

const symptoms: readonly Symptom[] = [
  {
    shows: showsErrors,
    text: (step) => `answers ${percentOf(step.errors, step)} of its requests with an error`,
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

/** The entrances are read once in each step, so a step's figures are of some time within a step before and after its start. */
const stepMs = 10_000;
const freshMs = 60_000;
/** Without a later visitor, the last requests are still shown for so long. */
const rememberedMs = 600_000;

/** `around`: what else is wrong with the service's volumes, nodes and connections. */
export function explainRequests(
  service: string,
  side: Side,
  around: readonly Explanation[],
  inquiry: Inquiry,
): Explanation | undefined {
  const recalled = recallStep(service, inquiry);
  const steps = [...readSteps(service, inquiry), ...(recalled === undefined ? [] : [recalled])];
  const newest = steps.at(-1);
  if (newest === undefined || inquiry.now - newest.at > rememberedMs || side.ready.length === 0) return undefined;
  // Errors from before the newest instance became ready are those of an outage that has ended. A recalled step has none of them.
  if (recalled === undefined && side.ready.some(({ at }) => at > newest.at - stepMs)) return undefined;
  const fastestMs = Math.min(...steps.flatMap(({ medianMs }) => medianMs ?? []));
  const symptom = symptoms.find(({ shows }) => shows(newest, fastestMs));
  if (symptom === undefined) return undefined;
  // Requests may hang for a while before they fail, and that is no time in which the service worked.
  const lastGood = steps.findLastIndex((step) => step.requests > 0 && !symptom.shows(step, fastestMs));
  if (symptom.mustBeNew && lastGood < 0) return undefined;

  const first = steps.slice(lastGood + 1).reduce((earliest, step) => (step.at < earliest.at ? step : earliest), newest);
  const onset = { at: first.at + stepMs, workedUntil: steps[lastGood]?.at ?? 0 };
  const name = fullNameOf(inquiry.world, service);
  const isFresh = steps.some(({ at }) => inquiry.now - at <= freshMs);
  const effect = link(
    `app-service/${service}`,
    `${name} ${symptom.text(newest)}${isFresh ? "" : ", as of its last visitor"}`,
    first,
  );
  const { template } = side.release.spec;
  const nodes = nodesOf(inquiry, service);
  const evidence = [...listFailingNeeds(template, nodes, onset, inquiry), ...around.map(circumstantial)];
  const cause = findCause([effect.thing], afterStopOfNeed(onset, template, inquiry), evidence, inquiry);
  // A need that has failed since the onset comes first. The earlier errors may be over, and no undo of theirs would bring the service back.
  const isOvertaken = listUnmetNeeds(template, nodes, inquiry).some((need) => !precedes(need, onset));
  const gravity = isFresh && !symptom.mustBeNew && !isOvertaken ? undefined : "partial";
  if (cause === undefined) return { ...unknown(effect, `aether logs ${name}`), gravity, note: describeOutside(template) };
  return because(notBefore(effect, cause), withOutsideRival(cause, template), gravity);
}

/** The failed requests by which `aether health` goes, as one step that begins with the oldest of them. */
function recallStep(service: string, { world, caller, now, countsOf }: Inquiry): Step | undefined {
  const visit = countsOf && recallVisit(world, service, { now, countsOf }, caller);
  const oldest = countsOf?.(service).findLast(({ since, traffic }) => traffic.errors > 0 && now - since <= rememberedMs);
  if (visit === undefined || oldest === undefined) return undefined;
  const { requests, errors } = visit.visitors;
  const step = { at: oldest.since, requests, errors, clientErrors: 0, hung: 0, medianMs: null };
  // It has no other figures, so it must not hide a step that shows another symptom.
  return showsErrors(step) ? step : undefined;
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
