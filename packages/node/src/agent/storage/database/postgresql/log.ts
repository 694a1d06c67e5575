/**
 * Reads what the write-ahead log has gained since a cursor. How the data relates to the cursor decides, in this order:
 *
 * 1. It is on the cursor's timeline, and has the same bytes before the cursor: the log continues. A rollback or a replica can bring other
 *    bytes to the same position.
 * 2. A restore has begun its timeline: the log forks at the time that `prepare` has noted.
 * 3. A promotion has begun its timeline from the cursor's: the log forks now, with the rest of the former timeline.
 * 4. Otherwise, or if the server has removed a segment that is needed, the log begins anew.
 *
 * Invariant: a cursor lies between two records. So a replay can tell the log's end from damage.
 */
import { hash } from "node:crypto";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { waitUntil } from "@aether/system/internal/wait";
import type { LogChanges, LogRange, LogRest, Server } from "../engine.ts";
import { readBytes, readText, withFile } from "../folder-files.ts";
import { readRow, withSession, type Session } from "./psql.ts";
import { advanceSlot, dropSlot, keepLog } from "./slot.ts";
import { findRecordsEnd } from "./wal-records.ts";
import * as wal from "./wal.ts";

/** Stored as JSON in each piece. */
interface Cursor {
  /** The identifier that initdb has given the data. */
  readonly system: string;
  readonly timeline: number;
  /** The digest of the timeline's history. Two restores from one timeline give their new ones the same number. */
  readonly history: string;
  readonly lsn: number;
  /** The digest of the last bytes before `lsn`, and of the `wal.minimalNote`. */
  readonly tail: string;
}

/** The end of the server's log. */
interface End extends Pick<Cursor, "system" | "timeline" | "lsn"> {
  readonly segmentBytes: number;
  readonly history: wal.History;
  readonly folder: string;
}

type Joined = Pick<LogChanges, "link"> & { readonly stretches: readonly wal.Stretch[] };

const tailBytes = 64 * 1_024;

const digest = (content: string | Buffer): string => hash("sha256", content).slice(0, 16);

export function readLog(server: Server, cursorText: string | null, retainedBytesMax: number): Promise<LogChanges> {
  return withSession(server, async (session) => {
    await keepLog(session, retainedBytesMax);
    const at = Date.now();
    const end = await findEnd(server, session);
    await advanceSlot(session, end.lsn - retainedBytesMax);
    const tail = await digestTail(end, end.timeline, end.lsn);
    if (tail === undefined) throw new Error(`the end of PostgreSQL's log is not in ${wal.walFolder}`);
    const next: Cursor = { system: end.system, timeline: end.timeline, history: digest(end.history.text), lsn: end.lsn, tail };

    const cursor = parseCursor(cursorText);
    const joined = cursor?.system === end.system ? await join(cursor, end, at) : null;
    const ranges = joined && (await listRanges(end, joined));
    if (joined === null || ranges === null) return { link: { kind: "begins" }, ranges: [], cursor: JSON.stringify(next), at };
    return { link: joined.link, ranges, cursor: JSON.stringify(next), at };
  });
}

export async function readLogFiles(folder: string, cursorText: string): Promise<LogRest | null> {
  const at = Date.now();
  const cursor = parseCursor(cursorText);
  const found = cursor && (await findRecordsEnd(folder, cursor.timeline, cursor.lsn));
  if (cursor === null || found === null) return null;
  const { system, timeline } = cursor;
  const { lsn, segmentBytes } = found;
  const end: End = { lsn, segmentBytes, system, timeline, history: await wal.readHistory(folder, timeline), folder };
  const joined = await join(cursor, end, at);
  if (joined?.link.kind !== "continues") return null;
  const ranges = await listRanges(end, joined);
  const tail = await digestTail(end, timeline, end.lsn);
  if (ranges === null || tail === undefined) return null;
  const rest = { link: joined.link, ranges, cursor: JSON.stringify({ ...cursor, lsn, tail }), at };
  return found.isDamaged ? { ...rest, at: Math.min(found.committedAt, at), damagedAt: wal.formatLsn(lsn) } : rest;
}

/** The slot stays one byte behind, so that the cursor's tail is kept also at the end of a segment. */
export async function releaseLog(server: Server, cursorText: string): Promise<void> {
  const cursor = parseCursor(cursorText);
  if (cursor !== null) await withSession(server, (session) => advanceSlot(session, cursor.lsn - 1));
}

export const stopKeepingLog = (server: Server): Promise<void> => withSession(server, dropSlot);

