/** The few numbers of a node's telemetry that members share, evaluate and keep. */
import type { Reading, Telemetry } from "../../cluster/agent/telemetry.ts";

/** Between two rounds of samples. */
export const roundMs = 10_000;

/** Those that the history keeps, in the order of its records. Percentages go from 0 to 100. */
export const keptMeasures = {
  cpu: { unit: "percent", title: "CPU" },
  memory: { unit: "percent", title: "memory" },
  disk: { unit: "percent", title: "fullest disk" },
  load: { unit: "tasks", title: "load" },
  temperature: { unit: "celsius", title: "hottest sensor" },
  cpuPressure: { unit: "percent", title: "CPU pressure" },
  memoryPressure: { unit: "percent", title: "memory pressure" },
  ioPressure: { unit: "percent", title: "I/O pressure" },
} as const;
export type KeptMeasure = keyof typeof keptMeasures;
export const keptMeasureNames = Object.keys(keptMeasures) as readonly KeptMeasure[];

/** `loadPerCpu`: the load divided by the CPUs. `wear`: of the most worn disk, in percent. `failingDisks` counts. */
export const measureNames = [...keptMeasureNames, "loadPerCpu", "steal", "swap", "wear", "failingDisks"] as const;
export type Measure = (typeof measureNames)[number];

/** Of a service at the entrances. `errors`: the requests that fail, in percent. `latency`: its 95th percentile, in milliseconds. */
export const trafficMeasureNames = ["errors", "latency"] as const;
export type TrafficMeasure = (typeof trafficMeasureNames)[number];
export const isTrafficMeasure = (name: unknown): name is TrafficMeasure => trafficMeasureNames.some((each) => each === name);

/** What an alert rule can watch. */
export const ruleMeasureNames = [...measureNames, ...trafficMeasureNames] as const;
export type RuleMeasure = (typeof ruleMeasureNames)[number];

/** Null: unknown. */
export type Measures = Readonly<Record<Measure, number | null>>;

export interface NodeSample {
  readonly name: string;
  /** Since its member received it. */
  readonly ageMs: number;
  readonly measures: Measures;
}

/** The newest sample of each agent of the whole cluster that has a session, whichever member serves it. */
export interface SampleRound {
  /** Cluster time, Unix milliseconds. */
  readonly at: number;
  readonly samples: ReadonlyMap<string, NodeSample>;
  /** False when a member did not answer: a missing sample then says nothing about its agent. */
  readonly complete: boolean;
}

/** Every member has one. Rounds come every {@link roundMs} while the cluster has agents. */
export interface SampleFeed {
  /** Null before the first. */
  readonly latest: SampleRound | null;
  /** Returns the unsubscriber. */
  onRound(listener: (round: SampleRound) => void): () => void;
}

export function extractMeasures({ cpu, load, memory, pressure, disks, temperatures, wear }: Telemetry): Measures {
  const stalled = ({ some }: Telemetry["pressure"]["cpu"]) => (some === "unknown" ? null : some.avg10);
  return {
    cpu: known(cpu.usedPercent),
    memory: usedPercent(memory.totalBytes, memory.availableBytes),
    // As df counts: what is reserved for root is neither used nor available.
    disk: highest(disks, ({ usedBytes, availableBytes }) =>
      usedBytes === "unknown" || availableBytes === "unknown" ? null : usedPercent(usedBytes + availableBytes, availableBytes),
    ),
    load: known(load.one),
    temperature: highest(temperatures, ({ celsius }) => known(celsius)),
    cpuPressure: stalled(pressure.cpu),
    memoryPressure: stalled(pressure.memory),
    ioPressure: stalled(pressure.io),
    loadPerCpu: load.one === "unknown" || cpu.count === "unknown" || cpu.count < 1 ? null : load.one / cpu.count,
    steal: known(cpu.stealPercent),
    swap: usedPercent(memory.swapTotalBytes, memory.swapFreeBytes),
    wear: highest(wear, (one) => known(one.usedPercent)),
    failingDisks: wear === "unknown" ? null : wear.filter(({ failing }) => failing === true).length,
  };
}

const known = (value: Reading<number>): number | null => (value === "unknown" ? null : value);

const usedPercent = (total: Reading<number>, free: Reading<number>): number | null =>
  total === "unknown" || free === "unknown" || total <= 0 ? null : Math.min(100, Math.max(0, 100 * (1 - free / total)));

function highest<T>(list: Reading<readonly T[]>, of: (one: T) => number | null): number | null {
  const values = list === "unknown" ? [] : list.flatMap((one) => of(one) ?? []);
  return values.length === 0 ? null : values.reduce((a, b) => Math.max(a, b));
}
