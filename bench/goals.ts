/** One goal's row. A figure that is missing, or that noise has made negative, proves nothing. */
import { fixed, markdown, whole } from "./markdown.ts";

export interface TargetRow {
  readonly what: string;
  readonly wanted: string;
  readonly reached: string;
  readonly verdict: "reached" | "missed" | "not measured";
}

export const atMost = (what: string, value: number, limit: number, unit: string): TargetRow =>
  evaluate(what, value, `≤ ${limit}${unit}`, `${fixed(value, unit === "" ? 0 : 2)}${unit}`, value <= limit);

export const atLeast = (what: string, value: number, limit: number): TargetRow =>
  evaluate(what, value, `≥ ${whole(limit)}`, whole(value), value >= limit);

const evaluate = (what: string, value: number, wanted: string, reached: string, holds: boolean): TargetRow =>
  Number.isFinite(value) && value >= 0
    ? { what, wanted, reached, verdict: holds ? "reached" : "missed" }
    : { what, wanted, reached: "", verdict: "not measured" };

export const targetsTable = (rows: readonly TargetRow[]): string =>
  markdown([
    ["what", "wanted", "reached", "verdict"],
    ...rows.map(({ what, wanted, reached, verdict }) => [what, wanted, reached, verdict === "missed" ? "**missed**" : verdict]),
  ]);
