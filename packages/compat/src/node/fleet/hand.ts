/** A `ProvisioningExecutor` for each leadership, behind the one object of 0.2.0. */
import type { InstanceSpec } from "@aether/cloud/internal/contract/provider";
import type { Call, ProvisioningSettings } from "../../core/fleet/plan.ts";
import { ProvisioningExecutor, type Cloud, type ExecutorParts } from "@aether/node/internal/maintenance/provisioning/executor";
import type { ControllerContext, Reconciler } from "@aether/node/internal/cluster/runner/controller";
import { PolledControllers, type PolledStore } from "../polling.ts";
import { fromOlder, taskOf, type Chore, type Outcome } from "./outcome.ts";

export { atOnce } from "@aether/node/internal/maintenance/provisioning/executor";
export type { Chore } from "./outcome.ts";

interface LeaderParts extends Pick<ExecutorParts, "cluster" | "submit" | "caughtUp" | "log" | "now"> {
  readonly store: PolledStore;
}

export interface HandParts extends LeaderParts {
  readonly settings: ProvisioningSettings;
  readonly specOf: (who: Parameters<Cloud["specDigest"]>[0]) => InstanceSpec;
  readonly digestOf: (spec: InstanceSpec) => string;
  readonly call: (call: Call, signal: AbortSignal) => Promise<Outcome>;
  readonly chores: readonly Chore[];
}

const cloudOf = (p: HandParts): Cloud => ({
  settings: p.settings,
  specDigest: (who) => p.digestOf(p.specOf(who)),
  agentTokenHash: () => {
    throw new Error("these parts cannot make the machines of agents: use makeCloudHand or instanceController");
  },
  call: (call, signal) => p.call(call, signal).then(fromOlder),
  tasks: p.chores.map(taskOf),
});

export class FleetHand {
  readonly #polled: PolledControllers;
  #executor: ProvisioningExecutor | null = null;

  constructor(p: HandParts | (LeaderParts & { readonly cloud: Cloud })) {
    const cloud = "cloud" in p ? p.cloud : cloudOf(p);
    const start = (context: ControllerContext): Reconciler => {
      const executor = new ProvisioningExecutor({ ...p, ...context, cloud });
      let isCaughtUp = false;
      this.#executor = executor;
      return {
        reconcile: async (wakeup) => {
          isCaughtUp ||= await p.caughtUp();
          if (isCaughtUp && context.isActive()) await executor.pass(wakeup);
          return [];
        },
        stop: () => executor.stop(),
      };
    };
    this.#polled = new PolledControllers([{ name: "instances", watches: [], start }], p.store, p.submit, p.now, p.log);
  }

  get calling(): readonly string[] {
    return this.#executor?.calling ?? [];
  }

  look(): Promise<void> {
    return this.#polled.look();
  }

  async idle(): Promise<void> {
    await this.#polled.ended;
    await this.#executor?.idle();
  }

  stop(): Promise<void> {
    return this.#polled.stop();
  }
}
