/** The figures of PostgreSQL's failovers as markdown. Pure. */
import { headline, headlinesTable } from "../headline.ts";
import { fixed, whole } from "../markdown.ts";

export interface PostgresData {
  /** The longest time without an acknowledged write, for each move and each death. */
  readonly moveMs: readonly number[];
  readonly deathMs: readonly number[];
  /** From the new primary's passing the role's check until the role's address leads to it, for all of those. */
  readonly followMs: readonly number[];
  readonly acknowledged: number;
  readonly missing: number;
}

/** The longest gap between two of the times that ends after `sinceMs`. Several writers note the times, so they are not in order. */
export function longestPauseMs(timesMs: readonly number[], sinceMs: number): number {
  const sorted = timesMs.toSorted((a, b) => a - b);
  return Math.max(...sorted.map((at, index) => (at > sinceMs ? at - (sorted[index - 1] ?? sinceMs) : 0)));
}

export function postgresBlock({ moveMs, deathMs, followMs, acknowledged, missing }: PostgresData): string {
  const seconds = (all: readonly number[]): string => all.map((ms) => fixed(ms / 1_000, 1)).join(", ");
  return [
    headlinesTable([
      headline("no writes after the death of the primary's node, worst", Math.max(...deathMs) / 1_000, " s"),
      headline("no writes in a planned move, worst", Math.max(...moveMs) / 1_000, " s"),
      headline("the role's address follows its check, worst", Math.max(...followMs) / 1_000, " s"),
      headline(`lost of ${whole(acknowledged)} acknowledged writes`, missing),
    ]),
    `Each death, in seconds: ${seconds(deathMs)}. Each move: ${seconds(moveMs)}.`,
  ].join("\n\n");
}
