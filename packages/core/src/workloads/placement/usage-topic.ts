/**
 * The question with which a member asks an agent for its instances' usage. The body lists workloads, or is null for all; the answer is by
 * placement. This file has no Schema, because agents load it.
 */
export const usageTopic = "usage";

/** Null: not measured yet, or not measurable on that node. */
export interface InstanceUsage {
  /** 1,000 is one core, over the last 5 to 10 s. */
  readonly cpuMillis: number | null;
  /** Without caches of files. */
  readonly memoryBytes: number | null;
  /** Its own folder, and its volumes on the node. */
  readonly diskBytes: number | null;
}

/** The answer has, by placement, a column of `cpuMillis` and one of `memoryBytes`, for the steps of `recentTimes`. */
export const usageSeriesTopic = "usage-series";

/** The longest series of so many placements fit into one frame. */
export const seriesPerQuestion = 10;

export interface UsageSeriesQuestion {
  readonly placements: readonly string[];
  readonly lastMs: number;
}

/** For metrics. It has no body, and the answer is by placement. */
export const usageTotalsTopic = "usage-totals";

export interface UsageTotals extends Omit<InstanceUsage, "cpuMillis"> {
  /** Since the task's start. */
  readonly cpuMs: number | null;
}
