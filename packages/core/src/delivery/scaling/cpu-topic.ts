/** The question for the CPU time of instances. Its body is a list of workloads. No Schema: agents load this. */
export const cpuTopic = "cpu";

export interface CpuAnswer {
  /** By the agent's own steady clock. */
  readonly atMs: number;
  /** By placement, since its process started. */
  readonly cpuMs: Readonly<Record<string, number>>;
}
