/** The metrics of services and instances (docs/guides/monitoring/service-metrics.md). */
import { latencyBoundsMs } from "@aether/core/internal/delivery/routing/latency";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import type { InstanceFigures, ServiceFigures } from "./service-usage.ts";
import type { LabelledDistribution, Labels, Metric } from "@aether/core/internal/monitoring/metrics/text-format";

export interface Selection {
  readonly hasInstances: boolean;
  readonly tenant?: string | undefined;
  readonly application?: string | undefined;
}

/** At most 24 series for a service and 5 for an instance: about 7 MB in all. */
export const seriesLimits = { services: 2_000, instances: 5_000 };

/** Every second bound of the entrances', which halves the series. */
const boundsMs: readonly number[] = [5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 30_000];

type Entry<T> = { readonly labels: Labels; readonly figures: T };

export function serviceMetrics(
  all: readonly ServiceFigures[],
  trafficOf: (service: ServiceFigures) => Traffic | undefined,
  { hasInstances, tenant, application }: Selection,
): readonly Metric[] {
  const selected = all.filter(
    ({ labels }) =>
      (tenant === undefined || labels.tenant === tenant) && (application === undefined || labels.application === application),
  );
  const services = selected.slice(0, seriesLimits.services).map((figures) => ({ labels: figures.labels, figures }));
  const instances = hasInstances ? selected.flatMap(listInstances) : [];
  const routed = services.flatMap(({ labels, figures }) => {
    const traffic = trafficOf(figures);
    return traffic === undefined ? [] : { labels, figures: traffic };
  });
  const omitted = [
    { labels: { kind: "service" }, value: selected.length - services.length },
    { labels: { kind: "instance" }, value: Math.max(0, instances.length - seriesLimits.instances) },
  ];
  return [
    ...usageMetrics(services),
    ...trafficMetrics(routed),
    ...instanceMetrics(instances.slice(0, seriesLimits.instances)),
    {
      name: "aether_metrics_omitted",
      type: "gauge",
      help: "Services and instances beyond the limit of one answer.",
      samples: omitted,
    },
  ];
}

/** A name that ends with `_total` is a counter's. An entry whose value is null has no sample. */
const metricsOf =
  <T>(prefix: string, entries: readonly Entry<T>[]) =>
  (name: string, help: string, valueOf: (figures: T) => number | null): Metric => ({
    name: `${prefix}_${name}`,
    type: name.endsWith("_total") ? "counter" : "gauge",
    help,
    samples: entries.flatMap(({ labels, figures }) => {
      const value = valueOf(figures);
      return value === null ? [] : { labels, value };
    }),
  });

/** Null if there are instances and none has a value: nothing is known then, which is not zero. */
const sumOf =
  (valueOf: (instance: InstanceFigures) => number | null) =>
  ({ instances }: ServiceFigures): number | null => {
    const values = instances.flatMap((instance) => valueOf(instance) ?? []);
    return values.length === 0 && instances.length > 0 ? null : values.reduce((sum, value) => sum + value, 0);
  };

function usageMetrics(services: readonly Entry<ServiceFigures>[]): readonly Metric[] {
  const metric = metricsOf("aether_service", services);
  const ready = sumOf(({ isReady }) => Number(isReady));
  const unmeasured = sumOf(({ isUnmeasured }) => Number(isUnmeasured));
  const reservedCores = sumOf(({ reserved }) => reserved.cpuMillis / 1_000);
  const reservedMemory = sumOf(({ reserved }) => reserved.memoryBytes);
  const memory = sumOf(({ memoryBytes }) => memoryBytes);
  const disk = sumOf(({ diskBytes }) => diskBytes);
  return [
    metric("wanted", "1 while it should have instances; 0 for a job, a daemon, or when stopped.", ({ isWanted }) =>
      Number(isWanted),
    ),
    metric("instances", "Its placed instances.", ({ instances }) => instances.length),
    metric("instances_ready", "Its instances that run and pass their checks.", ready),
    metric("instances_unmeasured", "Its running instances whose usage is missing from the sums.", unmeasured),
    metric("cpu_seconds_total", "CPU time that its instances have used.", ({ cpuMs }) => cpuMs / 1_000),
    metric("cpu_reserved_cores", "CPU that its instances have reserved.", reservedCores),
    metric("memory_bytes", "Memory that its instances use, without caches of files.", memory),
    metric("memory_reserved_bytes", "Memory that its instances have reserved.", reservedMemory),
    metric("disk_bytes", "What its instances' folders and local volumes hold.", disk),
    metric("restarts_total", "Restarts of its instances by the restart policy.", ({ restarts }) => restarts),
  ];
}

function trafficMetrics(routed: readonly Entry<Traffic>[]): readonly Metric[] {
  const metric = metricsOf("aether_service", routed);
  return [
    metric("requests_total", "Requests and TCP connections at the entrances.", ({ requests }) => requests),
    metric("errors_total", "Those with a status from 500 on, or that no instance took.", ({ errors }) => errors),
    {
      name: "aether_service_request_duration_seconds",
      type: "histogram",
      help: "From a request at an entrance to the beginning of its answer.",
      samples: [],
      distributions: routed.map(({ labels, figures }) => ({ labels, ...distributionOf(figures) })),
    },
  ];
}

function distributionOf({ latency }: Traffic): LabelledDistribution {
  const counts = [...boundsMs, Infinity].map(() => 0);
  for (const [at, count] of latency.entries()) {
    const bucket = boundsMs.filter((bound) => bound < (latencyBoundsMs[at] ?? Infinity)).length;
    counts[bucket] = (counts[bucket] ?? 0) + count;
  }
  return { bounds: boundsMs.map((ms) => ms / 1_000), counts };
}

/** Prometheus gives `instance` to the member that it scrapes. An instance's successor on the same node would repeat its series. */
function listInstances({ labels, instances }: ServiceFigures): readonly Entry<InstanceFigures>[] {
  const readyLast = instances.toSorted((a, b) => Number(a.isReady) - Number(b.isReady));
  const distinct = new Map(readyLast.map((figures) => [`${figures.name} ${figures.node}`, figures]));
  return Array.from(distinct.values(), (figures) => ({ labels: { ...labels, name: figures.name, node: figures.node }, figures }));
}

function instanceMetrics(instances: readonly Entry<InstanceFigures>[]): readonly Metric[] {
  const metric = metricsOf("aether_instance", instances);
  return [
    metric("ready", "1 while it runs and passes its checks.", ({ isReady }) => Number(isReady)),
    metric("cpu_seconds_total", "CPU time that it has used since its start.", ({ cpuMs }) =>
      cpuMs === null ? null : cpuMs / 1_000,
    ),
    metric("memory_bytes", "Memory that it uses, without caches of files.", ({ memoryBytes }) => memoryBytes),
    metric("disk_bytes", "What its folder and local volumes hold.", ({ diskBytes }) => diskBytes),
    metric("restarts_total", "Its restarts by the restart policy.", ({ restarts }) => restarts),
  ];
}
