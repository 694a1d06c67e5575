/** The verdicts of a rehearsal, their order and their words. The command and the dashboard load this file, so it imports no Schema. */
import { spanText } from "../../kernel/text/span-text.ts";

/** Both lists begin with the best. */
export const availabilities = ["serves", "returns", "unknown", "waits"] as const;
export const verdicts = [...availabilities, "loses-data"] as const;

export type Availability = (typeof availabilities)[number];

interface Rated {
  readonly verdict: (typeof verdicts)[number];
  readonly availability: Availability;
  readonly afterMs: number | null;
  readonly dataSince: number | null;
}

type Downtime = Pick<Rated, "availability" | "afterMs">;

export const longestDowntimeFirst = (one: Downtime, other: Downtime): number =>
  availabilities.indexOf(other.availability) - availabilities.indexOf(one.availability) ||
  (other.afterMs ?? 0) - (one.afterMs ?? 0);

export const worstOutcomeFirst = (one: Rated, other: Rated): number =>
  verdicts.indexOf(other.verdict) - verdicts.indexOf(one.verdict) ||
  (one.dataSince ?? 0) - (other.dataSince ?? 0) ||
  longestDowntimeFirst(one, other);

/** Goes on from the application's name, as do its two parts below. */
export function formatVerdict(rated: Rated, now: number): string {
  return rated.verdict === "loses-data" ? `${formatDataLoss(rated, now)}, and ${formatDowntime(rated)}` : formatDowntime(rated);
}

export function formatDowntime({ availability, afterMs }: Downtime): string {
  return {
    serves: "keeps serving",
    returns: `returns by itself after about ${spanText(afterMs ?? 0)}`,
    unknown: "has an unknown downtime",
    waits: "waits for a person",
  }[availability];
}

export function formatDataLoss({ dataSince }: Rated, now: number): string {
  if (dataSince === null) return "loses all data of a volume";
  return `loses the data of the last ${spanText(Math.max(0, now - dataSince))}`;
}
