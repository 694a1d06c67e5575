/**
 * Reads the binary log of a server, and bounds it. A log that the user has turned on is only read: its replicas and its settings
 * decide how long it is kept. Aether's own log is known by its name (own-log.ts).
 */
import { hash, randomUUID } from "node:crypto";
import { readdir } from "node:fs/promises";
import { basename } from "node:path";
import type { LogChanges, LogMark, LogRange, LogRest, Server } from "../engine.ts";
import { readBytes, readText, withFile } from "../folder-files.ts";
import { inspectFile } from "./damage.ts";
import { baseOf, followWithoutGap, headOf, listSiblings, numberOf, parsePosition, type LogPosition } from "./log-files.ts";
import { inUseAt, isInUse, ownLogName } from "./own-log.ts";
import { readOutput, restartCommand, runSql } from "./programs.ts";
import { beginsRun, firstEventAt, type Transaction } from "./transactions.ts";

interface LogEnd extends LogPosition {
  /** A power cut leaves the log and the tables with the same transactions. The cursor has this too, for when no server can tell. */
  readonly isDurable: boolean;
}

interface LogStatus extends LogEnd {
  /** The server's own limit of the log's size. Null before MariaDB 11.4. */
  readonly boundBytes: number | null;
  readonly expirySeconds: number;
}

interface LogFile {
  readonly name: string;
  readonly bytes: number;
}

interface LastCommit extends Pick<LogRest, "damagedAt"> {
  /** Where it ends. If there is none, where the search has begun. */
  readonly end: LogPosition;
  /** It has committed no earlier. 0 if there is none. */
  readonly committedAt: number;
}

/** A replay needs the first events of a file, also if it begins in the middle. So a piece has them as a file of their own. */
const headBytes = 2_048;
/** It changes whenever the server is seen without a log, and so ends each cursor from before: writes have passed that log by. */
const offNote = ".aether-log-was-off";
const digestedBytes = 4_096;
/** Before 11.4 the server can bound its log only by age. That counts while the agent is dead. */
const expirySecondsWithoutBound = 86_400;

const statusSql = `
  SELECT @@log_bin_basename LIKE CONCAT(@@datadir, '%') AND @@log_bin_basename NOT LIKE CONCAT(@@datadir, '%/%'), @@encrypt_binlog,
    @@sync_binlog = 1 AND @@innodb_flush_log_at_trx_commit IN (1, 3), @@binlog_expire_logs_seconds,
    (SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_VARIABLES WHERE VARIABLE_NAME = 'max_binlog_total_size');
  SHOW MASTER STATUS;`;

export async function findLogObstacle(server: Server): Promise<string | null> {
  const status = await readStatus(server);
  return "obstacle" in status ? status.obstacle : null;
}

export async function readLog(server: Server, cursor: string | null, retainedBytesMax: number): Promise<LogChanges> {
  const at = Date.now();
  const status = await readStatus(server);
  if ("obstacle" in status) throw new Error(status.obstacle);
  const files = await keepWithinBound(server, status, retainedBytesMax);
  const folder = server.folder.onNode;
  const joined = cursor === null ? null : await findStart(folder, cursor, files, status.isDurable);
  // The tables have rows that no replay gets from a damaged file, so only a new base backup helps.
  const start = joined === null || (await hasHiddenDamage(folder, files, joined)) ? null : joined;
  const ranges = listRanges(folder, files, start ?? status);
  return { link: { kind: start === null ? "begins" : "continues" }, ranges, cursor: await formatCursor(folder, status), at };
}

/**
 * It ends with the last whole transaction. The recovery from a crash commits each whole one, leaves the file as it is, and begins the next,
 * so `readLog` goes on from there. Only a semi-synchronous replica cuts its log back, and the cursor's digest shows that.
 */
