/**
 * What differs between the places where a cluster's nodes run: processes on this computer, own hosts, machines in a cloud. Each command
 * that makes, starts, stops, scales, replaces or destroys is written once, against {@link Machines}.
 */
import type { Api, NodeAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import type { Context } from "../../base/context/contexts.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import type { Journal, JournalNode } from "../../base/home/journal.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Vacating } from "../vacate/steps.ts";
import type { AgentProvisioner } from "./agents.ts";
import type { Destruction, DoomedCluster } from "./destruction.ts";
import type { Identity } from "./identity.ts";
import type { Scaling } from "./scaling.ts";
import type { Bootstrap, Did } from "./steps.ts";
import type { Shown } from "../../base/terminal/result.ts";

export interface Machines {
  readonly provisioner: Provisioner;
  /** Starts what does not run, and waits until every member's daemon answers. */
  readonly start: (cluster: Starting) => Promise<Started>;
  /** Stops members, agents and workloads. Resolves with the nodes that ran. */
  readonly stop: (cluster: Managed) => Promise<readonly string[]>;
  /** Checks that the cluster can have `size` members, before it is told of that size. */
  readonly prepareMembers: (s: Scaling, call: Invocation, size: number) => Promise<MemberProvisioner>;
  /** The same for `count` agents in a pool. */
  readonly prepareAgents: (s: Scaling, call: Invocation, count: number, pool: string) => Promise<AgentProvisioner>;
  /** Cleans up after a node that `aether node shutdown` has taken out. A member's data stays. Absent where the leader does that. */
  readonly retire?: (cluster: Managed, node: string, givenUp: readonly string[]) => Promise<void>;
  /** Refuses at once what cannot be replaced, before the command waits for a quorum. */
  readonly prepareReplacement: (call: Invocation, shell: Shell, connection: Connection) => Promise<Replace>;
  readonly planDestruction: (doomed: DoomedCluster) => Promise<Destruction>;
}

/** The steps of a bootstrap. */
export interface Provisioner {
  /** Decided once, and then in the journal. */
  readonly chooseNodes: (b: Bootstrap) => Promise<readonly JournalNode[]>;
  /** Creates the instance of every node that has none yet. */
  readonly provision: (b: Bootstrap, identity: Identity) => Promise<Did<null>>;
  /** Until every daemon answers. Resolves with what is known of the nodes by then: in a cloud, their addresses. */
  readonly start: (b: Bootstrap, identity: Identity) => Promise<Did<Identity>>;
  /** Records the instances in the cluster's log, once that exists. From then on the leader manages them. */
  readonly adopt?: (b: Bootstrap, identity: Identity, api: Api) => Promise<void>;
  /** Deletes the machines that this run has made. */
  readonly rollBack?: (b: Bootstrap) => Promise<void>;
}

/** A cluster whose journal this computer has. The caller holds its lock. */
export interface Managed {
  readonly shell: Shell;
  readonly folder: ClusterFolder;
  readonly journal: Journal;
  readonly inform: (text: string) => void;
}

export interface Starting extends Managed {
  readonly context: Context;
  readonly withinMs: number;
}

export interface Started {
  readonly nodes: readonly string[];
  /** What needs a quorum. It runs outside the lock, when all members have caught up. Resolves with further agents that were started. */
  readonly finish?: (connection: Connection) => Promise<readonly string[]>;
}

export interface MemberProvisioner {
  /** Gives a member that the cluster expects its machine. Resolves when the member is on duty. */
  add(row: NodeAnswer): Promise<void>;
  /** Resolves when the machine of a member that has left is gone. */
  remove(name: string): Promise<void>;
  /** Resolves when the added members have their agents, and this computer's record is true. */
  finish(added: readonly string[]): Promise<void>;
}

/** Moves the node to a new machine, or goes on with that. Resolves when the node is on duty there. */
export type Replace = (r: Vacating, node: string) => Promise<Shown>;
