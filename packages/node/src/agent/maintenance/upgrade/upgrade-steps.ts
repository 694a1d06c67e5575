/** The agent's side of an operation of the kind `agent-upgrade` (docs/internals/cluster.md). */
import { setTimeout as sleep } from "node:timers/promises";
import { beatMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { isSameRelease } from "@aether/core/internal/cluster/upgrade/versions";
import { trustInView } from "@aether/core/internal/identity/signature/trust";
import type { AgentUpgradeOrder } from "@aether/core/internal/maintenance/agent-upgrade/order";
import type { AgentClock, Contact } from "../../ports.ts";
import type { ArtifactCache } from "../../workloads/artifacts/cache.ts";
import type { Step, StepContext, StepHandler, StepResult } from "../operation/handler.ts";
import type { AgentReleases } from "./ports.ts";
import { isFresh } from "./trial-evaluator.ts";

export interface UpgradePorts {
  readonly releases: AgentReleases;
  readonly clock: Pick<AgentClock, "now">;
  readonly contact: () => Contact;
  readonly beatNow: () => void;
  readonly artifacts: Pick<ArtifactCache, "fetch">;
  /** Starts a process that answers the workloads' DNS queries until the trial is over and an agent runs again. */
  readonly startStandIn: (forMs: number) => Promise<void>;
  readonly stopAgent: () => void;
}

/** For the two restarts around a trial. */
const restartsMs = 60_000;

export class UpgradeSteps implements StepHandler<AgentUpgradeOrder> {
  readonly #ports: UpgradePorts;

  constructor(ports: UpgradePorts) {
    this.#ports = ports;
  }

  async run({ operation, step, attempt, order }: Step<AgentUpgradeOrder>, context: StepContext): Promise<StepResult> {
    const { releases } = this.#ports;
    // The process after the verdict answers, whichever release that is.
    if (releases.isOnTrial) return { outcome: "working", why: "on trial" };
    if (isSameRelease(releases.running.id, order.release)) return { outcome: "done" };
    if (step === "stage") return this.#stage(order, context);
    if (step === "trial") return this.#beginTrial(order, `${operation}/${attempt}`, context);
    return { outcome: "failed", why: `${releases.running.id} does not know the step ${step}` };
  }

  async #stage(order: AgentUpgradeOrder, { signal, report, orders }: StepContext): Promise<StepResult> {
    const { releases, artifacts } = this.#ports;
    const { release, bundles } = order;
    if (await releases.holds(release)) return { outcome: "done" };
    const { platform } = releases.running;
    const digest = bundles.find((bundle) => bundle.platform === platform)?.digest;
    if (digest === undefined)
      return { outcome: "failed", why: `there is no bundle for ${platform}; add one: aether cluster upgrade --to FILE` };
    report({ why: "fetching the bundle, to unpack and test it" });
    const archive = await artifacts.fetch(digest, signal, { isPatient: true });
    report({ why: "unpacking and testing the bundle" });
    await releases.stage(order, archive, trustInView(orders().view.things));
    return { outcome: "done" };
  }

  async #beginTrial(order: AgentUpgradeOrder, key: string, { signal, orders }: StepContext): Promise<StepResult> {
    const { releases, clock, contact, beatNow, startStandIn, stopAgent } = this.#ports;
    const failure = await releases.failureOf(key);
    if (failure !== null) return { outcome: "failed", why: `${failure}; ${releases.running.id} runs again` };
    await releases.admit(order, trustInView(orders().view.things));
    await startStandIn(order.withinMs + restartsMs);
    // What is left of the lease is all the time that the new release and the way back have, so the agent renews it first.
    const earlierHeardAt = contact().heardAt;
    while (contact().heardAt === earlierHeardAt || !isFresh(contact(), clock.now())) {
      beatNow();
      await sleep(beatMs / 100, undefined, { signal });
    }
    await releases.prepareTrial(order, key, contact());
    stopAgent();
    return { outcome: "working", why: "restarting" };
  }
}
