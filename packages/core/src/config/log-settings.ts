/** `[logs]`: how much of their output workloads keep. The argument is a configuration as `redactConfiguration` writes it. */
import { parseBytes } from "../kernel/text/parse-amount.ts";
import { parseDurationMs } from "../kernel/text/parse-duration.ts";

/** The keys as the file and the log have them. */
export interface LogSection {
  readonly size?: string;
  readonly age?: string;
  readonly removed_size?: string;
  readonly last_lines?: boolean;
}

export interface LogRetention {
  /** Of each placement. */
  readonly bytes: number;
  /** Null: only their size limits the logs of instances that still exist. */
  readonly ageMs: number | null;
  readonly removedAgeMs: number;
  /** Of all removed instances of a node. */
  readonly removedBytes: number;
}

export const logDefaults = { size: "20MiB", removedAge: "7d", removedSize: "256MiB" } as const;

export const logSectionIn = (configuration: unknown): LogSection =>
  (configuration as { readonly logs?: LogSection } | null | undefined)?.logs ?? {};

export function logRetentionOf({ size, age, removed_size: removedSize }: LogSection): LogRetention {
  return {
    bytes: Math.round(parseBytes(size ?? logDefaults.size)),
    ageMs: age === undefined ? null : parseDurationMs(age),
    removedAgeMs: parseDurationMs(age ?? logDefaults.removedAge),
    removedBytes: parseBytes(removedSize ?? logDefaults.removedSize),
  };
}
