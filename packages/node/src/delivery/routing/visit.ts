/** Watches the visitors of a service for a moment. If they show nothing, an entrance asks for the front pages. */
import * as Schema from "effect/Schema";
import { isConclusive, type Visit } from "@aether/core/internal/delivery/application/serving";
import { liveEntrances } from "@aether/core/internal/delivery/ingress/state";
import { addTraffic, noTraffic, withoutNegatives } from "@aether/core/internal/delivery/routing/counters";
import { frontPageMs, frontPageTopic, type FrontPage } from "@aether/core/internal/delivery/routing/front-page";
import { TrafficMeter, type TrafficReading } from "@aether/core/internal/delivery/routing/traffic";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import type { World } from "@aether/core/internal/kernel/world";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";
import { trafficReader } from "./read-traffic.ts";

export interface VisitPorts {
  readonly world: World;
  readonly ask: (question: Question) => Promise<readonly Reply[]>;
  /** The member remembers this reading, so that its next one counts what the watch sees apart from older requests. */
  readonly readAndCount: (services: readonly string[]) => Promise<readonly TrafficReading[]>;
  readonly sleep: (ms: number) => Promise<unknown>;
}

const stepMs = 250;
/** A watch ends after its time, or as soon as it has seen enough requests. */
const usualWatch = { forMs: 500, enoughRequests: 5 };
/** For a service that has failed a request in the last minute. */
const closeWatch = { forMs: 2_000, enoughRequests: 20 };
/** A member that passes the question on keeps a fifth of this time. */
const questionMs = 1.5 * frontPageMs;

const arePages = Schema.is(
  Schema.Array(Schema.Struct({ host: Schema.String, path: Schema.String, status: Schema.NullOr(Schema.Number) })),
);

export async function visitService(ports: VisitPorts, service: string): Promise<Visit> {
  const visitors = await watchVisitors(ports, service);
  return { visitors, frontPages: isConclusive(visitors) ? [] : await askForFrontPages(ports, service) };
}

export const visitFrontPages = async (ports: VisitPorts, service: string): Promise<Visit> => ({
  visitors: noTraffic,
  frontPages: await askForFrontPages(ports, service),
});

async function watchVisitors({ world, ask, readAndCount, sleep }: VisitPorts, service: string): Promise<Traffic> {
  const read = trafficReader(world, ask);
  const meter = new TrafficMeter(service);
  const first = await readAndCount([service]);
  meter.advance(first);
  const sides = first.flatMap((reading) => reading.sides);
  // Nobody waits for the visitors of a release that has never had one.
  if (sides.every(({ requests }) => requests === 0)) return noTraffic;
  let hasFailed = sides.some(({ failedPaths = [] }) => failedPaths.length > 0);
  let seen = noTraffic;
  for (let watchedMs = 0; ; watchedMs += stepMs) {
    const { forMs, enoughRequests } = hasFailed ? closeWatch : usualWatch;
    if (watchedMs >= forMs || seen.requests >= enoughRequests) return withoutNegatives(seen);
    await sleep(stepMs);
    for (const side of meter.advance(await read([service])).values()) seen = addTraffic(seen, side);
    hasFailed ||= seen.errors > 0;
  }
}

export async function askForFrontPages(
  { world, ask }: Pick<VisitPorts, "world" | "ask">,
  service: string,
): Promise<readonly FrontPage[]> {
  // The entrances are asked in turn, because one may be too old for the question.
  for (const entrance of liveEntrances(world)) {
    const question = { names: [entrance], topic: frontPageTopic, body: service, withinMs: questionMs };
    const [reply] = await ask(question).catch(() => []);
    if (arePages(reply?.body)) return reply.body;
  }
  return [];
}
