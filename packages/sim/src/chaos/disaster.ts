/**
 * The interface of a disaster: a fault of a chaos run that needs setting up and undoing, such as a full disk. It takes nodes for its
 * exclusive use, so that no other fault starts, kills or pauses them meanwhile.
 */
import type { ClusterHarness, TestNode } from "@aether/node/internal/testing/cluster-harness";
import type { TestClient } from "@aether/node/internal/testing/test-client";
import type { Stream } from "../world/stream.ts";

export interface Disaster {
  /** As `--without` names it and the table of faults shows it: small letters and hyphens. */
  readonly name: string;
  /**
   * True: before it begins, links are healed, paused processes resumed and dead ones started, and no other fault happens until it ends. For
   * disasters that the cluster is only required to survive while the other members are healthy, such as an old disk.
   */
  readonly alone?: boolean;
  /** Why it cannot be had on this machine, or null. Asked once a run; a run without it says so. */
  readonly unavailable?: () => Promise<string | null>;
  /**
   * Starts the disaster. It is never called twice without end() in between, and takes all randomness from `stream`. A rejection marks the
   * run as broken, for example when the cluster did not behave as documented.
   */
  begin(cluster: ChaosCluster, stream: Stream): Promise<void>;
  /** Undoes it and gives back every node it took. Always called after begin(), also when that failed. May take up to 60 s. */
  end(cluster: ChaosCluster): Promise<void>;
}

export interface ChaosCluster {
  /** Folders, certificates, addresses and logs of the daemons. To start and end them, use the functions below. */
  readonly harness: ClusterHarness;
  readonly nodes: readonly TestNode[];
  /** Asks members directly, past the proxies between them. */
  readonly operator: TestClient;
  /** A line of the run's timeline: `who` is a node's name or what is at work, `what` is what happened. */
  record(who: string, what: string): void;
  /**
   * A running node that nobody holds, or null when there is none. Until giveBack() nothing else touches its process, and how it
   * ends is no violation.
   */
  take(stream: Stream): TestNode | null;
  /** Releases a taken node and starts it if it is down. From then on other faults may hit it, and an exit of its own is a violation. */
  giveBack(node: TestNode): void;
  /** Starts a node that does not run, with this added to its environment. */
  start(node: TestNode, environment?: Readonly<Record<string, string>>): void;
  /** Default SIGKILL. Resolves when it has ended, at once if it does not run. */
  kill(node: TestNode, signal?: NodeJS.Signals): Promise<void>;
  /** Resolves when it has ended by itself; rejects when it has not within this time. */
  ended(node: TestNode, withinMs: number): Promise<NonNullable<TestNode["exit"]>>;
  /** Resolves when it takes part as a voter under whatever number, and is on duty; rejects when it does not within this time. */
  takesPart(node: TestNode, withinMs: number): Promise<void>;
  /** Resolves after this time, or as soon as the run wants to end. */
  pause(ms: number): Promise<void>;
}
