/** Has an entrance probe both releases when a verdict against the candidate may rest on one client. A stage's probes add up. */
import * as Schema from "effect/Schema";
import { stageLimits } from "@aether/core/internal/delivery/application/canary-verdict-rules";
import { isReproducedBy, needsProbe } from "@aether/core/internal/delivery/deployment/canary-analysis";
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
  #sums: BothSides = { stable: noTraffic, candidate: noTraffic };
  #count = 0;
  #lastAt = 0;

  constructor(ask: Ask) {
    this.#ask = ask;
  }

  /** Whether the entrances' own requests meet the fault that `visitors` shows. False if the verdict does not depend on that. */
  async reproduce(world: World, deployment: Deployment, visitors: BothSides, now: number): Promise<boolean> {
    const limits = stageLimits(world, deployment, now);
    const isDue = this.#count < quickProbes || now - this.#lastAt >= laterPauseMs;
    if (!isDue || !needsProbe(visitors, limits)) return false;
    const entrances = liveEntrances(world);
    // The entrances take turns, because one may be too old for the question, or may have seen no failed page.
    const entrance = entrances[this.#count++ % entrances.length];
    this.#lastAt = now;
    if (entrance === undefined) return false;
    const body: ReleaseProbe = {
      service: serviceOf(deployment.id),
      ...nameSides(world, deployment),
      withFailedPages: limits.areVisitorsHidden === true,
    };
    const [reply] = await this.#ask({ names: [entrance], topic: releaseProbeTopic, body, withinMs }).catch(() => []);
    const probed = reply?.body;
    if (!isAnswer(probed)) return false;
    this.#sums = {
      stable: addTraffic(this.#sums.stable, probed.stable),
      candidate: addTraffic(this.#sums.candidate, probed.candidate),
    };
    return isReproducedBy(this.#sums, visitors, limits);
  }
}
