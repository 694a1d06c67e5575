/**
 * What the two nodes of a database with `failover = "0s"` are told, and what they answer. Agents load this file, so it imports types only.
 * The standby is the volume's replica, kept by the database's own replication. Both nodes get one order, under "standby/VOLUME".
 *
 * Invariant: while the log calls a standby `promotable`, it has flushed every commit that the primary has acknowledged.
 *
 * | state        | the primary's commits | the primary reports | and the leader commits                    |
 * |--------------|-----------------------|---------------------|-------------------------------------------|
 * | `following`  | must not wait         | `caught-up`         | `awaited`, in a new round                 |
 * | `awaited`    | must wait             | `confirmed`         | `promotable`, in the same round           |
 * | either of the last two | must wait   | `lost`              | `following`, in a new round: the release  |
 * | any          |                       | `needs-copy`        | `following`, with a new `standbyId`       |
 *
 * The rules of the primary's agent:
 * 1. Commits wait for `standbyId` exactly while its view says so, also from the first commit after a restart of the server or the agent.
 *    So it never stops waiting by itself, or because it has no view yet. With a view that has no order, or another `standbyId`, commits do
 *    not wait for the old one, whatever a restored or promoted data folder says.
 * 2. It reports `confirmed` only after these steps, in this order and all within the round: every session waits for the standby; it reads
 *    the end of the log; it sees that the standby has flushed up to there.
 * 3. It reports `lost` when the standby has been silent for `silenceMs` while the server ran, or when it finds that commits do not wait.
 *    A server that is stopping or stopped loses nobody: a switchover needs the standby to stay promotable.
 *
 * A report counts only in the round that it names, so a late or repeated one changes nothing. A recovery may lose a release from the log,
 * so nothing is promotable that was confirmed before it.
 *
 * The promotion is the volume's. With `Holders.promoting` and `Holders.hasStandby` the standby's agent replays all that it has received,
 * makes that data the volume, and reports `unpacked` in the volume's receipt. It refuses data of another `standbyId`. The order stays in the
 * view until the promotion is complete. If that is abandoned, the agent reports `needs-copy` and keeps the half-promoted data, which may be
 * the last copy, until the standby has a new id.
 */
import type { Epoch } from "../../kernel/view.ts";
import type { Assignment } from "../../workloads/placement/assignment.ts";
import type { Database } from "../database/kinds.ts";

export const standbyStates = ["following", "awaited", "promotable"] as const;
export type StandbyState = (typeof standbyStates)[number];

/** With the report and the leader's answer, writes go on well within ten seconds. */
export const silenceMs = 3_000;

export interface StandbyOrder {
  /**
   * Names one copy of the data, with `[a-z0-9_]` only: it can be a slot's name and an `application_name`. The standby's agent makes its copy
   * anew for a new id. Without an order it keeps the copy, until `Holders.superseded`.
   */
  readonly standbyId: string;
  readonly state: StandbyState;
  /** Changes with `standbyId`, and whenever the primary is to begin or to stop waiting. */
  readonly round: Epoch;
  /** An agent finds its role by its name. The primary listens, and the standby dials, as for a migration with `standbyId` as its id. */
  readonly primary: StandbyPeer & { readonly endpoint: StandbyEndpoint | null };
  readonly standby: StandbyPeer;
  readonly database: Database;
  /** The instance as the primary runs it. The standby's node may read its secrets and its image. A change restarts the standby, on its data. */
  readonly instance: Pick<Assignment, "workload" | "slot" | "tenant" | "userId" | "reservation" | "template">;
  /**
   * The log index of the order to prepare a switchover, or null. Both agents do now what would prolong it, such as a checkpoint and the replay
   * of a backlog, and report `preparedFor`. The primary's placement is then stopped as usual, and the promotion follows.
   */
  readonly switchover: number | null;
}

export interface StandbyPeer {
  readonly node: string;
  /** The digest of its agent's key, to which the other end pins its TLS. */
  readonly key: string;
}

export interface StandbyEndpoint {
  readonly host: string;
  readonly port: number;
}

/**
 * `behind`: nothing else applies. `caught-up`: the standby streams, and is so close that waiting for it would hold up no commit for long.
 * `needs-copy`: this copy can never follow again, because the log that it needs is gone, its data is damaged, or the primary's was replaced.
 */
export const standbyLinks = ["behind", "caught-up", "confirmed", "lost", "needs-copy"] as const;
export type StandbyLink = (typeof standbyLinks)[number];

/** The receipt of either node, under the order's key. */
export interface StandbyReport {
  /** That of the order under which the agent has seen all that it reports here. */
  readonly round: Epoch;
  /** Of the standby's node only `needs-copy` counts. It says that before it gives up its data. */
  readonly link: StandbyLink;
  /** Where the primary listens. */
  readonly endpoint?: StandbyEndpoint;
  /** How far the standby's first copy is. Each change is an event, so it goes in steps of ten. */
  readonly percent?: number;
  /** The `switchover` for which this node is ready. */
  readonly preparedFor?: number;
  /** Why this node cannot play its part, with the remedy. At most 500 characters. */
  readonly fault: string | null;
}

export const mustWait = ({ state }: Pick<StandbyOrder, "state">): boolean => state !== "following";
