/** Polling for `--watch`, where what is shown depends on the events of many nouns. */
import { setTimeout as sleep } from "node:timers/promises";
import { momentText } from "../terminal/moment.ts";
import type { Shell } from "../terminal/shell.ts";
import { isOutage } from "./https-api.ts";

/** Reads until Ctrl-C. Each item of a list adds 1 ms to the interval. An outage is a failure only at the first read. */
export async function* poll<A>(
  shell: Shell,
  read: () => Promise<A>,
  everyMs = 500,
): AsyncGenerator<{ readonly now: A; readonly before?: A }> {
  let before = await read();
  yield { now: before };
  for (let isDown = false; ;) {
    await Promise.all([shell.drained(), sleep(everyMs + (Array.isArray(before) ? before.length : 0))]);
    try {
      const now = await read();
      yield { now, before };
      before = now;
      isDown = false;
    } catch (error) {
      if (!isOutage(error)) throw error;
      if (!isDown) shell.err(`note: ${error.message}; still trying\n`);
      isDown = true;
    }
  }
}

/** A line for each item that was added, changed or removed. The first of its cells names an item. */
export function changeLines<A extends object>(
  before: readonly A[],
  now: readonly A[],
  cellsOf: (item: A) => readonly string[],
  isJson: boolean,
): string {
  const idOf = (one: A) => cellsOf(one)[0];
  const formatItem = (one: A): string => (isJson ? JSON.stringify(one) : cellsOf(one).join("  "));
  const line = (change: string, one: A): string =>
    isJson ? `${JSON.stringify({ ...one, change })}\n` : `${momentText(Date.now())}  ${change.padEnd(7)}  ${formatItem(one)}\n`;
  const old = new Map(before.map((one) => [idOf(one), formatItem(one)]));
  const ids = new Set(now.map(idOf));
  return [
    ...now
      .filter((one) => old.get(idOf(one)) !== formatItem(one))
      .map((one) => line(old.has(idOf(one)) ? "changed" : "added", one)),
    ...before.filter((one) => !ids.has(idOf(one))).map((one) => line("removed", one)),
  ].join("");
}
