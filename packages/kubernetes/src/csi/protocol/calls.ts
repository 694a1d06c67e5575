/** How a call waits, keeps other calls out, and pages a list. */
import { pause } from "../../base/pause.ts";
import { CsiError } from "./messages.ts";

/** Repeats `poll` until it gives no text. The text says what the call waits for, and is the error when its time is up. */
export async function until<T extends object | null>(signal: AbortSignal, poll: () => Promise<T | string>): Promise<T> {
  for (let pauseMs = 50; ; pauseMs = Math.min(1_000, pauseMs * 1.5)) {
    const found = await poll();
    if (typeof found !== "string") return found;
    await pause(pauseMs, signal);
    if (signal.aborted) throw new CsiError("DEADLINE_EXCEEDED", `still waiting: ${found}`);
  }
}

/** One call at a time for each thing. A caller that has given up repeats its call while the first may still be formatting. */
export class Locks {
  readonly #held = new Set<string>();

  async hold<T>(things: readonly string[], work: () => Promise<T>): Promise<T> {
    const taken = things.find((thing) => this.#held.has(thing));
    if (taken !== undefined) throw new CsiError("ABORTED", `another call is working on ${taken}`);
    for (const thing of things) this.#held.add(thing);
    try {
      return await work();
    } finally {
      for (const thing of things) this.#held.delete(thing);
    }
  }
}

export interface PageRequest {
  readonly maxEntries: number;
  readonly startingToken: string;
}

/** A token names the last id of its page, so it stays valid while entries come and go. */
export function pageOf<T>({ maxEntries, startingToken }: PageRequest, all: readonly T[], idOf: (entry: T) => string) {
  if (maxEntries < 0) throw new CsiError("INVALID_ARGUMENT", "max_entries is negative");
  const after = startingToken === "" ? "" : /^after:(.+)$/.exec(startingToken)?.[1];
  if (after === undefined)
    throw new CsiError("ABORTED", "this driver has not given that starting_token; list from the beginning");
  const rest = all.filter((entry) => idOf(entry) > after).toSorted((a, b) => (idOf(a) < idOf(b) ? -1 : 1));
  const entries = rest.slice(0, maxEntries || undefined);
  const last = entries.length < rest.length ? entries.at(-1) : undefined;
  return { entries, nextToken: last === undefined ? "" : `after:${idOf(last)}` };
}
