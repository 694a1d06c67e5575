/** A view's own data. It is read again when the stream says that it may have changed, never by a timer of its own. */
import { useEffect, useRef, useState } from "preact/hooks";
import { withQuery } from "../text/place.ts";
import { call, problemOf } from "./api.ts";
import { isPast, shown, type Problem } from "./state.ts";
import { frameListeners } from "./stream.ts";

export interface Read<T> {
  /** After a failure other than `not_found`, the last answer stays. */
  readonly value?: T | undefined;
  readonly problem?: Problem;
  readonly again?: () => void;
}

interface Reading<T> {
  /** Whose changes matter. */
  readonly nouns?: readonly string[] | "all";
  /** Measurements are not in the log: the first frame after so long has them read again. */
  readonly maxAgeMs?: number;
  /** So many times as long is the rest between two requests. */
  readonly restFactor?: number;
  /** Sent by POST. */
  readonly body?: unknown;
  /** In place of the one request. The path then only names what is read. */
  readonly request?: () => Promise<T>;
  /** For an answer that is dear: asks only for what is newer than it. */
  readonly renew?: (last: T) => Promise<T>;
}

/** After an answer the page rests so long, or four times as long as the answer took. */
const restMs = 500;

/** Rows of the world at the moment that is shown. The stream's member has applied what it announced, so no quorum is asked. */
export const useWorld = <T>(path: string | null, nouns: readonly string[], maxAgeMs = Infinity, restFactor = 1): Read<T> =>
  useRead<T>(path && withQuery(path, isPast() ? { at: shown().index } : { consistency: "stale" }), {
    nouns,
    maxAgeMs,
    restFactor,
  });

/** A plan may depend on any row, and may cost a round of bids. So it follows every change, with long rests. */
export function usePlan<T>(read: () => Promise<T>): Read<T> {
  const newest = useRef(read);
  newest.current = read;
  return useRead("plan", { nouns: "all", restFactor: 2, request: () => newest.current() });
}

export function useRead<T>(
  path: string | null,
  { nouns = [], maxAgeMs = Infinity, restFactor = 1, body, request, renew }: Reading<T> = {},
): Read<T> {
  const [read, setRead] = useState<Read<T> & { readonly of?: string }>({});
  // Another query of the same thing shows the old answer until the new one is there.
  const of = path?.split("?")[0] ?? "";
  const isLive = !isPast();
  useEffect(() => {
    if (path === null) return;
    let isOver = false;
    let isBusy = false;
    let isWanted = false;
    let askedAt = 0;
    let last: T | undefined;
    const again = (): void => void ask();
    const ask = async (): Promise<void> => {
      isWanted = true;
      if (isBusy || isOver) return;
      isBusy = true;
      isWanted = false;
      askedAt = performance.now();
      try {
        last = await ((last === undefined ? undefined : renew?.(last)) ??
          request?.() ??
          call<T>(path, body === undefined ? {} : { method: "POST", body }));
        if (!isOver) setRead({ of, value: last, again });
      } catch (error) {
        const problem = problemOf(error);
        const kept = (old: typeof read) => (old.of === of && isLive && problem.reason !== "not_found" ? old.value : undefined);
        if (!isOver) setRead((old) => ({ of, value: kept(old), problem, again }));
      }
      await new Promise((resolve) =>
        setTimeout(resolve, restFactor * Math.min(5_000, Math.max(restMs, 4 * (performance.now() - askedAt)))),
      );
      isBusy = false;
      if (isWanted) void ask();
    };
    const onFrame = (changed: readonly string[] | null): void => {
      const matters = changed?.some((noun) => nouns === "all" || nouns.includes(noun)) ?? true;
      if (matters || isWanted || performance.now() - askedAt > maxAgeMs) void ask();
    };
    void ask();
    if (isLive) frameListeners.add(onFrame);
    return () => {
      isOver = true;
      frameListeners.delete(onFrame);
    };
  }, [path, isLive]);
  return read.of === of ? read : {};
}
