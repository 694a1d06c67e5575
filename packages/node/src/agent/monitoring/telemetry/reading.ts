/** From the text of the kernel's files to readings. */
import type { Reading } from "@aether/core/internal/cluster/agent/telemetry";

export const unknown = "unknown";

/** NaN for anything but a decimal number: `Number` would make 0 of an empty text. */
export const decimal = (text = ""): number => (/^-?\d{1,20}(?:\.\d{1,9})?$/.test(text) ? Number(text) : Number.NaN);

/** The value rounded to two places, or "unknown" if it is not a number in this range. */
export const within = (value: unknown, min = 0, max = Number.MAX_SAFE_INTEGER): Reading<number> =>
  typeof value === "number" && value >= min && value <= max ? Number(value.toFixed(2)) : unknown;

export const numberOr = (reading: Reading<number>, otherwise: number): number => (reading === unknown ? otherwise : reading);

const labelCharsMax = 96;

/** One short line. */
export function label(text = ""): string {
  const line = text.trim().replaceAll(/\p{Cc}/gu, "?");
  return (line.length > labelCharsMax ? `${line.slice(0, labelCharsMax - 1)}…` : line).toWellFormed() || unknown;
}
