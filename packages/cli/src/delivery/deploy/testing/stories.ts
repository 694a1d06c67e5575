/** What happens to each service of the trial. A story throws when the cluster does not do what the manual says. */
import assert from "node:assert/strict";
import type { Strategy } from "@aether/core/internal/delivery/release/rollout";
import type { Written } from "../../../base/context/api.ts";
import { deathsOf, killInstance, type Kill } from "./kills.ts";
import type { Load, Pace } from "./load.ts";
import type { Release, Site } from "./site.ts";
import { assertSlowReason } from "./slow-reason.ts";

export interface Form {
  readonly instances: number;
  /** The bad releases have the machine to themselves first, and then each strategy runs once without kills. */
  readonly hasCalmRound: boolean;
  readonly observeMs: number;
  readonly longMs: number;
  /** The canary of a bad release. It gets 50 requests between two verdicts. */
  readonly bad: { readonly percent: number; readonly perSecond: number; readonly evaluateMs: number };
  /** For the machine, in every limit of time. */
  readonly slackMs: number;
}

export interface Scene {
  readonly site: Site;
  readonly form: Form;
  readonly service: string;
  readonly load: Load;
  /** This service's own. */
  readonly kills: Kill[];
  /** Resolves when every strategy has called it. The leader and two proxies are killed during the releases that follow. */
  readonly awaitOthers: () => Promise<void>;
}

export interface Story {
  readonly service: string;
  readonly instances: number;
  readonly pace: Pace;
  /** Keys of `[deployment]` for its first release. */
  readonly first?: string;
  /** Resolves with a few words for the report. */
  readonly play: (scene: Scene) => Promise<string>;
}

export const strategies: readonly Strategy[] = ["immediate", "rolling", "canary", "blue-green", "ab"];

const tailMs = 550;

export const storiesOf = (form: Form): readonly Story[] => [
  ...strategies.map((strategy) => ({
    service: strategy,
    instances: form.instances,
    pace: { perSecond: 20_000 / form.longMs, longMs: form.longMs, tailMs },
    play: (scene: Scene) => forwardsAndBack(scene, strategy),
  })),
  ...Object.entries(faultsOf(form)).map(([service, fault]) => ({
    service,
    instances: 1,
    pace: {
      perSecond: fault.isJudged ? form.bad.perSecond : 15,
      // Beside a slow release the stable side's long requests must stay well under 5 %, or they are its 95th percentile.
      ...(service === "slow" ? { longMs: 12_000 } : { longMs: 4_000, tailMs }),
    },
    play: (scene: Scene) => badRelease(scene, fault),
  })),
  { service: control, instances: 1, pace: { perSecond: 3, longMs: 15_000 }, first: undrained, play: withoutDrain },
];

async function forwardsAndBack(scene: Scene, strategy: Strategy): Promise<string> {
  const { site, form, service } = scene;
  const observe = `observe = "${form.observeMs}ms"`;
  const keys = {
    immediate: "",
    rolling: `batch = ${100 / form.instances}\n${observe}`,
    canary: `min_requests = 1\nsteps = [${[25, 50].map((percent) => `{ percent = ${percent}, ${observe} }`).join(", ")}]`,
    "blue-green": "",
    ab: "percent = 50",
  }[strategy];
  const holds = strategy !== "immediate";
  const deployment = `strategy = "${strategy}"\nhealthy_for = "1s"\nevaluate_every = "1s"\n${holds ? 'hold = "1h"' : ""}\n${keys}`;
  let version = 1;
  const deploy = () => site.deploy(service, { version: ++version, deployment, instances: form.instances });
  const toFull = async (id: string): Promise<void> => {
    if (strategy === "ab") {
      await site.reaches(id, "observing");
      await answersFrom(scene, version);
      await site.steer(id, "promote");
    }
    await site.reaches(id, holds ? "holding" : "completed");
    await onlyAnswersFrom(scene, version);
  };
  const numberOf = (id: string): string => id.slice(service.length + 1);
  let running = "1";

  for (const hasKills of form.hasCalmRound ? [false, true] : [true]) {
    if (holds) {
      const id = await deploy();
      await toFull(id);
      await site.steer(id, "rollback");
      await site.reaches(id, "rolled-back");
      await onlyAnswersFrom(scene, 1);
    }
    if (hasKills) await scene.awaitOthers();
    const id = await deploy();
    if (hasKills) scene.kills.push(await killInstance(site, `${service}-r${running}.0`));
    await toFull(id);
    if (holds) await site.steer(id, "complete");
    await site.reaches(id, "completed");

    const { answer } = await site.call<Written>("POST", `/v1/app-services/${service}/revert`, {});
    const back = (answer as { deployment: string }).deployment;
    await site.reaches(back, "completed");
    await onlyAnswersFrom(scene, 1);
    running = numberOf(back);
  }
  return `${running} releases`;
}