export async function readLogFiles(folder: string, cursor: string): Promise<LogRest | null> {
  const at = Date.now();
  const [stored = "", , durability] = cursor.split(" ");
  const isDurable = durability === "durable";
  const newest = await readNewestName(folder, `${baseOf(stored)}.index`);
  const files = filesFrom(await measureFiles(folder, listSiblings(await readdir(folder), stored)), stored);
  const start = await findStart(folder, cursor, files.slice(0, 1), isDurable);
  if (start === null || (await hasGoneOnElsewhere(folder, newest))) return null;
  // Such a log may lack acknowledged transactions, and nobody knows since when.
  for (const { name } of isDurable ? [] : files) if (await isInUse(folder, name)) return null;
  const { end, committedAt, damagedAt } = await findLastCommit(folder, files, start, newest);
  const whole = [...files.filter(({ name }) => numberOf(name) < numberOf(end.file)), { name: end.file, bytes: end.offset }];
  const next = await formatCursor(folder, { ...end, isDurable });
  const rest = { link: { kind: "continues" }, ranges: listRanges(folder, whole, start), cursor: next, at } as const;
  return damagedAt === undefined ? rest : { ...rest, at: committedAt, damagedAt };
}

/** Whether a log of another name was written after this file, as when a start has changed `log_bin`. The later commits are only there. */
async function hasGoneOnElsewhere(folder: string, newest: string): Promise<boolean> {
  const writtenAt = (await statFile(folder, newest))?.mtimeMs ?? Infinity;
  for (const index of await listIndexes(folder)) {
    if (index === `${baseOf(newest)}.index`) continue;
    if ((await readLogWriteTime(folder, index)) > writtenAt) return true;
  }
  return false;
}

/** The last one before any damage. `files` begin with that of `start`, and must reach the one named `newest`. */
async function findLastCommit(
  folder: string,
  files: readonly LogFile[],
  start: LogPosition,
  newest: string,
): Promise<LastCommit> {
  let end = start;
  let committedAt = 0;
  const take = ({ second }: Transaction): boolean => {
    // A time in the future is a session's own `timestamp`.
    if (second * 1_000 <= Date.now()) committedAt = second * 1_000;
    return true;
  };
  // A start on a full disk may leave a last file without an event.
  const written = files.filter(({ bytes }, count) => count < files.length - 1 || bytes > firstEventAt);
  for (const [count, { name }] of written.entries()) {
    const next = written[count + 1]?.name;
    const { last, isWhole } = await inspectFile(
      folder,
      { file: name, offset: count === 0 ? start.offset : firstEventAt },
      next,
      take,
    );
    // A power cut must not take from the server what the repository has, or the two would no longer join.
    await withFile(folder, name, (file) => file.datasync());
    if (last !== null) end = { file: name, offset: last.end };
    if (!isWhole) return { end, committedAt, damagedAt: name };
    const isNextLost = next === undefined ? numberOf(newest) > numberOf(name) : !followWithoutGap([name, next], name);
    if (isNextLost) return { end, committedAt, damagedAt: `the file after ${name}` };
  }
  return { end, committedAt };
}

/** Of the last file of each run of the server, the only ones in which a replay accepts an abrupt end. */
async function hasHiddenDamage(folder: string, files: readonly LogFile[], start: LogPosition): Promise<boolean> {
  const names = filesFrom(files, start.file).map(({ name }) => name);
  for (const [count, file] of names.entries()) {
    const next = names[count + 1];
    if (next === undefined || (await withFile(folder, next, beginsRun)) !== true) continue;
    const { isWhole } = await inspectFile(folder, count === 0 ? start : { file, offset: firstEventAt }, next, () => true);
    if (!isWhole) return true;
  }
  return false;
}

const filesFrom = (files: readonly LogFile[], first: string): readonly LogFile[] =>
  files.filter(({ name }) => numberOf(name) >= numberOf(first));

export async function markLog(folder: string, cursor: string): Promise<LogMark | null> {
  const seenAt = Date.now();
  const [stored = ""] = cursor.split(" ");
  const newest = listSiblings(await readdir(folder), stored).at(-1);
  if (newest === undefined) return null;
  const status = await withFile(folder, newest, (file) => file.stat());
  return status === undefined ? null : { end: `${newest} ${status.size}`, writtenAt: Math.floor(status.mtimeMs), seenAt };
}

