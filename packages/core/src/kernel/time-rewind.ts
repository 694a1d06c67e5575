/**
 * The one event that sets the log's time back, and what it does to the rows of all nouns (docs/internals/cluster.md). The event carries
 * its own rules, so a later release can write other rules and still replay this event to the same rows.
 */
import type { DomainEvent } from "./event.ts";
import { byName, type Stored, type Table, type World } from "./world.ts";

export const rewindEventType = "LogTimeRewound";

/** What becomes of a time that lies after the new time of the log. */
export type TimeTreatment =
  /** A time that the log had reached becomes just past. A later one keeps the span that it had left. */
  | { readonly as: "shifted" }
  /** As `shifted`, but a time that the log had reached stays: it may have been set by a clock that was right. */
  | { readonly as: "shifted-if-open" }
  /** It lies at most this long after the new time. */
  | { readonly as: "capped"; readonly afterMs: number }
  | { readonly as: "cleared" }
  | { readonly as: "kept" };

/** Applies to the numbers under this key, at any depth of a row. A rule for one noun goes before one for all (null). */
export interface TimeRule {
  readonly noun: string | null;
  readonly field: string;
  readonly treatment: TimeTreatment;
}

export interface Rewind {
  /** The log's time before and after, Unix milliseconds. */
  readonly from: number;
  readonly to: number;
  readonly rules: readonly TimeRule[];
  /** Nouns whose rows hold JSON of users, in which a key says nothing. */
  readonly opaque: readonly string[];
}

export const isRewind = (event: DomainEvent): event is DomainEvent & Rewind => event.type === rewindEventType;

/**
 * The rows that this event changes besides its own, as they are afterwards: those that were written after the new time. They keep their
 * `version` and `index`, because rules and clients read those as of the thing's own last event.
 */
export function* rewoundRows(
  event: DomainEvent,
  world: World,
  nouns: readonly Table<never>[],
): Iterable<{ readonly noun: string; readonly stored: Stored }> {
  if (!isRewind(event)) return;
  for (const { name: noun } of nouns) {
    const treatments = treatmentsOf(event, noun);
    // The caller writes each row before it takes the next, so they are collected first.
    const misdated = Array.from(world.all(byName(noun))).filter(({ at }) => at > event.to);
    for (const stored of misdated) {
      const row = event.opaque.includes(noun) ? stored.row : rewindValue(stored.row, treatments, event);
      yield { noun, stored: { ...stored, at: event.to, row } };
    }
  }
}

type Treatments = ReadonlyMap<string, TimeTreatment>;

function treatmentsOf({ rules }: Rewind, noun: string): Treatments {
  const general = rules.filter((rule) => rule.noun === null);
  const own = rules.filter((rule) => rule.noun === noun);
  return new Map([...general, ...own].map(({ field, treatment }) => [field, treatment]));
}

function rewindValue(value: unknown, treatments: Treatments, rewind: Rewind): unknown {
  if (Array.isArray(value)) return value.map((item) => rewindValue(item, treatments, rewind));
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  const fields = Object.entries(value).map(([field, inner]: [string, unknown]) => {
    if (typeof inner !== "number") return [field, rewindValue(inner, treatments, rewind)];
    const treatment = treatments.get(field);
    return [field, treatment === undefined || inner <= rewind.to ? inner : rewindTime(inner, treatment, rewind)];
  });
  return Object.fromEntries(fields);
}

function rewindTime(time: number, treatment: TimeTreatment, { from, to }: Rewind): number | null {
  switch (treatment.as) {
    case "shifted":
      return time <= from ? to - 1 : to + (time - from);
    case "shifted-if-open":
      return time <= from ? time : to + (time - from);
    case "capped":
      return Math.min(time, to + treatment.afterMs);
    case "cleared":
      return null;
    case "kept":
      return time;
  }
}
