/** Handles the check of the OTLP collector: this member exports its metrics once, and answers with the fault, if any. */
import { reject } from "@aether/core/internal/kernel/command";
import { otlpRoutes } from "@aether/core/internal/monitoring/metrics-export/routes";
import { collectorOf } from "@aether/core/internal/monitoring/metrics-export/state";
import { readPoint, type OperationDeps } from "../../cluster/gateway/operations.ts";
import type { MetricsService } from "./service.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";

export const otlpHandlers: readonly Handler<OperationDeps & { readonly metrics: MetricsService }>[] = [
  handle(otlpRoutes.routes.check, async (d) => {
    const at = await readPoint(d, "linearizable");
    if (typeof at !== "number") return at;
    const collector = collectorOf(d.store.world);
    if (collector === null) return reject("not_found", "no collector is set", "see: aether cluster otlp set --help");
    return { checkedBy: d.node, fault: await d.metrics.export(collector) };
  }),
];
