/** Turns a base backup into a data folder: mariadb-backup brings the tables to the backup's moment, and the server then applies the log. */
import { constants, open, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Engine, FetchedLog, Stage } from "../engine.ts";
import { readBytes, withFile } from "../folder-files.ts";
import { awaitEnd } from "../await-end.ts";
import { linesOf } from "../program-output.ts";
import { streamName } from "./base-backup.ts";
import { Cutoff } from "./cutoff.ts";
import { followWithoutGap, headOf, listSiblings, numberOf, parsePosition, type LogPosition } from "./log-files.ts";
import { explainFailure, listFileOptions, listServerOptions, readOutput } from "./programs.ts";
import { followStatuses, listRestoreStatusesSql, saveStatusesSql } from "./scheduled-events.ts";
import { beginsRun, firstEventAt, scanFile, type Transaction } from "./transactions.ts";

/** A file whose transactions from `from` to `end` are applied. `gtid` is that of the last one. */
interface Part {
  readonly name: string;
  readonly from: number;
  readonly end: number;
  readonly gtid: string;
  /** What its statements do to the statuses of scheduled events. */
  readonly statusSql: readonly string[];
}

const unpackScript = embed(import.meta.url, "./unpack.sh");
const replayScript = embed(import.meta.url, "./replay.sh");

export const prepare: Engine["prepare"] = async (stage, log) => {
  stage.reportStep("unpacking the base backup");
  const start = await unpack(stage);
  if (log === null) return;
  if (start === null) throw new Error("the base backup was made while the binary log was off; restore it without a time");
  const parts = await cutLog(log, start);
  if (parts.length > 0) await applyLog(stage, log, parts);
};

async function unpack(stage: Stage): Promise<LogPosition | null> {
  const { folder, database, signal } = stage;
  const output = await withFile(folder.onNode, streamName, async (stream) => {
    // The room of the stream is free again when it is closed, before the log is applied.
    await rm(join(folder.onNode, streamName));
    const execution = await stage.exec(["sh", "-c", unpackScript, "sh", folder.inside]);
    // If the program ends early, its own words say why.
    const fed = pipeline(stream.createReadStream({ autoClose: false }), execution.stdin).catch(() => undefined);
    const [printed] = await Promise.all([readOutput(stage, execution), fed]);
    return printed;
  }).catch((cause: unknown) => {
    signal.throwIfAborted();
    throw new Error(`${errorText(cause)}; this backup needs the programs of MariaDB ${database.version}`, { cause });
  });
  if (output === undefined) throw new Error(`the backup has no ${streamName}; restore an earlier one`);
  return parsePosition(...output.trim().split(/\s+/));
}

/** Cuts each file after its last whole transaction before the target. */
export async function cutLog(log: FetchedLog, start: LogPosition): Promise<readonly Part[]> {
  const folder = log.onNode;
  const cutoff = new Cutoff(log);
  const names = listSiblings(await readdir(folder), start.file).filter((name) => numberOf(name) >= numberOf(start.file));
  const missing = (name: string): Error =>
    new Error(`a part of the binary log is missing or damaged at ${name}; restore to an earlier time`);
  const parts: Part[] = [];
  // Nothing was written after the backup.
  if (names.length === 0) return parts;
  if (!followWithoutGap(names, start.file)) throw missing(start.file);
  let unclosed: string | undefined;
  for (const name of names) {
    await using file = await open(join(folder, name), constants.O_RDWR | constants.O_NOFOLLOW);
    // Only a crash leaves a file without its last event.
    if (unclosed !== undefined && !(await beginsRun(file))) throw missing(unclosed);
    const head = await readBytes(folder, headOf(name), 0, 2 ** 16);
    if (head !== undefined) await file.write(head, 0, head.length, 0);
    const from = name === start.file ? start.offset : firstEventAt;
    // The last piece before the target may be older than the backup's end.
    if (names.length === 1 && (await file.stat()).size <= from) break;
    const statusSql: string[] = [];
    const take = (transaction: Transaction): boolean => {
      if (!cutoff.takes(name, transaction)) return false;
      if (transaction.statement !== null) statusSql.push(...followStatuses(transaction.statement));
      return true;
    };
    const { last, ending } = await scanFile(file, from, take);
    if (ending === "damaged") throw missing(name);
    if (last !== null) {
      await file.truncate(last.end);
      parts.push({ name, from, ...last, statusSql });
    }
    if (ending === "declined") break;
    unclosed = ending === "closed" ? undefined : name;
  }
  if (cutoff.undated !== null) log.reportUndated(cutoff.undated);
  return parts;
}

