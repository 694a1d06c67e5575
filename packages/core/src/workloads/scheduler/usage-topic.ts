/** The question for what instances use. Its body lists workloads, or is null for all; its answer is by placement. No Schema: agents load this. */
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
