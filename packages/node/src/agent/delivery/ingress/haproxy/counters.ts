/** A pool's traffic, from HAProxy's statistics and its stick table `latency`. */
import { clientGroups } from "@aether/core/internal/delivery/routing/bounds";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import type { ClientTraffic, RouteTraffic, Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import { begunBucket, bucketsPerPool, divertedBucket } from "./configuration.ts";
import type { AnswerRow, Stat } from "./runtime-api.ts";
import { keysPerGroup } from "./visitor-rules.ts";

/** Rows of one pool. The work grows with their number, so a pool that is seldom visited costs little. */
type Rows = readonly AnswerRow[];

export const poolOfRow = ({ key }: AnswerRow): number => Math.floor((key % keysPerGroup) / bucketsPerPool);
const bucketOf = ({ key }: AnswerRow): number => (key % keysPerGroup) % bucketsPerPool;
const groupOf = ({ key }: AnswerRow): number => Math.floor(key / keysPerGroup);

/** HAProxy counts no request that got no answer. They are what the backends were given, less what the table has seen answered. */
export function poolTraffic(backends: readonly (Stat & { readonly old: number | undefined })[], rows: Rows): Traffic {
  const own = backends.filter(({ old }) => old === undefined);
  const web = own.filter(({ lane }) => lane !== "t");
  const answers = rows.filter(isInHistogram);
  const diverted = rows.filter((row) => bucketOf(row) === divertedBucket);
  const waiting = Math.max(0, sumOf(web, "open") - sumOf(answers, "open"));
  return {
    requests: sumOf(own, "requests"),
    errors: sumOf(own, "errors") + sumOf(answers, "failedCalls") + sumOf(diverted, "count"),
    latency: histogramOf(answers),
    inFlight: backends.reduce((sum, { open, queued }) => sum + Math.max(0, open - queued), 0),
    queued: sumOf(backends, "queued"),
    unanswered: Math.max(0, sumOf(web, "begun") - sumOf(answers, "count") - waiting),
    waiting,
    clientErrors: sumOf(web, "clientErrors"),
  };
}

export function clientsTraffic(rows: Rows): readonly ClientTraffic[] {
  const byGroup = Map.groupBy(rows, groupOf);
  return Array.from({ length: clientGroups }, (_, group) => clientTraffic(byGroup.get(group) ?? []));
}

/** The pool's visited routes. */
export function routesTraffic(tags: ReadonlyMap<string, string>, rows: Rows): readonly RouteTraffic[] {
  const byTag = Map.groupBy(rows, ({ tag }) => tag);
  const routes = Array.from(tags, ([route, tag]) => {
    const clients = clientsTraffic(byTag.get(tag) ?? []);
    return {
      route,
      requests: sumOf(clients, "requests"),
      errors: sumOf(clients, "errors"),
      requestsByClient: clients.map(({ requests }) => requests),
      errorsByClient: clients.map(({ errors }) => errors),
    };
  });
  return routes.filter(({ requests }) => requests > 0);
}

function clientTraffic(rows: Rows): ClientTraffic {
  const begun = rows.filter((row) => bucketOf(row) === begunBucket);
  const answers = rows.filter(isInHistogram);
  const answered = sumOf(answers, "count");
  const errors = sumOf(begun, "errors");
  return {
    requests: answered + errors - sumOf(begun, "answeredErrors"),
    errors: errors + sumOf(answers, "failedCalls"),
    latency: histogramOf(answers),
    hung: sumOf(begun, "count") - answered,
  };
}

const isInHistogram = (row: AnswerRow): boolean => bucketOf(row) < noTraffic.latency.length;

function histogramOf(answers: Rows): readonly number[] {
  const counts = [...noTraffic.latency];
  for (const row of answers) counts[bucketOf(row)]! += row.count;
  return counts;
}

const sumOf = <Field extends string>(items: readonly Readonly<Partial<Record<Field, number>>>[], field: Field): number =>
  items.reduce((sum, item) => sum + (item[field] ?? 0), 0);
