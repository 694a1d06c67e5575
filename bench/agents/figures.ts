/** What the bench of agents saves. CPU is in percent of one core unless its name has a unit. Lists of members begin with the leader. */

export interface IdleStep {
  readonly agents: number;
  readonly cpu: readonly number[];
  /** Of all members right afterwards, with the heartbeats held. Only for the two largest fleets. */
  readonly quietCpu?: number | undefined;
  readonly residentMiB: readonly number[];
  readonly sessions: readonly number[];
  /** Appended to the log meanwhile. */
  readonly entries: number;
}

/** What sessions add to one server process. */
export interface SessionCosts {
  readonly handshakesPerSecond: number;
  readonly handshakeCpuMs: number;
  readonly sessionKiB: number;
  /** Under heartbeats, telemetry and confirmations. */
  readonly cpu: number;
}

export interface Latency {
  readonly p50: number;
  readonly p99: number;
}

export interface ViewTimes {
  readonly changes: number;
  readonly perSecond: number;
  readonly fromSubmission: Latency;
  /** Zero for a view that came before the acknowledgement. */
  readonly fromAcknowledgement: Latency;
}

export interface CommitRound {
  readonly perSecond: number;
  readonly p99: number;
  /** Of all members, for 1,000 commits. */
  readonly cpuMs: number;
}

/** For each killed agent, from the kill. A quick run and the storm do not wait for `lost`. */
export interface Detection {
  readonly suspectedMs: readonly number[];
  readonly lostMs: readonly number[];
}

/** Times count from the leader's death. */
export interface Storm extends Detection {
  readonly agents: number;
  /** By what ended the connection before. */
  readonly dials: Readonly<Record<string, number>>;
  /** Of the process that holds all agents. Seconds of it make agents time out through no fault of a member. */
  readonly loadStallMs: number;
  /** Until all are confirmed: of that process, then of each member that lives. */
  readonly cpu?: readonly number[];
  /** Terms that began. One is needed. */
  readonly elections: number;
  readonly firstCommitMs: number;
  readonly slowestCommitMs: number;
  /** Null: not within a minute. */
  readonly confirmedMs: number | null;
  readonly wronglySuspected: number;
  readonly leasesLapsed: number;
}

/** A follower dies, and only its agents reconnect. */
export interface Move {
  /** Earlier runs killed a follower. */
  readonly ofLeader?: true;
  readonly agents: number;
  readonly confirmedMs: number;
  readonly leasesLapsed: number;
}

export interface InProcessStep {
  readonly agents: number;
  readonly cpu: number;
  readonly sessionKiB: number;
  readonly greetingMicros: number;
  readonly changeMicros: number;
}

export interface AgentsData {
  readonly telemetryBytes: number;
  readonly joins: { readonly count: number; readonly perSecond: number; readonly cpuMs: number };
  /** Ascending; the first has no agents. */
  readonly idle: readonly IdleStep[];
  /** At each of `floor` and `member`. */
  readonly sessions: number;
  /** `sparseCpu`: each session sends a small message every ten seconds, and gets no answer. */
  readonly floor: SessionCosts & { readonly sparseCpu: number };
  readonly member: SessionCosts;
  readonly views: Readonly<Record<"alone" | "loaded", ViewTimes>>;
  readonly commits: { readonly inFlight: number } & Readonly<Record<"with" | "without", readonly CommitRound[]>>;
  readonly detection: Detection;
  readonly move?: Move;
  readonly storm: Storm;
  readonly inProcess: readonly InProcessStep[];
}
