/** The main figures of a benchmark, which stand in one table beside its details. Pure. */
import { fixed, markdown, whole } from "./markdown.ts";

export interface Headline {
  readonly what: string;
  readonly measured: string;
}

/**
 * A figure without a unit is a count, and has no decimals. Several figures stand side by side.
 * A figure that is missing, or that noise has made negative, proves nothing.
 */
export function headline(what: string, figures: number | readonly number[] | undefined, unit = ""): Headline {
  const values = [figures ?? []].flat();
  const isMeasured = values.length > 0 && values.every((value) => Number.isFinite(value) && value >= 0);
  if (!isMeasured) return { what, measured: "not measured" };
  return { what, measured: values.map((value) => (unit === "" ? whole(value) : `${fixed(value, 2)}${unit}`)).join(" / ") };
}

export const headlinesTable = (rows: readonly Headline[], title = "what"): string =>
  markdown([[title, "measured"], ...rows.map(({ what, measured }) => [what, measured])]);
