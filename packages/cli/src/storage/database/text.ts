/** A database in words. */
import { durationText } from "@aether/core/internal/config/backup-settings";
import { canBeCopied, type EngineName } from "@aether/core/internal/storage/database/kinds";
import type { DatabaseShown } from "@aether/core/internal/storage/database/shapes";
import { roundToSeconds } from "@aether/core/internal/storage/backup/point-in-time/plan-text";
import { momentText } from "../../base/terminal/moment.ts";

const titles: Readonly<Record<EngineName, string>> = { postgresql: "PostgreSQL", mariadb: "MariaDB", mysql: "MySQL" };

export const engineText = ({ engine, version }: DatabaseShown): string => `${titles[engine]} ${version}`;

/** For a table. */
export function logWord({ windowMs, obstacle, log, needsBase }: DatabaseShown): string {
  if (windowMs === null) return "off";
  if (obstacle !== null) return "blocked";
  if (log.kind === "behind" || log.kind === "stopped") return log.kind;
  if (needsBase?.cause === "gap") return "gap";
  return needsBase !== null || log.kind === "off" ? "starting" : "copying";
}

function logText(database: DatabaseShown): string {
  const { windowMs, obstacle, log, needsBase } = database;
  if (!canBeCopied(database)) return "not copied: MySQL's image lacks the programs, so its volume is backed up as any other";
  if (windowMs === null) return "not copied: it has no scheduled backups, or restore_window is false";
  if (obstacle !== null) return `not copied: ${obstacle}`;
  if (log.kind === "behind") return `behind: ${log.why}`;
  if (log.kind === "stopped") return "the server does not run";
  if (needsBase?.cause === "gap") return `a gap was found ${momentText(needsBase.since)}; it waits for a new base backup`;
  if (needsBase !== null || log.kind === "off") return "it waits for its first base backup";
  return `copied within a minute, and kept for ${durationText(windowMs)}`;
}

export function databaseFacts(database: DatabaseShown): Record<string, string> {
  const spans = roundToSeconds(database.spans).map(({ from, until }) => `${momentText(from)} to ${momentText(until)}`);
  return { database: engineText(database), log: logText(database), restorable: spans.join("; ") };
}
