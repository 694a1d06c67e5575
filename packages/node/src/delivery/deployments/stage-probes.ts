/** Has an entrance probe both releases when a verdict against the candidate may rest on one client. A stage's probes add up. */
import * as Schema from "effect/Schema";
import { stageLimits } from "@aether/core/internal/delivery/application/canary-verdict-rules";
import { isReproducedBy, needsProbe, type Limits } from "@aether/core/internal/delivery/deployment/canary-analysis";
import type { Deployment } from "@aether/core/internal/delivery/deployment/state";
import { liveEntrances } from "@aether/core/internal/delivery/ingress/state";
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import { addTraffic, noTraffic } from "@aether/core/internal/delivery/routing/counters";
import {
  releaseProbeMs,
  releaseProbeTopic,
  type BothSides,
  type ReleaseProbe,
} from "@aether/core/internal/delivery/routing/release-probe";
import { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import type { World } from "@aether/core/internal/kernel/world";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";
import { nameSides } from "./stage-meter.ts";

type Ask = (question: Question) => Promise<readonly Reply[]>;

/** The entrance takes up to three of these times, and another member may have to pass the question on. */
const withinMs = 5 * releaseProbeMs;
/** The first probes follow each evaluation. A deployment may wait for days, and must not load its releases all that time. */
const quickProbes = 20;
const laterPauseMs = 60_000;
const isAnswer = Schema.is(Schema.Struct({ stable: Traffic, candidate: Traffic }));

export class StageProbes {
  readonly #ask: Ask;
  readonly #onReproduced: () => void;
  #sums: BothSides = { stable: noTraffic, candidate: noTraffic };
  #count = 0;
  #lastAt = 0;
  #isRunning = false;

  constructor(ask: Ask, onReproduced: () => void) {
    this.#ask = ask;
    this.#onReproduced = onReproduced;
  }

  /**
   * Whether the probes so far have met the fault that `visitors` shows. False if the verdict does not depend on that.
   * The next probe runs in the background, because it may take seconds, and the verdicts of all deployments would wait for it.
   */
  reproduce(world: World, deployment: Deployment, visitors: BothSides, now: number): boolean {
    const limits = stageLimits(world, deployment, now);
    if (!needsProbe(visitors, limits)) return false;
    if (isReproducedBy(this.#sums, visitors, limits)) return true;
    const isDue = this.#count < quickProbes || now - this.#lastAt >= laterPauseMs;
    if (!isDue || this.#isRunning) return false;
    this.#lastAt = now;
    void this.#probe(world, deployment, visitors, limits);
    return false;
  }

  async #probe(world: World, deployment: Deployment, visitors: BothSides, limits: Limits): Promise<void> {
    const entrances = liveEntrances(world);
    // The entrances take turns, because one may be too old for the question, or may have seen no failed page.
    const entrance = entrances[this.#count++ % entrances.length];
    if (entrance === undefined) return;
    const body: ReleaseProbe = {
      service: serviceOf(deployment.id),
      ...nameSides(world, deployment),
      withFailedPages: limits.areVisitorsHidden === true,
    };
    this.#isRunning = true;
    const [reply] = await this.#ask({ names: [entrance], topic: releaseProbeTopic, body, withinMs }).catch(() => []);
    this.#isRunning = false;
    const probed = reply?.body;
    if (!isAnswer(probed)) return;
    this.#sums = {
      stable: addTraffic(this.#sums.stable, probed.stable),
      candidate: addTraffic(this.#sums.candidate, probed.candidate),
    };
    if (isReproducedBy(this.#sums, visitors, limits)) this.#onReproduced();
  }
}
