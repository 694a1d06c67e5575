/**
 * A node whose network an operation interrupts on purpose. No migration and no job on a volume begins there, and the cluster does not fence
 * it by itself. Unlike a hold this ends at a deadline: a node that has really died must be fenced, also if its operation cannot end.
 */
import type { Table, World } from "../../kernel/world.ts";
import type { ProtectionEvent } from "./events.ts";

export interface ProtectionRow {
  readonly operation: string;
  readonly until: number;
}

export const protections: Table<ProtectionRow> = { name: "protection", due: ({ until }) => until };

export const evolveProtection = (_row: ProtectionRow | undefined, event: ProtectionEvent): ProtectionRow | undefined =>
  event.type === "ProtectionBegun" ? { operation: event.operation, until: event.until } : undefined;

/** Why work on this node must wait, or null. */
export function whyProtected(world: World, node: string): string | null {
  const row = world.get(protections, node)?.row;
  return row === undefined ? null : `operation ${row.operation} changes the network of ${node}`;
}
