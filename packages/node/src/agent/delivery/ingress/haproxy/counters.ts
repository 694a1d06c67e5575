/** A pool's traffic, from HAProxy's statistics and its stick table `latency`. */
import { clientGroups } from "@aether/core/internal/delivery/routing/bounds";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import type { ClientTraffic, RouteTraffic, Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import { begunBucket, bucketsPerPool, divertedBucket } from "./configuration.ts";
import { sumByKey, type AnswerRow, type Answers, type Stat } from "./runtime-api.ts";
import { keysPerGroup } from "./visitor-rules.ts";

/** The table's rows for one pool and one group of clients. */
type Rows = (bucket: number) => Answers | undefined;

/** HAProxy counts no request that got no answer. They are what the backends were given, less what the table has seen answered. */
export function poolTraffic(
  pool: number,
  backends: readonly (Stat & { readonly old: number | undefined })[],
  table: ReadonlyMap<number, Answers>,
): Traffic {
  const own = backends.filter(({ old }) => old === undefined);
  const web = own.filter(({ lane }) => lane !== "t");
  const groups = groupsOf(pool, table);
  const countIn = (bucket: number): number => sumOf(groups, (rows) => rows(bucket)?.count);
  const answers = groups.flatMap(histogramOf);
  const waiting = Math.max(0, sumOf(web, ({ open }) => open) - sumOf(answers, (one) => one?.open));
  return {
    requests: sumOf(own, ({ requests }) => requests),
    errors: sumOf(own, ({ errors }) => errors) + sumOf(answers, (one) => one?.failedCalls) + countIn(divertedBucket),
    latency: noTraffic.latency.map((_, bucket) => countIn(bucket)),
    inFlight: sumOf(backends, ({ open, queued }) => Math.max(0, open - queued)),
    queued: sumOf(backends, ({ queued }) => queued),
    unanswered: Math.max(0, sumOf(web, ({ begun }) => begun) - sumOf(answers, (one) => one?.count) - waiting),
    waiting,
    clientErrors: sumOf(web, ({ clientErrors }) => clientErrors),
    clients: groups.map(clientTraffic),
  };
}

export const poolOfRow = ({ key }: AnswerRow): number => Math.floor((key % keysPerGroup) / bucketsPerPool);

/** The pool's visited routes. */
export function routesTraffic(
  pool: number,
  tags: ReadonlyMap<string, string>,
  rowsByTag: ReadonlyMap<string, readonly AnswerRow[]>,
): readonly RouteTraffic[] {
  const routes = Array.from(tags, ([route, tag]) => {
    const clients = groupsOf(pool, sumByKey(rowsByTag.get(tag) ?? [])).map(clientTraffic);
    return {
      route,
      requests: sumOf(clients, ({ requests }) => requests),
      errors: sumOf(clients, ({ errors }) => errors),
      requestsByClient: clients.map(({ requests }) => requests),
      errorsByClient: clients.map(({ errors }) => errors),
    };
  });
  return routes.filter(({ requests }) => requests > 0);
}

const groupsOf = (pool: number, table: ReadonlyMap<number, Answers>): readonly Rows[] =>
  Array.from(
    { length: clientGroups },
    (_, group): Rows =>
      (bucket) =>
        table.get(group * keysPerGroup + pool * bucketsPerPool + bucket),
  );

function clientTraffic(rows: Rows): ClientTraffic {
  const { count: begun = 0, errors = 0, answeredErrors = 0 } = rows(begunBucket) ?? {};
  const histogram = histogramOf(rows);
  const answered = sumOf(histogram, (one) => one?.count);
  return {
    requests: answered + errors - answeredErrors,
    errors: errors + sumOf(histogram, (one) => one?.failedCalls),
    latency: histogram.map((one) => one?.count ?? 0),
    hung: begun - answered,
  };
}

const histogramOf = (rows: Rows): readonly (Answers | undefined)[] => noTraffic.latency.map((_, bucket) => rows(bucket));

const sumOf = <T>(items: readonly T[], count: (item: T) => number | undefined): number =>
  items.reduce((sum, item) => sum + (count(item) ?? 0), 0);
