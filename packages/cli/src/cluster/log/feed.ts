/** Client of GET /v1/events: finds the range that the log holds and the index to start at, and reads or follows entries from there. */
import type { TimesAhead } from "@aether/core/internal/cluster/cluster/state";
import { searchTimeOf } from "@aether/core/internal/cluster/cluster/search-time";
import type { IncomingHttpHeaders } from "node:http";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Api, EntryAnswer } from "../../base/context/api.ts";
import { Failure } from "../../base/terminal/failure.ts";

/** Indexes, both included. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

export interface Reading {
  /** "node/n2" */
  readonly thing: string | undefined;
  /** False ends the reading; a promise holds back the next entry. */
  readonly onEntry: (entry: EntryAnswer) => boolean | Promise<boolean>;
  /** Compaction has taken entries that may have been about the thing; it goes on at `first`. */
  readonly onGap?: (first: number) => void;
}

const pageEntries = 10_000;

function buildFeedPath(parameters: Readonly<Record<string, string | number | boolean | undefined>>): string {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined);
  return `${apiPaths.feeds.events}?${given.map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`).join("&")}`;
}

/** The entry at an index, or the oldest, and the newest index of the member that answered. */
async function fetchEntry(api: Api, from?: number): Promise<{ entry?: EntryAnswer; newest: number }> {
  const seen: { entry?: EntryAnswer; newest: number } = { newest: 0 };
  const onLine = (entry: EntryAnswer): boolean => {
    seen.entry ??= entry;
    return true;
  };
  const onOpen = (headers: IncomingHttpHeaders): void => void (seen.newest = Number(headers["aether-index"]));
  await api.lines({ path: () => buildFeedPath({ from, limit: 1 }), from: 0, onOpen, onLine });
  return seen;
}

/** What the log holds now. */
export async function heldSpan(api: Api): Promise<Span> {
  const { entry, newest } = await fetchEntry(api);
  return { from: entry?.index ?? newest + 1, to: newest };
}

/** The first index at or after a time, by bisection. `stretches` are the cluster's `timesAhead`. */
export async function startOfTime(api: Api, span: Span, timeMs: number, stretches: readonly TimesAhead[]): Promise<number> {
  let low = span.from;
  let high = span.to + 1;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const { entry } = await fetchEntry(api, middle);
    if (entry !== undefined && searchTimeOf(entry, stretches) < timeMs) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Where the span's newest `count` entries begin; null when it has fewer. Those about a thing are sought backwards in growing windows. */
export async function startOfLast(api: Api, span: Span, count: number, thing: string | undefined): Promise<number | null> {
  if (thing === undefined || count === 0) return span.to + 1 - count < span.from ? null : span.to + 1 - count;
  // Each window ends just before the previous one, and is four times as wide.
  for (let to = span.to, width = count, missing = count; to >= span.from; to -= width, width *= 4) {
    const found: number[] = [];
    await readSpan(
      api,
      { from: Math.max(span.from, to + 1 - width), to },
      { thing, onEntry: ({ index }) => found.push(index) > 0 },
    );
    if (found.length >= missing) return found.at(-missing) ?? null;
    missing -= found.length;
  }
  return null;
}

/** Reads the span's entries page by page. Resolves with the index to go on from, or with null when `onEntry` has answered false. */
export async function readSpan(api: Api, span: Span, { thing, onEntry, onGap }: Reading): Promise<number | null> {
  // `next`: the first index not read yet. `newest`: the last index that the member has. `lines`: how many the current page has brought.
  const state = { next: span.from, newest: 0, lines: 0, wanted: true };
  const onOpen = (headers: IncomingHttpHeaders): void => {
    Object.assign(state, { newest: Number(headers["aether-index"]), lines: 0 });
    const first = Number(headers["aether-first"] ?? 0);
    if (first > state.next) onGap?.(first);
  };
  const onLine = async (entry: EntryAnswer): Promise<boolean> => {
    state.lines++;
    state.next = Math.min(entry.index, span.to) + 1;
    if (entry.index > span.to) return false;
    state.wanted = await onEntry(entry);
    return state.wanted;
  };
  while (state.next <= span.to) {
    const limit = Math.min(pageEntries, span.to + 1 - state.next);
    await api.lines({ path: (from) => buildFeedPath({ from, limit, for: thing }), from: state.next, onOpen, onLine });
    if (!state.wanted) return null;
    // A short page means that the member has no more. After a reconnection it may be a member that lags behind `span.to`.
    if (state.lines < limit) return Math.max(state.next, Math.min(state.newest, span.to) + 1);
  }
  return state.next;
}

/** Follows the log until `onEntry` answers false. Throws a Failure when no member goes on; `resume` words its hint from the next index. */
export async function followFrom(api: Api, start: number, { thing, onEntry }: Reading, words: FollowWords): Promise<void> {
  let next = start;
  let connections = 0;
  try {
    await api.lines({
      path: (from) => buildFeedPath({ from, for: thing, follow: true, progress: true }),
      from: start,
      endless: true,
      onOpen: (_headers, endpoint) => words.connected(endpoint, next, connections++ > 0),
      onLine: (line) => {
        next = line.index + 1;
        // A progress line is no entry: it only tells how far the log has come, so that a reconnection need not start further back.
        return (line.kind as string) === "progress" || onEntry(line);
      },
    });
  } catch (error) {
    if (!(error instanceof Failure) || error.reason !== "not_ready") throw error;
    throw new Failure(error.code, `no member continues the events from index ${next}`, words.resume(next), error.reason);
  }
}

export interface FollowWords {
  readonly connected: (endpoint: string, from: number, again: boolean) => void;
  readonly resume: (from: number) => string;
}