async function applyLog(stage: Stage, log: FetchedLog, parts: readonly Part[]): Promise<void> {
  const options = listServerOptions(stage);
  const names = parts.map(({ name }) => name).join(" ");
  const words = [stage.folder.inside, log.folder, names, ...listFileOptions(options), ...options];
  const execution = await stage.exec(["sh", "-c", replayScript, "sh", ...words]);
  execution.stdin.end(writeReplaySql(parts, log.target.kind === "time" ? log.target.at : log.copiedAt));
  stage.reportStep("replaying the binary log");
  linesOf(execution.stdout).on("line", (line) => {
    const [, file, offset] = /^(\d+) (\d+)$/.exec(line) ?? [];
    if (file !== undefined) stage.reportStep(`replaying the binary log: ${percentOf(parts, Number(file) - 1, Number(offset))} %`);
  });
  const ended = await awaitEnd(execution, stage.signal);
  if (ended.code !== 0)
    throw new Error(`the binary log could not be replayed (${explainFailure(stage, ended).message}); restore to an earlier time`);
}

function percentOf(parts: readonly Part[], at: number, offset: number): number {
  const sum = (some: readonly Part[]): number => some.reduce((bytes, { from, end }) => bytes + end - from, 0);
  const done = sum(parts.slice(0, at)) + offset - (parts[at]?.from ?? offset);
  return Math.min(100, Math.floor((100 * done) / sum(parts)));
}

/** The server reads one statement from each line, and stops at the first that fails. replay.sh numbers the files from 1. */
function writeReplaySql(parts: readonly Part[], reachedAt: number): string {
  const from = parts[0]?.from ?? 0;
  const lastGtid = parts.at(-1)?.gtid ?? "";
  const isDone = `FIND_IN_SET('${lastGtid}', @@gtid_slave_pos)`;
  // It waits a second for a position that never comes, and gives NULL once the replay has stopped at an error.
  const isApplying = "MASTER_POS_WAIT('none.000001', 4, 1) IS NOT NULL";
  const hasMemoryTables =
    "EXISTS (SELECT 1 FROM information_schema.TABLES WHERE ENGINE = 'MEMORY' AND TABLE_TYPE = 'BASE TABLE')";
  return [
    "SET sql_mode = '', max_statement_time = 0, autocommit = 1;",
    // No backup has the rows of such a table, so the log may change rows that are not there.
    `SET GLOBAL slave_exec_mode = IF(${hasMemoryTables}, 'IDEMPOTENT', 'STRICT');`,
    "SET GLOBAL gtid_slave_pos = '';",
    `CHANGE MASTER TO MASTER_HOST = 'none', MASTER_USE_GTID = no, RELAY_LOG_FILE = 'relay.000001', RELAY_LOG_POS = ${from};`,
    saveStatusesSql,
    "START SLAVE SQL_THREAD;",
    `WHILE NOT ${isDone} AND ${isApplying} DO DO 0; END WHILE;`,
    "STOP SLAVE;",
    `SET @is_done = ${isDone} > 0;`,
    "SET GLOBAL gtid_slave_pos = '';",
    ...parts.flatMap(({ statusSql }) => statusSql),
    ...listRestoreStatusesSql(reachedAt),
    "SELECT @is_done INTO OUTFILE 'WORK_FOLDER/is-done';\n",
  ].join("\n");
}
