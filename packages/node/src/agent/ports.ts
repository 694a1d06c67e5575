/** What an agent keeps, and what it needs of its machine. The process and the simulator differ only in these. */
import type { Frame, Horizon, Link } from "@aether/core/internal/cluster/agent-protocol/frames";
import type { AgentWarning, Report } from "@aether/core/internal/cluster/agent/events";
import type { Epoch } from "@aether/core/internal/kernel/view";

/** Who the agent is. The private key is kept apart: only `dial` has it. */
export interface AgentIdentity {
  readonly name: string;
  readonly clusterId: string;
  /** The id of the cluster that it first joined, which a recovery may have replaced; and the generation in which it came to `clusterId`. */
  readonly origin: string;
  readonly generation: number;
  /** PEM. `ca` has several certificates while the CA is being replaced. */
  readonly ca: string;
  readonly certificate: string;
  /** Members that a person named, "host:port". They are dialled besides those of the view. */
  readonly addresses: readonly string[];
  /** It changes nothing on its host. This is fixed at the join, and no member can undo it. */
  readonly observeOnly?: boolean | undefined;
  /** Why it is no agent any more. */
  readonly ended?: Ending;
}

export type Ending = "left" | "revoked";

export interface View {
  /** The cluster's generation and the log's index at which the view was made. */
  readonly epoch: Epoch;
  /** By "noun/id". */
  readonly things: Readonly<Record<string, unknown>>;
  /** Things that need a newer agent. `things` has their last readable form, if there was one. */
  readonly refused: readonly string[];
  /** The feature level that it was rendered at. The empty view has none, and a stored one may lack it. */
  readonly level?: number;
}

/** What the agent tells its `Work`: the view, and the conditions under which it may be acted on. */
export interface Orders {
  readonly view: View;
  /** False when the node is drained, leaves or is revoked: all work is to end. */
  readonly carries: boolean;
  /** False after a recovery, until the cluster knows what runs: nothing may be started, stopped or deleted because of the view. */
  readonly settled: boolean;
  /**
   * Singletons may start and run until this time of the agent's clock, and must have ended `stopMs` later.
   * 0 is no news: this process has had no lease, and one that an earlier process of this boot passed on still keeps them running.
   */
  readonly leaseUntil: number;
  /**
   * A sign that the agent's disk was copied. `possible`: the cluster does not know this boot as the node's only one. `seen`: another machine
   * runs with this key.
   */
  readonly copy?: "possible" | "seen";
}

/** An agent's contact with its cluster. In an upgrade the previous release reads this from the new one, so the fields must keep their meaning. */
export interface Contact {
  /** When the newest heartbeat that a leader has confirmed was sent, in milliseconds since the boot. 0: none of this process. */
  readonly heardAt: number;
  /** The cluster has recorded a report of this process. */
  readonly hasReported: boolean;
  /** A singleton or an entrance may end with the lease, or a virtual address may move. */
  readonly needsLease: boolean;
}

/** What runs on the node. It calls `Agent.report` when `observe` would give something new. No method may throw. */
export interface Work {
  obey(orders: Orders): void;
  /** Things ("noun/id") that run or are being started, and the newest state of each thing that has receipts. */
  observe(): Pick<
    Report,
    | "watchdog"
    | "drbd"
    | "lacksRestic"
    | "hasFacts"
    | "promotions"
    | "poolFaults"
    | "volumeUsage"
    | "volumeFaults"
    | "logSinks"
    | "foundDatabases"
    | "isReclaimed"
  > & {
    readonly running: readonly string[];
    readonly states: Readonly<Record<string, unknown>>;
  };
}

export interface AgentClock {
  /** Milliseconds since the boot, suspend included. */
  now(): number;
  /** Returns the canceller. */
  after(ms: number, f: () => void): () => void;
}

/** What happens on a dialled link. None of these is called from inside `dial`, and none after `Link.close`. */
export interface DialEvents {
  /** The server has proven to be a member under the agent's CA, of the cluster with this id. */
  onOpen(clusterId: string): void;
  onFrame(text: string): void;
  onClose(why: string): void;
}

export interface AgentPorts {
  readonly version: string;
  readonly release?: Report["release"];
  /** The release before this one still decides whether it stays. */
  readonly isOnTrial?: boolean;
  /** The highest feature level that this agent understands. */
  readonly level: number;
  /** The kernel's boot id. */
  readonly boot: string;
  readonly clock: AgentClock;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  readonly dial: (address: string, identity: AgentIdentity, events: DialEvents) => Link;
  readonly isSignedBy: (ca: string, statement: string, signature: string) => boolean;
  /** Both resolve when it is durable. Neither is called again before that. */
  readonly saveIdentity: (identity: AgentIdentity) => Promise<void>;
  readonly saveView: (view: View) => Promise<void>;
  /** The newest sample, as JSON of at most 15 KiB; it must not wait for a sensor. */
  readonly telemetry: () => unknown;
  /** Answers the questions that members ask, by topic. `withinMs` is how long the member waits. */
  readonly topics: ReadonlyMap<string, (body: unknown, withinMs: number) => unknown>;
  /** Things that all agents get alike. They are no part of the view. */
  readonly onBroadcast?: (frame: Frame<"broadcast">) => void;
  /**
   * Called with each confirmed heartbeat. The horizon is the member's index and the agent that has been lost for longest, which tells how
   * old a view some node may still route by.
   */
  readonly onHorizon?: (horizon: Horizon | undefined) => void;
  /** The IP address at which its workloads answer, if other machines can reach it. */
  readonly host?: () => string | undefined;
  /** The IP addresses from which it connects to other nodes. */
  readonly sources?: () => readonly string[];
  /** The UUID in the host's firmware. */
  readonly systemUuid?: string | undefined;
  readonly hostName?: () => string;
  /** The host key and port of the host's sshd. */
  readonly ssh?: () => Report["ssh"];
  /** The warnings that apply now. */
  readonly warnings?: () => readonly AgentWarning[];
  /** Without it the node runs nothing. */
  readonly work?: Work;
  readonly log: Record<"info" | "warn", (event: string, fields: Record<string, string | number>) => void>;
  /** The agent has stopped for good. */
  readonly onEnd: (ending: Ending) => void;
}

/** What one domain answers, by topic. */
export type Topics = readonly (readonly [topic: string, answer: (body: unknown, withinMs: number) => unknown])[];
