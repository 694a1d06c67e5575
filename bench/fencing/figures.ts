/** What the bench of fencing saves. Times are milliseconds after a node's death. */

export interface Death {
  readonly level: "provider" | "lease";
  readonly suspectedMs: number;
  /** The first reading of the switch; null for a lease. */
  readonly offMs: number | null;
  readonly provenMs: number;
  /** Of the last workload. */
  readonly placedMs: number;
  /** The first output of each workload on its new node. */
  readonly servingMs: readonly number[];
  /** The log says of all that they run. */
  readonly reportedMs: number;
}

export interface FencingData {
  readonly deaths: readonly Death[];
}
