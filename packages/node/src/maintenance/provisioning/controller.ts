/** The controller of a cluster's cloud machines: connects to the cloud when this member leads, and again when the settings change. */
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import {
  RaiseInstanceCondition,
  ResolveInstanceCondition,
} from "@aether/core/internal/cluster/cloud-instance-condition/commands";
import { managesCloudInstances } from "@aether/core/internal/maintenance/provisioning/plan";
import { conditionsOf } from "@aether/core/internal/cluster/cloud-instance-condition/state";
import type { Command } from "@aether/core/internal/kernel/command";
import type { Wakeup } from "@aether/core/internal/kernel/controller";
import type { Gateway } from "../../cluster/gateway/gateway.ts";
import type { Log } from "../../base/process/log.ts";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import { ProvisioningExecutor, type Cloud, type ExecutorParts } from "./executor.ts";

export interface CloudRequest extends Pick<ExecutorParts, "world" | "submit" | "now"> {
  /** The configuration in the cluster's row. */
  readonly machines: unknown;
}

export interface CloudConnection extends Cloud {
  readonly close: () => Promise<void>;
}

export interface CloudPort {
  /** Resolves with the connection, or with why this member cannot make machines, in words that tell no secret. */
  connect(request: CloudRequest): Promise<CloudConnection | { readonly why: string }>;
  /** Calls back when the settings of connections have changed. Returns the unsubscriber. */
  onChange(changed: () => void): () => void;
}

export interface CloudInstanceControllerParts {
  readonly cluster: { readonly name: string };
  readonly node: string;
  readonly cloud: CloudPort;
  readonly gateway: Pick<Gateway, "barrier">;
  /** Gives the cluster time. */
  readonly clock: { readonly now: () => number };
  readonly log: Log;
  /** For how long this member has known a leader without a break. A gap as short as an election is no break. */
  readonly steadyMs?: () => number;
}

const caughtUpMs = 2_000;
/** The wait before the next attempt to connect, such as when credentials are missing. */
const reconnectMs = 60_000;

export const cloudInstanceController = (p: CloudInstanceControllerParts): NodeController => ({
  name: "instances",
  // Also the least time between two calls about one node.
  gapMs: 500,
  start: (context) => new CloudInstanceReconciler(p, context),
});

class CloudInstanceReconciler implements Reconciler {
  readonly #parts: CloudInstanceControllerParts;
  readonly #context: ControllerContext;
  readonly #unsubscribe: () => void;
  #connected: { readonly cloud: CloudConnection; readonly executor: ProvisioningExecutor } | null = null;
  /** Whether the settings have changed since the connection was made. */
  #outdated = false;
  #connectAt = 0;

  constructor(parts: CloudInstanceControllerParts, context: ControllerContext) {
    this.#parts = parts;
    this.#context = context;
    this.#unsubscribe = parts.cloud.onChange(() => {
      this.#outdated = true;
      context.wake();
    });
  }

  async reconcile(wakeup: Wakeup, now: number): Promise<readonly Command[]> {
    const { world, wakeIn } = this.#context;
    const manages = managesCloudInstances(world);
    if (this.#outdated || !manages) await this.#disconnect();
    if (!manages) return [];
    if (this.#connected === null && now >= this.#connectAt) await this.#connect();
    if (this.#connected === null) wakeIn(this.#connectAt - now);
    else await this.#connected.executor.pass(wakeup);
    return [];
  }

  stop(): Promise<void> {
    this.#unsubscribe();
    return this.#disconnect();
  }

  /** A failure raises a condition, which tells operators of it until a later connection resolves it. */
  async #connect(): Promise<void> {
    const { cluster, node, gateway, clock, log } = this.#parts;
    const { world, submit, isActive } = this.#context;
    const now = (): number => clock.now();
    const cloud = await this.#parts.cloud.connect({ world, submit, now, machines: theCluster(world)?.row.configuration });
    if ("why" in cloud) {
      this.#connectAt = now() + reconnectMs;
      log.warn("fleet-credentials", { why: cloud.why });
      const condition = { area: "credentials", tag: "Credentials", code: node, requestId: "", message: cloud.why } as const;
      await submit(RaiseInstanceCondition.of(cluster.name, condition));
      return;
    }
    // The leadership may have ended while the connection was being made.
    if (!isActive()) return cloud.close();
    const caughtUp = async (): Promise<boolean> => typeof (await gateway.barrier(caughtUpMs)) === "number";
    const steadyMs = this.#parts.steadyMs?.() ?? 0;
    this.#connected = {
      cloud,
      executor: new ProvisioningExecutor({ ...this.#context, cluster, cloud, caughtUp, log, now, steadyMs }),
    };
    for (const { area, tag } of conditionsOf(world).troubles)
      if (tag === "Credentials") await submit(ResolveInstanceCondition.of(cluster.name, { area }));
  }

  async #disconnect(): Promise<void> {
    const connected = this.#connected;
    this.#connected = null;
    this.#outdated = false;
    this.#connectAt = 0;
    // The executor's calls use the connection, so they must end first.
    await connected?.executor.stop();
    await connected?.cloud.close();
  }
}
