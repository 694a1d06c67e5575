/**
 * GET /v1/events: the log's entries as NDJSON, one entry a line, from an index. With `follow` the answer stays open;
 * empty lines are heartbeats, and a reader resumes at the index after the last line it has.
 */
import type { ServerResponse } from "node:http";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { RecordedEntry } from "@aether/core/internal/kernel/event";
import type { EventStore } from "@aether/store/internal/types";
import { entryBatches } from "./entry-batches.ts";
import { PacedWriter } from "./paced-writer.ts";
import { sendProblem } from "./problem.ts";

export interface FeedQuery {
  /** Null: from the first entry that the log still holds, or with `follow` from the next new one. */
  readonly from: number | null;
  /** The most entries to send. Null: `feedLimitDefault`, or with `follow` no end. */
  readonly limit: number | null;
  /** Only the entries about this thing, such as "node/n2". */
  readonly thing: string | null;
  readonly follow: boolean;
  /** Heartbeats say how far the feed has looked, and a member without a leader ends it. */
  readonly progress?: true;
  /** What the reader may see of an entry, if anything. Default: all. */
  readonly censor?: (entry: RecordedEntry) => RecordedEntry | undefined;
}

export const feedLimitDefault = 1_000;
export const feedLimitMax = 100_000;
/** Open feeds that one node keeps at a time. */
export const feedsMax = 256;
const heartbeatMs = 5_000;

/** An entry as JSON shows it; `actor` is "role:name". */
export const showEntry = (e: RecordedEntry) => ({ ...e, actor: `${e.actor.role}:${e.actor.name}` });
export const renderEntry = (e: RecordedEntry): string => JSON.stringify(showEntry(e));

/** Reads `?from=&limit=&for=&follow=&progress=`; everything else in the query is not ours to evaluate. */
export function parseFeedQuery(query: URLSearchParams): FeedQuery | Rejection {
  const from = wholeNumber(query, "from", 0, Number.MAX_SAFE_INTEGER);
  if (typeof from === "object" && from !== null) return from;
  const limit = wholeNumber(query, "limit", 1, feedLimitMax);
  if (typeof limit === "object" && limit !== null) return limit;
  const thing = query.get("for");
  if (thing !== null && !/^[a-z][a-z-]*\/.{1,256}$/.test(thing)) {
    return reject("invalid", `?for=${thing} names no thing`, 'say noun/id, for example "node/n2" or "setting/cpu_warning"');
  }
  const follow = query.get("follow");
  return {
    from,
    limit,
    thing,
    follow: follow !== null && follow !== "false" && follow !== "0",
    ...(query.get("progress") === "true" && { progress: true }),
  };
}

/** Null when the query does not say. */
export function wholeNumber(query: URLSearchParams, name: string, min: number, max: number): number | null | Rejection {
  const text = query.get(name);
  if (text === null || text === "") return null;
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
  return reject("invalid", `?${name}=${text} is not a whole number from ${min} to ${max}`, "");
}

/** Writes what is held now, up to `limit`, and ends. Ends early, without error, when the reader goes away. */
export async function sendEvents(store: EventStore, query: FeedQuery, res: ServerResponse): Promise<void> {
  const { thing } = query;
  // A thing's history has a start of its own, and an earlier `from` is moved up to it. For the whole log, a `from` that is gone is refused.
  const first = thing === null ? store.stats().first : store.stats().historyFirst;
  const from = Math.max(thing === null ? 1 : first, query.from ?? first);
  if (from < first) return sendProblem(res, compacted(from, first), store.applied);
  startFeed(res, store.applied, first);
  const writer = new PacedWriter(res);
  for await (const entries of entryBatches(store, { from, to: store.applied, limit: query.limit ?? feedLimitDefault, thing })) {
    if (!(await writer.write(entries, (entry) => formatLine(query, entry)))) return;
  }
  writer.end();
}

/** Keeps the response open and writes entries as they are applied. Returns what ends the feed from this side. */
export function followEvents(store: EventStore, query: FeedQuery, res: ServerResponse, everyMs = heartbeatMs): () => void {
  const { first } = store.stats();
  const from = Math.max(1, query.from ?? store.applied + 1);
  if (from < first) {
    sendProblem(res, compacted(from, first), store.applied);
    return () => undefined;
  }
  startFeed(res, store.applied, first);
  const writer = new PacedWriter(res);
  let left = query.limit ?? Number.MAX_SAFE_INTEGER;
  let writing = false;
  const heartbeat = setInterval(() => {
    if (res.writableNeedDrain) return;
    // While a batch is being written, the watch is ahead of what the reader has, so no progress may be claimed.
    if (query.progress !== true || writing) return void res.write("\n");
    res.write(`${JSON.stringify({ index: watch.next - 1, kind: "progress" })}\n`);
    // 0 means that this member knows no leader.
    if (store.role.leader === 0) stop();
  }, everyMs);
  const stop = (): void => {
    clearInterval(heartbeat);
    watch.cancel();
    if (!res.writableEnded) res.end();
  };
  const write = async (entries: readonly RecordedEntry[]): Promise<void> => {
    writing = true;
    left -= entries.length;
    await writer.write(entries, (entry) => formatLine(query, entry));
    await writer.flush();
    writing = false;
    if (left > 0) watch.resume();
    else stop();
  };
  const watch = store.watch({
    from,
    ...(query.thing === null ? {} : { thing: query.thing }),
    // The store calls this while it applies entries, and must not wait for a reader. `false` pauses the watch until the batch is written.
    onEntries: (entries) => {
      write(entries.slice(0, left)).catch(() => res.destroy());
      return false;
    },
    onEnd: stop,
  });
  res.on("close", stop);
  return stop;
}

function formatLine({ censor }: FeedQuery, entry: RecordedEntry): string {
  const shown = censor === undefined ? entry : censor(entry);
  return shown === undefined ? "" : `${renderEntry(shown)}\n`;
}

function startFeed(res: ServerResponse, index: number, first: number): void {
  res.writeHead(200, {
    "content-type": "application/x-ndjson",
    "aether-index": index,
    "aether-first": first,
    "cache-control": "no-store",
  });
  res.flushHeaders();
}

/** What is asked for begins below what is kept. */
export const compacted = (from: number, first: number): Rejection =>
  reject("compacted", `entry ${from} is no longer held; the first one held is ${first}`, `ask from=${first}`);
