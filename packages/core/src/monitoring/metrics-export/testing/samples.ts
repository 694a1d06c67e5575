import { MetricsExportRemoved, MetricsExportSet } from "../events.ts";

const headers = [{ name: "authorization", value: "${secrets:alerts/otlp}" }];

export const samples = [
  MetricsExportSet.of("otlp", { collector: { url: "https://otel.example:4318/v1/metrics", everyMs: 60_000, headers } }),
  MetricsExportRemoved.of("otlp", {}),
];