/** It is the end of the last record, and the server has written all before it. With `synchronous_commit = off` that may take a moment. */
async function findEnd({ folder, signal }: Server, session: Session): Promise<End> {
  const row = await readRow(
    session,
    `select system_identifier::text as system, pg_walfile_name(pg_current_wal_lsn()) as file, pg_current_wal_insert_lsn() as next,
       pg_size_bytes(current_setting('wal_segment_size')) as segment, current_setting('wal_block_size')::int as page
     from pg_control_system()`,
  );
  const segmentBytes = wal.parseSegmentBytes(row["segment"]);
  let lsn = wal.parseLsn(row["next"]);
  // The place of the next record lies after the header of a page that may not exist yet.
  if (lsn % segmentBytes === wal.segmentHeaderBytes) lsn -= wal.segmentHeaderBytes;
  else if (lsn % Number(row["page"]) === wal.pageHeaderBytes) lsn -= wal.pageHeaderBytes;

  const isFlushed = async () => wal.parseLsn(await session.run("select pg_current_wal_flush_lsn();")) >= lsn;
  // Only a commit makes the server write the records of an open transaction.
  if (!(await isFlushed())) await session.run("select pg_current_xact_id();");
  await waitUntil(isFlushed, Infinity, { signal });

  const timeline = wal.timelineOf(String(row["file"]));
  const history = await wal.readHistory(folder.onNode, timeline);
  return { system: String(row["system"]).slice(0, 20), timeline, lsn, segmentBytes, history, folder: folder.onNode };
}

async function join(cursor: Cursor, end: End, now: number): Promise<Joined | null> {
  const { timeline, history, segmentBytes, folder } = end;
  if (cursor.timeline === timeline && cursor.history === digest(history.text)) {
    const isSame = cursor.lsn <= end.lsn && cursor.tail === (await digestTail(end, timeline, cursor.lsn));
    return isSame ? { link: { kind: "continues" }, stretches: [{ timeline, from: cursor.lsn, to: end.lsn }] } : null;
  }
  const parent = history.ancestors.at(-1);
  if (parent === undefined) return null;
  // A timeline's first segment begins with a copy of its parent's bytes.
  const own = { timeline, from: wal.segmentStart(parent.to, segmentBytes), to: end.lsn };
  const restore = wal.findRestoreNote(history);
  if (restore !== null)
    return restore.forkedAt === undefined ? null : { link: { kind: "forks", forkedAt: restore.forkedAt }, stretches: [own] };

  if (parent.timeline !== cursor.timeline || cursor.history !== digest((await wal.readHistory(folder, parent.timeline)).text))
    return null;
  // The former primary may have logged more than its standby got. It has not acknowledged that, and a replay follows the history.
  if (cursor.lsn <= parent.to && cursor.tail !== (await digestTail(end, parent.timeline, cursor.lsn))) return null;
  return { link: { kind: "forks", forkedAt: now }, stretches: [{ ...parent, from: cursor.lsn }, own] };
}

/** Null if a segment is gone. */
async function listRanges(end: End, { link, stretches }: Joined): Promise<readonly LogRange[] | null> {
  const ranges: LogRange[] = [];
  const historyName = wal.historyName(end.timeline);
  if (link.kind === "forks")
    ranges.push({
      name: historyName,
      path: `${end.folder}/${wal.walFolder}/${historyName}`,
      from: 0,
      to: end.history.text.length,
    });
  for (const stretch of stretches)
    for (const range of wal.splitBySegment(stretch, end.segmentBytes)) {
      const path = await findSegment(end.folder, range.name);
      if (path === undefined) return null;
      ranges.push({ ...range, path: `${end.folder}/${path}` });
    }
  return ranges;
}

/** A server that archives its log renames the last segment of the timeline that it leaves. */
async function findSegment(folder: string, name: string): Promise<string | undefined> {
  const find = (path: string) => withFile(folder, path, async () => path);
  return (await find(`${wal.walFolder}/${name}`)) ?? (await find(`${wal.walFolder}/${name}.partial`));
}

/** Undefined if the segment is gone. The zeros with which a switch fills a segment up are the same in every log, so they are passed over. */
async function digestTail({ folder, segmentBytes }: End, timeline: number, lsn: number): Promise<string | undefined> {
  const path = await findSegment(folder, wal.segmentName(timeline, lsn - 1, segmentBytes));
  if (path === undefined) return undefined;
  const note = (await readText(folder, wal.minimalNote)) ?? "";
  const zeros = Buffer.alloc(tailBytes);
  for (let to = ((lsn - 1) % segmentBytes) + 1; to > 0; to -= tailBytes) {
    const from = Math.max(0, to - tailBytes);
    const bytes = await readBytes(folder, path, from, to - from);
    if (bytes?.length !== to - from) return undefined;
    if (!bytes.equals(zeros.subarray(0, bytes.length))) return digest(Buffer.concat([Buffer.from(note), bytes]));
  }
  return undefined;
}

/** Null also for the cursor of another engine, whose data the volume had before. */
function parseCursor(text: string | null): Cursor | null {
  const found = parseJson(text ?? "null");
  if (!isRecord(found)) return null;
  const { system, timeline, history, lsn, tail } = found;
  const hasNumbers = Number.isSafeInteger(timeline) && Number.isSafeInteger(lsn) && Number(lsn) > 0;
  return hasNumbers && [system, history, tail].every((each) => typeof each === "string") ? (found as unknown as Cursor) : null;
}
