/** The figures of the part `operator` as markdown. Pure. */
import { fixed, markdown, whole } from "../markdown.ts";
import { quantile } from "../statistics.ts";

export interface OperatorData {
  readonly objects: number;
  readonly burstMs: number;
  readonly peakMiB: number;
  readonly applyMs: readonly number[];
  readonly statusMs: readonly number[];
  readonly idleSeconds: number;
  readonly idleWrites: number;
}

export const operatorBlock = (data: OperatorData): string =>
  markdown([
    ["what", "measured"],
    [`from an object to its workload, p95 of ${data.applyMs.length}`, `${whole(quantile(data.applyMs, 0.95))} ms`],
    ["from a change in Aether to the status, p95", `${whole(quantile(data.statusMs, 0.95))} ms`],
    [
      `${whole(data.objects)} new objects, until each has its workload and status`,

      `${fixed(data.burstMs / 1_000, 1)} s`,
    ],
    ["the operator's peak resident memory", `${whole(data.peakMiB)} MiB`],
    [`writes to Kubernetes and Aether in ${data.idleSeconds} idle seconds, but for the Lease`, data.idleWrites],
  ]);