export async function releaseLog(server: Server, cursor: string): Promise<void> {
  const stored = parsePosition(...cursor.split(" "));
  if (stored === null || baseOf(stored.file) !== ownLogName) return;
  const [oldest] = listSiblings(await readdir(server.folder.onNode), stored.file);
  // A restore may have replaced the log since, and its numbers begin again.
  const isSameLog = cursor.endsWith(` ${await digestBefore(server.folder.onNode, stored)}`);
  if (oldest !== stored.file && isSameLog) await runSql(server, `PURGE BINARY LOGS TO '${stored.file}';`);
}

/** The server writes its log until its next start. Meanwhile it removes each file when it has filled the next one. */
export async function stopKeepingLog(server: Server): Promise<void> {
  if (!(await readdir(server.folder.onNode)).includes(`${ownLogName}.index`)) return;
  const status = await readStatus(server);
  if (!("obstacle" in status) && baseOf(status.file) === ownLogName)
    await runSql(server, "SET GLOBAL binlog_expire_logs_seconds = 1; RESET MASTER;");
}

async function readStatus(server: Server): Promise<LogStatus | { readonly obstacle: string }> {
  const [[isInDataFolder, isEncrypted, isDurable, expirySeconds, bound] = [], status] = await runSql(server, statusSql);
  if (status === undefined) {
    await noteLogOff(server, { removesFiles: true });
    const restart = restartCommand(server);
    return {
      obstacle: `its binary log is off; the next start turns it on, unless the server's own options prevent that: ${restart}`,
    };
  }
  const [file, offset, ...filters] = status;
  const position = parsePosition(file, offset);
  if (position === null || isInDataFolder !== "1")
    return { obstacle: "its binary log is not in plain files of the data folder; give log_bin a name without a folder" };
  if (isEncrypted === "1") return { obstacle: "its binary log is encrypted, which hides its times; turn encrypt_binlog off" };
  if (filters.join("") !== "")
    return { obstacle: "its binary log leaves databases out; remove binlog_do_db and binlog_ignore_db" };
  const boundBytes = bound === "NULL" ? null : Number(bound);
  return { ...position, isDurable: isDurable === "1", boundBytes, expirySeconds: Number(expirySeconds) };
}

/**
 * Whether a server that refuses the login writes a log. If it does not, that is noted. The mark of a file in use proves nothing, because a crash
 * leaves it. But each start makes InnoDB's temporary tablespace anew, and then a file of the log (`srv_open_tmp_tablespace` in srv0start.cc).
 */
export async function probeLogFiles(server: Server): Promise<boolean> {
  const folder = server.folder.onNode;
  // A file system without times of creation gives 0.
  const startedAt = (await statFile(folder, "ibtmp1"))?.birthtimeMs || Infinity;
  for (const index of await listIndexes(folder)) if ((await readLogWriteTime(folder, index)) >= startedAt) return true;
  await noteLogOff(server, { removesFiles: false });
  return false;
}

const listIndexes = async (folder: string) => (await readdir(folder)).filter((name) => name.endsWith(".index"));

/** The server adds a file to its index once that has its first events. */
const readNewestName = async (folder: string, index: string) => basename(((await readText(folder, index)) ?? "").trimEnd());

const statFile = (folder: string, name: string) => withFile(folder, name, (file) => file.stat());

/** An index may outlast its files. Its log then counts as never written. */
async function readLogWriteTime(folder: string, index: string): Promise<number> {
  const newest = await readNewestName(folder, index);
  return (await statFile(folder, newest))?.mtimeMs ?? -Infinity;
}

/** A server without a log purges none. So the files of Aether's own log go too, but only on the server's own word. */
async function noteLogOff(server: Server, { removesFiles }: { readonly removesFiles: boolean }): Promise<void> {
  const { folder, exec } = server;
  if ((await listIndexes(folder.onNode)).length === 0) return;
  const removal = removesFiles ? ` && rm -f ${ownLogName}.*` : "";
  const execution = await exec(["sh", "-c", `cd "$0" && cat >${offNote}${removal}`, folder.inside]);
  execution.stdin.end(randomUUID());
  await readOutput(server, execution);
}

