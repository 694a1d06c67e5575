/** Metrics as an ExportMetricsServiceRequest in OTLP's JSON encoding: https://opentelemetry.io/docs/specs/otlp/#json-protobuf-encoding */
import { hasValues, type Labels, type Metric } from "./text-format.ts";

export interface OtlpSource {
  readonly resource: Labels;
  /** Unix milliseconds: since when the counters count, and when they were read. */
  readonly since: number;
  readonly now: number;
}

const cumulative = 2;
const units = { seconds: "s", bytes: "By" };

export function otlpRequest(metrics: readonly Metric[], source: OtlpSource): unknown {
  return {
    resourceMetrics: [
      {
        resource: { attributes: attributes(source.resource) },
        scopeMetrics: [{ scope: { name: "aether" }, metrics: metrics.filter(hasValues).map((each) => otlpMetric(each, source)) }],
      },
    ],
  };
}

/** A collector that passes a sum on to Prometheus adds `_total`, so the names there are those of a scrape. */
function otlpMetric({ name, type, help, samples, distribution }: Metric, { since, now }: OtlpSource): unknown {
  const [, unit = ""] = Object.entries(units).find(([suffix]) => new RegExp(`_${suffix}(?:_total)?$`).test(name)) ?? [];
  const about = { name: name.replace(/_total$/, ""), description: help, unit };
  const times = { ...(type !== "gauge" && { startTimeUnixNano: nanos(since) }), timeUnixNano: nanos(now) };
  if (distribution !== undefined) {
    const { bounds, counts, sum } = distribution;
    const count = String(counts.reduce((a, b) => a + b, 0));
    const point = { ...times, count, sum, bucketCounts: counts.map(String), explicitBounds: bounds };
    return { ...about, histogram: { aggregationTemporality: cumulative, dataPoints: [point] } };
  }
  const dataPoints = samples
    .filter(({ value }) => Number.isFinite(value))
    .map(({ labels = {}, value }) => ({ attributes: attributes(labels), ...times, asDouble: value }));
  return type === "gauge"
    ? { ...about, gauge: { dataPoints } }
    : { ...about, sum: { aggregationTemporality: cumulative, isMonotonic: true, dataPoints } };
}

const attributes = (labels: Labels) =>
  Object.entries(labels).map(([key, value]) => ({ key, value: { stringValue: String(value) } }));

/** 64-bit numbers are written as decimal text. */
const nanos = (ms: number): string => `${Math.round(ms)}000000`;
