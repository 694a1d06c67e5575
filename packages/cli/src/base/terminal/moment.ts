/** What an operator writes for a moment: `--at`. */
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";

const daysMax = 3_650;
/** A zone's abbreviation, such as CST, is left out: several zones have the same. PostgreSQL prints "+01", and `date -R` "+0100". */
const calendarPattern =
  /^(\d{4}-\d{2}-\d{2})(?:[T ](\d{2}:\d{2})(?::(\d{2})(?:[.,](\d{1,3})\d{0,6})?)?\s*(?:Z|UTC|GMT|([+-]\d{2})(?::?(\d{2}))?)?)?$/i;

/**
 * Unix milliseconds of "2026-11-21 12:01:07", "2026-11-21T12:01:07.250+01:00", "2026-11-21", or of a time ago: "10m ago", "2h", "1d 6h", "1h30m".
 * A time of day without a zone is UTC, as all times that aether prints are; one in whole seconds is the end of its second, so that what was
 * shown to happen then has happened, unless its start is asked for. Null when it is none of these, no day of the calendar, or
 * more than ten years ago.
 */
export function parseMoment(text: string, nowMs: number, ofSecond: "start" | "end" = "end"): number | null {
  const ago = parseAgo(text.trim().replace(/\s+ago$/, ""));
  if (ago !== null) return nowMs - ago;
  const match = calendarPattern.exec(text.trim());
  if (match === null) return null;
  const [, day = "", minutes = "00:00", second, digits, zoneHours = "+00", zoneMinutes = "00"] = match;
  const seconds = second ?? "00";
  const meansEndOfSecond = second !== undefined && ofSecond === "end";
  const fraction = digits ?? (meansEndOfSecond ? "999" : "0");
  // Date.parse takes 31 February for 3 March.
  const there = Date.parse(`${day}T00:00:00Z`);
  if (Number.isNaN(there) || new Date(there).toISOString().slice(0, 10) !== day) return null;
  const at = Date.parse(`${day}T${minutes}:${seconds}.${fraction.padEnd(3, "0")}${zoneHours}:${zoneMinutes}`);
  return Number.isNaN(at) ? null : at;
}

function parseAgo(text: string): number | null {
  const ms = text === "0" ? Number.NaN : parseDurationMs(text);
  return ms <= daysMax * 86_400_000 ? ms : null;
}

/** "2026-11-21 12:01:07", UTC, as the events are shown. */
export const momentText = (ms: number): string => new Date(ms).toISOString().slice(0, 19).replace("T", " ");
