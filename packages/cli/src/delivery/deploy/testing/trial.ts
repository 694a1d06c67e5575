/** All stories side by side on one cluster, each under its own load. See docs/internals/delivery.md. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser } from "playwright-core";
import { visit } from "./browser.ts";
import { explains, killLeader, killProxy, type Kill } from "./kills.ts";
import { Load, type Exchange } from "./load.ts";
import type { Site } from "./site.ts";
import { control, storiesOf, strategies, type Form, type Story } from "./stories.ts";

export const forms = {
  short: {
    instances: 2,
    hasCalmRound: false,
    observeMs: 1_000,
    longMs: 1_000,
    bad: { percent: 50, perSecond: 50, evaluateMs: 2_000 },
    slackMs: 20_000,
  },
  long: {
    instances: 4,
    hasCalmRound: true,
    observeMs: 5_000,
    longMs: 2_000,
    bad: { percent: 5, perSecond: 100, evaluateMs: 10_000 },
    slackMs: 3_000,
  },
} as const satisfies Record<string, Form>;

export interface Outcome {
  readonly service: string;
  /** The story's words, or why it has failed. */
  readonly words: string;
  readonly hasFailed: boolean;
  readonly exchanges: readonly Exchange[];
  /** Lost where something was killed, and lost otherwise. */
  readonly killed: readonly Exchange[];
  readonly lost: readonly Exchange[];
}

export async function runTrial(site: Site, form: Form, browser: Browser | undefined, inform: (text: string) => void) {
  const stories = storiesOf(form);
  await Promise.all(
    stories.map(async ({ service, instances, first = "" }) => {
      const deployment = `healthy_for = "0s"\n${first}`;
      await site.reaches(await site.deploy(service, { version: 1, instances, deployment }), "completed");
    }),
  );
  inform(`${stories.length} services run`);

  const arrivals = new Map(strategies.map((service) => [service as string, Promise.withResolvers<void>()]));
  const together = Promise.all([...arrivals.values()].map(({ promise }) => promise));
  const playStory = async ({ service, pace, play }: Story) => {
    const turn = strategies.findIndex((each) => each === service);
    const entrance = site.entrances[turn % site.entrances.length];
    const endVisits = browser && entrance && (await visit(browser, service, entrance));
    const load = new Load(service, site.entrances, pace);
    const kills = new Array<Kill>();
    const arrive = () => arrivals.get(service)?.resolve();
    const awaitOthers = async (): Promise<void> => {
      arrive();
      await together;
    };
    const told = await play({ site, form, service, load, kills, awaitOthers }).then(
      (words) => ({ words, hasFailed: false }),
      (error: Error) => ({ words: error.message, hasFailed: true }),
    );
    arrive();
    inform(`${service}: ${told.words}`);
    const exchanges = (await Promise.all([load.end(), endVisits?.() ?? []])).flat();
    return { service, ...told, exchanges, kills };
  };
  const early = stories.filter(({ service }) => form.hasCalmRound && !arrivals.has(service));
  const playedEarly = await Promise.all(early.map(playStory));
  const [shared, told] = await Promise.all([
    together.then(() => killShared(site, form, inform)),
    Promise.all(stories.filter((story) => !early.includes(story)).map(playStory)),
  ]);
  return [...playedEarly, ...told].map(({ kills, ...story }): Outcome => {
    const all = story.exchanges.filter(({ lost }) => lost !== undefined);
    const isExplained = (each: Exchange): boolean => [...kills, ...shared].some((kill) => explains(kill, each));
    return { ...story, killed: all.filter(isExplained), lost: all.filter((each) => !isExplained(each)) };
  });
}

/** The agent looks at its proxy twice a second. */
const proxyBackMs = 2_000;

async function killShared(site: Site, { slackMs }: Form, inform: (text: string) => void): Promise<readonly Kill[]> {
  // The first splits are ordered about now.
  await sleep(1_500);
  inform(`killed the leader ${await killLeader(site)}`);
  const kills = [];
  for (const entrance of site.entrances.slice(0, 2)) {
    const kill = await killProxy(site, entrance);
    const words = `the killed proxy of ${entrance.node} (${entrance.proxy}) was back after ${kill.until - kill.from} ms`;
    if (kill.until - kill.from > proxyBackMs + slackMs) throw new Error(words);
    inform(words);
    kills.push(kill);
  }
  return kills;
}

/** Empty when the trial has passed. */
export function faultsIn({ service, words, hasFailed, lost }: Outcome): readonly string[] {
  if (hasFailed) return [words];
  if (service !== control) return lost.map((each) => `lost: ${JSON.stringify(each)}`);
  const unnoticed = ["long", "stream", "websocket"].filter((kind) => !lost.some((each) => each.kind === kind));
  return unnoticed.map((kind) => `the load has not noticed a lost ${kind}`);
}
