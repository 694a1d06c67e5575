import type { World } from "../../../kernel/world.ts";
import { isResponding } from "../../failover/volume-failover.ts";
import { databases, hasCurrentLog, type DatabaseRow } from "../../database/state.ts";

/**
 * The times to which the volume's database can return, oldest first. None for a volume without a database.
 *
 * The last span ends at a time that the node has confirmed. Idle time after the last piece counts only while the node can store a piece
 * that proves it to a restore. Of a node that is silent, the repository may have more than this says; a job of the kind `list` tells.
 */
export function restorableSpans(world: World, volume: string, now: number): DatabaseRow["spans"] {
  const row = world.get(databases, volume)?.row;
  if (row?.terms == null) return [];
  const growing = canCopyRest(world, volume) ? row.spans.at(-1) : undefined;
  const copiedUntil = Math.min(row.copiedUntil ?? 0, now);
  const spans = row.spans.map((span) => (span === growing ? { ...span, until: Math.max(span.until, copiedUntil) } : span));
  const oldest = now - row.terms.windowMs;
  return spans.filter(({ until }) => until >= oldest).map(({ from, until }) => ({ from: Math.max(from, oldest), until }));
}

/** Whether a restore can ask the database's node for the log after the last span. The copy itself may still fail. */
export function canCopyRest(world: World, volume: string): boolean {
  const row = world.get(databases, volume)?.row;
  return row !== undefined && hasCurrentLog(world, volume) && isResponding(world, row.node, row.incarnation);
}
