import type { Table, World } from "../../kernel/world.ts";
import type { Collector, MetricsExportEvent } from "./events.ts";

export const metricsExports: Table<Collector> = { name: "metrics-export" };

/** The id of the only row. */
export const otlp = "otlp";

export const collectorOf = (world: World): Collector | null => world.get(metricsExports, otlp)?.row ?? null;

export const evolveMetricsExport = (_row: Collector | undefined, event: MetricsExportEvent): Collector | undefined =>
  event.type === "MetricsExportSet" ? event.collector : undefined;