const answersFrom = ({ site, load, service }: Scene, version: number) =>
  site.until(`${service} answers from version ${version}`, () => load.exchanges.findLast((each) => each.version === version));

/** From now on, at every entrance. */
async function onlyAnswersFrom({ site, load, service }: Scene, version: number): Promise<void> {
  const since = Date.now();
  const answers = await site.until(`${service} has answered at every entrance`, () => {
    const later = load.exchanges.filter((each) => each.began > since && each.version !== undefined);
    return new Set(later.map(({ entrance }) => entrance)).size === site.entrances.length ? later : undefined;
  });
  assert.deepEqual([...new Set(answers.map((each) => each.version))], [version], `the versions that ${service} answers from`);
}

interface Fault {
  readonly reason: RegExp;
  /** By its traffic. Its time counts from its first answer to its last; that of the others until the rollback is ordered. */
  readonly isJudged: boolean;
  readonly withinMs: number;
  readonly keys?: string;
}

const healthyWithinMs = 8_000;

/**
 * By the shop's FAULT. The rule of verdicts, simulated with 50 requests between two of them, finds 5 % of errors or a slow release
 * at the fourth as a median. A second crash takes a release back at once; restarts wait for 1 s and 2 s.
 */
const faultsOf = ({ bad }: Form): Readonly<Record<string, Fault>> => ({
  crash: { reason: /crashed twice/, isJudged: false, withinMs: 10_000 },
  unhealthy: {
    reason: /not healthy within/,
    isJudged: false,
    withinMs: healthyWithinMs + 1_000,
    keys: `healthy_within = "${healthyWithinMs}ms"`,
  },
  errors: { reason: /worse twice in a row.*failed/, isJudged: true, withinMs: 4 * bad.evaluateMs },
  // `assertSlowReason` checks the rest of the reason.
  slow: { reason: /worse twice in a row/, isJudged: true, withinMs: 4 * bad.evaluateMs },
  leak: { reason: /crashed twice|no instance is healthy|failed|took over|no answer/, isJudged: false, withinMs: 3_000 },
});

async function badRelease(scene: Scene, { reason, isJudged, withinMs, keys = "" }: Fault): Promise<string> {
  const { site, form, service, load, kills } = scene;
  const steps = `steps = [{ percent = ${isJudged ? form.bad.percent : 50}, observe = "1h" }]`;
  const deployment = `strategy = "canary"\nhealthy_for = "1s"\nevaluate_every = "${form.bad.evaluateMs}ms"\n${steps}\n${keys}`;
  const release: Release = { version: 2, deployment, instances: 1, fault: service };
  let isOver = false;
  const deaths = service === "leak" ? deathsOf(site, `${service}-r2.0`, () => isOver) : [];
  const shown = await site
    .deploy(service, release)
    .then((id) => site.reaches(id, "rolled-back"))
    .finally(() => (isOver = true));
  kills.push(...(await deaths));
  await onlyAnswersFrom(scene, 1);
  assert.match(shown.reason, reason);
  if (service === "slow") assertSlowReason(shown);

  const times = load.exchanges.filter(({ version }) => version === 2).map(({ began }) => began);
  if (service === "crash" || service === "unhealthy") assert.equal(times.length, 0, "answers of a release that was never ready");
  const takenBackAt = shown.timeline.find(({ what }) => what === "rolling-back")?.at ?? Infinity;
  const since = service === "leak" ? (kills[1]?.until ?? takenBackAt) : shown.requestedAt;
  const tookMs = isJudged ? Math.max(...times) - Math.min(...times) : Math.max(0, takenBackAt - since);
  const words = `taken back after ${tookMs} ms, of ${withinMs}: ${shown.reason}`;
  assert.ok(tookMs <= withinMs + form.slackMs, words);
  return words;
}

/** The service whose release must lose requests. It shows that the load notices. */
export const control = "undrained";
const undrained = 'drain_timeout = "0s"\nwebsocket_drain_timeout = "0s"';

async function withoutDrain({ site, service }: Scene): Promise<string> {
  const deployment = `healthy_for = "0s"\n${undrained}`;
  await site.reaches(await site.deploy(service, { version: 2, deployment, instances: 1 }), "completed");
  return "a release without a drain";
}
