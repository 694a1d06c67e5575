/**
 * Compares what a watcher reads with what wakes it. A comment inside the watcher excuses a difference (docs/internals/controllers.md):
 *
 *     // Needs no wake-up for `pool`, `describeWait()`: REASON.
 *     // Late for `tenant`: WHAT WAITS.
 *
 * A name with brackets stands for all that this declaration reads. "any other table" excuses everything, for a controller that polls.
 */
import type { SourceGraph } from "./source-graph.ts";
import { findReads, type NarrowCall } from "./table-reads.ts";
import type { Watcher } from "./watchers.ts";

const everything = "any other table";

/** One sentence for each table that is forgotten, and for each excuse that is not needed. */
export function findFaults(graph: SourceGraph, watcher: Watcher, narrowCalls: readonly NarrowCall[]): readonly string[] {
  const { title, file, watches } = watcher;
  const excuses = graph.comments(watcher).flatMap(parseExcuses);

  const findForgotten = (excused: readonly string[]) => {
    if (watches === "log" || excused.includes(everything)) return [];
    const skipped = excused.filter((name) => name.endsWith("()")).map((name) => name.slice(0, -"()".length));
    const reads = findReads(graph, watcher, { narrowCalls, skipped });
    return [...reads].filter(([table]) => !watches.includes(table) && !excused.includes(table));
  };

  const forgotten = findForgotten(excuses);
  const needless = excuses.filter((_excuse, index) => findForgotten(excuses.toSpliced(index, 1)).length === forgotten.length);
  return [
    ...forgotten.map(([table, chain]) => {
      const place = chain.length === 0 ? "its own code" : chain.map(({ name }) => name).join(" > ");
      return `${title} (${file}) does not watch \`${table}\`, which it reads in ${place}`;
    }),
    ...needless.map((excuse) => `${title} (${file}) no longer needs its excuse for ${excuse}`),
  ];
}

/** The names that a comment excuses. A sentence without a reason after its colon excuses nothing. */
function parseExcuses(comment: string): readonly string[] {
  const sentences = comment.matchAll(/(?:Needs no wake-up|Late) for ([^:.]+): \S+ \S+/g);
  return [...sentences].flatMap(([, list = ""]) =>
    list === everything ? [everything] : (list.match(/(?<=`)[\w()-]+(?=`)/g) ?? []),
  );
}