/** It resolves with the files that stay. The last one ends with the last commit, although the server may have written more. */
async function keepWithinBound(server: Server, status: LogStatus, bytesMax: number): Promise<readonly LogFile[]> {
  const names = listSiblings(await readdir(server.folder.onNode), status.file);
  const earlier = names.filter((name) => numberOf(name) < numberOf(status.file));
  const files = [...(await measureFiles(server.folder.onNode, earlier)), { name: status.file, bytes: status.offset }];
  if (baseOf(status.file) !== ownLogName) return files;

  const kept = [...files];
  while (kept.length > 1 && kept.reduce((sum, { bytes }) => sum + bytes, 0) > bytesMax) kept.shift();
  const statements: string[] = [];
  // By default such a server purges nothing until a replica has read it.
  if (status.boundBytes !== null && status.boundBytes !== bytesMax)
    statements.push(`SET GLOBAL slave_connections_needed_for_purge = 0, GLOBAL max_binlog_total_size = ${bytesMax};`);
  if (kept.length < files.length) statements.push(`PURGE BINARY LOGS TO '${kept[0]?.name}';`);
  if (status.expirySeconds !== expirySecondsWithoutBound)
    statements.push(`SET GLOBAL binlog_expire_logs_seconds = ${expirySecondsWithoutBound};`);
  if (statements.length > 0) await runSql(server, statements.join("\n"));
  return kept;
}

async function measureFiles(folder: string, names: readonly string[]): Promise<readonly LogFile[]> {
  const files: LogFile[] = [];
  for (const name of names) {
    const bytes = await withFile(folder, name, async (file) => (await file.stat()).size);
    if (bytes !== undefined) files.push({ name, bytes });
  }
  return files;
}

/** Null if the present log does not lead on from the cursor. The names of files repeat after a restore, so the bytes decide. */
async function findStart(
  folder: string,
  cursor: string,
  files: readonly LogFile[],
  isDurable: boolean,
): Promise<LogPosition | null> {
  const start = parsePosition(...cursor.split(" "));
  if (start === null || baseOf(start.file) !== baseOf(files.at(-1)?.name ?? "")) return null;
  const names = filesFrom(files, start.file).map(({ name }) => name);
  if (!followWithoutGap(names, start.file) || !cursor.endsWith(` ${await digestBefore(folder, start)}`)) return null;
  // After a crash, a server that does not sync both may have transactions in its tables that its log lacks, or the reverse.
  for (const name of isDurable ? [] : names.slice(0, -1)) if (await isInUse(folder, name)) return null;
  return start;
}

function listRanges(folder: string, files: readonly LogFile[], start: LogPosition): readonly LogRange[] {
  const unread = filesFrom(files, start.file);
  if (unread.length === 1 && unread[0]?.bytes === start.offset) return [];
  return unread.flatMap(({ name, bytes }) => {
    const path = `${folder}/${name}`;
    if (name !== start.file) return [{ name, path, from: 0, to: bytes }];
    // A crash adds nothing to a file. Its last byte goes again, because a replay takes an absent file for a lost one.
    const from = Math.min(start.offset, bytes - 1);
    return [
      { name: headOf(name), path, from: 0, to: Math.min(bytes, headBytes) },
      { name, path, from, to: bytes },
    ];
  });
}

async function formatCursor(folder: string, end: LogEnd): Promise<string> {
  return `${end.file} ${end.offset} ${end.isDurable ? "durable" : "volatile"} ${await digestBefore(folder, end)}`;
}

async function digestBefore(folder: string, { file, offset }: LogPosition): Promise<string> {
  const from = Math.max(inUseAt + 1, offset - digestedBytes);
  const bytes = await readBytes(folder, file, from, Math.max(0, offset - from));
  const note = await readBytes(folder, offNote, 0, 64);
  return hash("sha256", Buffer.concat([note, bytes].filter((each) => each !== undefined))).slice(0, 16);
}
