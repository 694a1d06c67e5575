/** What the bench of start-up saves. Times are milliseconds until the workload's first output, one for each round. */

export interface StartTimes {
  readonly aether: readonly number[];
  readonly byHand: readonly number[];
}

export interface AgentFigures {
  readonly workloads: number;
  /** From the submission to the cluster. */
  readonly startMs: readonly number[];
  readonly idleMiB: number;
  /** One a second while all run. */
  readonly residentMiB: readonly number[];
}

/** Text says why something was not measured. */
export interface StartupData {
  readonly kinds: Readonly<Record<"process" | "container" | "vm", StartTimes | string>>;
  readonly agent: AgentFigures;
}
