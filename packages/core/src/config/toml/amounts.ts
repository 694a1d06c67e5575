/** Sizes and times, which files write as a text with a unit, and which are stored as bytes and milliseconds. */
import type * as Schema from "effect/Schema";
import { between } from "../../kernel/fields.ts";
import { exactSizeText, parseBytes, sizeRemedy } from "../../kernel/text/parse-amount.ts";
import { durationRemedy, parseDurationMs } from "../../kernel/text/parse-duration.ts";
import { durationText } from "../backup-settings.ts";

export interface Amount {
  /** The range of the stored number. */
  readonly schema: Schema.Codec<number, number>;
  /** Completes "must be …". */
  readonly rule: string;
  /** NaN for a text that is no such amount. */
  readonly read: (written: string) => number;
  readonly write: (stored: number) => string;
  readonly remedy: (written: unknown) => string | undefined;
}

export const size = (leastMiB: number): Amount => ({
  schema: between(leastMiB * 2 ** 20, 2 ** 50),
  rule: `a size with its unit${leastMiB === 0 ? "" : `, at least ${leastMiB}MiB`}`,
  read: (written) => Math.round(parseBytes(written)),
  write: exactSizeText,
  remedy: sizeRemedy,
});

export const timeText = (ms: number): string => (ms === 0 ? "0s" : durationText(ms));

export const duration = (minMs: number, maxMs: number): Amount => ({
  schema: between(minMs, maxMs),
  rule: `a time from ${timeText(minMs)} to ${timeText(maxMs)}`,
  read: parseDurationMs,
  write: timeText,
  remedy: durationRemedy,
});
