/** A database that an agent has recognised in a volume. Its id is the volume's. */
import { foreignEvent } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { DatabaseEvent, DatabaseReport, LogTerms } from "./events.ts";
import { logLagMsMax } from "./limits.ts";

export interface DatabaseRow extends DatabaseReport {
  /** The volume's node. With the incarnation, it names the host that gets the terms and their secrets. */
  readonly node: string;
  readonly incarnation: number;
  /** Null: no policy with a repository and a restore window covers the volume. */
  readonly terms: LogTerms | null;
  /** Of the last report. */
  readonly stamp: Stamp | null;
  /** The base backups that the leader has requested for the present need, and when it may request another. */
  readonly attempts: number;
  readonly retryAt: number | null;
  /** The latest time that a restore has asked for. */
  readonly flushUntil?: number;
}

export const databases: Table<DatabaseRow, "view"> = {
  name: "database",
  indexes: { view: ({ node }) => [node] },
  due: ({ retryAt }) => retryAt,
};

const noAttempts = { attempts: 0, retryAt: null };

export function evolveDatabase(row: DatabaseRow | undefined, event: DatabaseEvent): DatabaseRow | undefined {
  if (event.type === "DatabaseFound") {
    const unassigned = { node: "", incarnation: 0, terms: null, stamp: null, ...noAttempts };
    return { database: event.database, obstacle: null, log: { kind: "off" }, needsBase: null, spans: [], ...unassigned };
  }
  if (row === undefined) throw new Error(`${event.type} of database ${event.id}, which does not exist`);
  switch (event.type) {
    case "DatabaseAssigned":
      return { ...row, node: event.node, incarnation: event.incarnation, terms: event.terms, ...noAttempts };
    case "DatabaseReported": {
      // A store that is back deserves an attempt at once.
      const startsOver = event.state.needsBase === null || row.log.kind === "behind";
      return { ...row, ...event.state, stamp: event.stamp, ...(startsOver && noAttempts) };
    }
    case "DatabaseBaseRequested":
      return { ...row, attempts: row.attempts + 1, retryAt: event.retryAt };
    case "DatabaseFlushRequested":
      return { ...row, flushUntil: event.until };
    case "DatabaseForgotten":
      return undefined;
    default:
      throw foreignEvent("database", event);
  }
}

/** Whether its node's last word was that the repository gets each write in time, and has a base backup that leads there. */
export function hasCurrentLog(world: World, volume: string): boolean {
  const row = world.get(databases, volume)?.row;
  return row?.terms != null && row.log.kind === "copying" && row.needsBase === null;
}

/** What the repository surely has of a current log, if its node is lost now. */
export const surelyCopiedUntil = (now: number): number => now - logLagMsMax;
