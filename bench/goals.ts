/** One goal's row. A figure that is missing, or that noise has made negative, proves nothing. */
import { fixed, whole } from "./table.ts";
import type { TargetRow } from "./targets.ts";

export const atMost = (what: string, value: number, limit: number, unit: string): TargetRow =>
  judged(what, value, `≤ ${limit}${unit}`, `${fixed(value, unit === "" ? 0 : 2)}${unit}`, value <= limit);

export const atLeast = (what: string, value: number, limit: number): TargetRow =>
  judged(what, value, `≥ ${whole(limit)}`, whole(value), value >= limit);

const judged = (what: string, value: number, wanted: string, reached: string, holds: boolean): TargetRow =>
  Number.isFinite(value) && value >= 0
    ? { what, wanted, reached, verdict: holds ? "reached" : "missed" }
    : { what, wanted, reached: "", verdict: "not measured" };
