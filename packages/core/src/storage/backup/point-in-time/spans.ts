import type { World } from "../../../kernel/world.ts";
import { isResponding } from "../../failover/volume-failover.ts";
import { databases, type DatabaseRow } from "../../database/state.ts";

/**
 * The times to which the volume's database can return, oldest first. None for a volume without a database.
 *
 * No event records a piece of the log, so the last span reaches up to `now` for as long as the node answers and reports no trouble. A restore
 * has the node copy the rest first. Of a node that is silent, the repository may have more than this says; a job of the kind `list` tells.
 */
export function restorableSpans(world: World, volume: string, now: number): DatabaseRow["spans"] {
  const row = world.get(databases, volume)?.row;
  if (row?.terms == null) return [];
  const isGrowing = row.log.kind === "copying" && row.needsBase === null && isResponding(world, row.node, row.incarnation);
  const growing = isGrowing ? row.spans.at(-1) : undefined;
  const spans = row.spans.map((span) => (span === growing ? { ...span, until: Math.max(span.until, now) } : span));
  const oldest = now - row.terms.windowMs;
  return spans.filter(({ until }) => until >= oldest).map(({ from, until }) => ({ from: Math.max(from, oldest), until }));
}
