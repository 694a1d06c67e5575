/** A row for each node from whose host a role is to be removed, or was (docs/internals/bundles.md). */
import { foreignEvent } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table } from "../../kernel/world.ts";
import type { RemovalReport, RoleRemovalEvent } from "./events.ts";

export interface RoleRemovalRow {
  readonly role: string;
  readonly source: "command" | "class";
  /** Of its agent. Another host of this name gets no order. */
  readonly incarnation: number;
  /** Tells this order from the node's earlier ones. */
  readonly order: number;
  readonly report: RemovalReport | null;
  readonly stamp: Stamp | null;
}

export const roleRemovals: Table<RoleRemovalRow> = { name: "role-removal" };

export const isFinished = ({ report }: RoleRemovalRow): boolean => report?.state === "removed" || report?.state === "absent";

export function evolveRoleRemoval(row: RoleRemovalRow | undefined, event: RoleRemovalEvent): RoleRemovalRow | undefined {
  switch (event.type) {
    case "RoleRemovalOrdered": {
      const { role, source, incarnation, order } = event;
      return { role, source, incarnation, order, report: null, stamp: null };
    }
    case "RoleRemovalReported":
      if (row === undefined) throw new Error(`${event.type} of node ${event.id}, which has no such order`);
      return { ...row, report: event.report, stamp: event.stamp };
    case "RoleRemovalClosed":
      return undefined;
    default:
      throw foreignEvent("role-removal", event);
  }
}
