/** What operators can want of a workload, and the events that lead from one to another. */
export type Wanted = "running" | "stopped" | "removed" | "purged";

export const workloadTransitions = {
  WorkloadStarted: { from: ["running", "stopped"], to: "running" },
  WorkloadRestarted: { from: ["running"], to: "running" },
  WorkloadStopped: { from: ["running"], to: "stopped" },
  WorkloadRemoved: { from: ["running", "stopped"], to: "removed" },
  WorkloadRecovered: { from: ["removed"], to: "stopped" },
  WorkloadPurgeOrdered: { from: ["running", "stopped", "removed"], to: "purged" },
} as const satisfies Record<string, { from: readonly Wanted[]; to: Wanted }>;
export type Step = keyof typeof workloadTransitions;

export const allows = (wanted: Wanted, step: Step): boolean =>
  (workloadTransitions[step].from as readonly Wanted[]).includes(wanted);

export const isRemoved = (wanted: Wanted): boolean => wanted === "removed" || wanted === "purged";
