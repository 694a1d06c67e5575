/** All metrics of a running member, and their export by OTLP while the log names a collector. */
import type { NodeFile } from "@aether/core/internal/config/node-file";
import type { Collector } from "@aether/core/internal/monitoring/metrics-export/events";
import { collectorOf } from "@aether/core/internal/monitoring/metrics-export/state";
import type { Log } from "../../base/process/log.ts";
import { version } from "../../base/process/version.ts";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { MemberSecrets } from "../../workloads/secrets/service.ts";
import type { TrafficHistory } from "../telemetry/traffic-history.ts";
import { BiddingMetrics } from "./bidding.ts";
import { counter, gauge } from "./kinds.ts";
import { otlpRequest } from "./otlp-json.ts";
import { postOtlp } from "./otlp-post.ts";
import type { Selection } from "./service-metrics.ts";
import type { ServiceUsage, UsageSources } from "./service-usage.ts";
import type { Metric } from "@aether/core/internal/monitoring/metrics/text-format";

export interface MetricsParts extends Pick<NodeFile, "cluster" | "node">, UsageSources {
  readonly secrets: Pick<MemberSecrets, "lookUp">;
  readonly log: Log;
  readonly read: () => readonly Metric[];
  readonly trafficTotalOf: TrafficHistory["totalOf"];
}

const exportMs = 10_000;

export class MetricsService {
  readonly bidding = new BiddingMetrics();
  sweepsWithWork = 0;
  readonly #parts: MetricsParts;
  /** Why the last export failed; null when it did not; undefined while no collector is set or nothing was exported yet. */
  #fault: string | null | undefined;
  #usage: Promise<ServiceUsage> | undefined;

  constructor(parts: MetricsParts) {
    this.#parts = parts;
  }

  all(): readonly Metric[] {
    const failing = this.#fault === undefined ? null : Number(this.#fault !== null);
    return [
      ...this.#parts.read(),
      ...this.bidding.metrics(),
      counter(
        "aether_sweeps_with_work_total",
        "Periodic sweeps of a controller that found overlooked work.",
        this.sweepsWithWork,
      ),
      gauge("aether_otlp_failing", "1 while this member's metrics do not reach the collector.", failing),
    ];
  }

  /** Their code is loaded at the first use. */
  async ofServices(selection: Selection): Promise<readonly Metric[]> {
    const { store, ask, trafficTotalOf } = this.#parts;
    this.#usage ??= import("./service-usage.ts").then(({ ServiceUsage }) => new ServiceUsage({ store, ask }));
    const services = await (await this.#usage).read();
    const { serviceMetrics } = await import("./service-metrics.ts");
    return serviceMetrics(services, ({ id, labels }) => trafficTotalOf(id, labels.tenant ?? null), selection);
  }

  /** Values are cumulative, so a failed export is not repeated: the next one has it all. */
  readonly controller: NodeController = {
    name: "otlp",
    runsOn: "member",
    start: ({ world, wakeIn }) => {
      const stopped = new AbortController();
      return {
        reconcile: async () => {
          const collector = collectorOf(world);
          if (collector === null) this.#fault = undefined;
          else {
            await this.export(collector, stopped.signal);
            wakeIn(collector.everyMs);
          }
          return [];
        },
        stop: () => stopped.abort(),
      };
    },
  };

  /** Resolves with the fault, or null. */
  async export(collector: Collector, stopped?: AbortSignal): Promise<string | null> {
    const timeout = AbortSignal.timeout(exportMs);
    const fault = await this.#send(collector, AbortSignal.any([timeout, stopped ?? timeout])).then(
      () => null,
      (error: Error) => (timeout.aborted ? `it gave no answer within ${exportMs / 1_000} s` : error.message),
    );
    if (fault !== null && fault !== this.#fault && stopped?.aborted !== true)
      this.#parts.log.warn("otlp-failed", { url: collector.url, why: fault });
    return (this.#fault = fault);
  }

  async #send(collector: Collector, signal: AbortSignal): Promise<void> {
    const { cluster, node, secrets } = this.#parts;
    const headers: Record<string, string> = {};
    for (const { name, value } of collector.headers) headers[name] = (await secrets.lookUp(value, "alert")).trim();
    const resource = {
      "service.name": "aether",
      "service.namespace": cluster.name,
      "service.instance.id": node.name,
      "service.version": version,
    };
    const metrics = [...this.all(), ...(await this.ofServices({ hasInstances: false }))];
    await postOtlp(
      collector,
      headers,
      otlpRequest(metrics, { resource, since: performance.timeOrigin, now: Date.now() }),
      signal,
    );
  }
}
