/**
 * Decides whether this member still belongs to the cluster. A removed member receives no more entries, so it also checks the rows that its
 * peers report, where those cannot be merely outdated.
 * A removed member does not rejoin by itself, because two daemons with one name would replace each other for ever.
 */
import type { NodeId } from "@aether/raft/internal/types";

/** What a row of noun node says, of this node's name. */
export interface NodeRowStatus {
  readonly name: string;
  readonly member: NodeId;
  readonly left: boolean;
}

export interface MembershipView {
  readonly applied: number;
  /** Voters and learners. */
  readonly members: readonly NodeId[];
  /** This node's row, if the world has one. */
  readonly row: NodeRowStatus | undefined;
}

export type Departure =
  | { readonly v: "belongs" }
  /** Shut down through the cluster: the row says so. */
  | { readonly v: "left" }
  | { readonly v: "removed"; readonly why: string };

/**
 * Member ids only grow, so a row with a higher one is newer than us, and one with a lower one is an old row. A row that is
 * missing counts only from somebody who is ahead of us and whose membership no longer names us, while our own world has it.
 */
export function evaluateDeparture(me: NodeId, own: MembershipView, others: readonly MembershipView[]): Departure {
  for (const view of [own, ...others]) {
    const { row } = view;
    if (row !== undefined && row.member > me) {
      return { v: "removed", why: `member ${row.member} took this node's place: another daemon rejoined under this name` };
    }
    if (row !== undefined && row.member === me && row.left) return { v: "left" };
    const ahead = view.applied >= own.applied && !view.members.includes(me);
    if (row === undefined && ahead && own.row !== undefined) {
      return { v: "removed", why: "the cluster has forgotten this node" };
    }
  }
  return { v: "belongs" };
}
