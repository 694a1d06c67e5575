/** Maintenance windows, written as "Sat,Sun 02:00-06:00 Europe/Berlin". Without days: every day. Without a zone: UTC. */
import { isTimeZone, nextDueTime } from "../../workloads/spec/schedule.ts";

export const windowRule = 'a window such as "22:00-04:00" or "Mon-Fri,Sun 02:00-06:00 Europe/Berlin"';

const minuteMs = 60_000;
const hourMs = 3_600_000;
const dayMs = 86_400_000;
const weekdays = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
const grammar = /^(?:([A-Za-z,-]+) )?([01]?\d|2[0-3]):([0-5]\d)-([01]?\d|2[0-3]|24(?=:00)):([0-5]\d)(?: (\S+))?$/;

export const isWindow = (text: string): boolean => windowFault(text) === undefined;

/** Why the text is not a window. */
export function windowFault(text: string): string | undefined {
  const window = parseWindow(text);
  return typeof window === "string" ? window : undefined;
}

/** `now` while one of them is open, or there is none; otherwise when the next one opens. */
export function nextOpening(windows: readonly string[], now: number): number {
  const openings = windows.map(parseWindow).flatMap((window) => (typeof window === "string" ? [] : openingOf(window, now)));
  return openings.length === 0 ? now : Math.min(...openings);
}

interface Window {
  /** Two cron schedules. The days are those on which it opens. */
  readonly opens: string;
  readonly closes: string;
  readonly timeZone: string;
  readonly lengthMs: number;
}

function parseWindow(text: string): Window | string {
  const match = grammar.exec(text);
  if (match === null) return "write [DAYS] HH:MM-HH:MM [TIME ZONE], with times up to 24:00 and no space inside a part";
  const days = parseDays(match[1] ?? "sun-sat");
  const timeZone = match[6] ?? "UTC";
  const [fromHour = 0, fromMinute = 0, toHour = 0, toMinute = 0] = match.slice(2, 6).map(Number);
  const spanMs = (toHour - fromHour) * hourMs + (toMinute - fromMinute) * minuteMs;
  if (days === null) return "days are Mon, Tue, Wed, Thu, Fri, Sat and Sun, as in Mon-Fri,Sun";
  if (spanMs === 0) return "it ends when it begins; a whole day is 00:00-24:00";
  if (!isTimeZone(timeZone)) return "its time zone is not known; name one such as Europe/Berlin or UTC";
  const opens = `${fromMinute} ${fromHour} * * ${days.join()}`;
  const closes = `${toMinute} ${toHour % 24} * * *`;
  return { opens, closes, timeZone, lengthMs: spanMs > 0 ? spanMs : spanMs + dayMs };
}

/** A range may pass the week's end: "Fri-Mon". */
function parseDays(text: string): readonly number[] | null {
  const days = new Set<number>();
  for (const range of text.toLowerCase().split(",")) {
    const [first = -1, last = first, ...more] = range.split("-").map((name) => weekdays.indexOf(name));
    if (first < 0 || last < 0 || more.length > 0) return null;
    for (let ahead = 0; ahead <= (last - first + 7) % 7; ahead++) days.add((first + ahead) % 7);
  }
  return [...days];
}

function openingOf({ opens, closes, timeZone, lengthMs }: Window, now: number): number {
  const next = (cron: string, after: number): number => nextDueTime({ cron, timeZone }, after) ?? Infinity;
  // It follows the wall clock, so it is an hour longer or shorter in the night in which clocks change.
  let opening = next(opens, now - lengthMs - hourMs);
  for (; opening <= now; opening = next(opens, opening)) {
    const closing = next(closes, opening);
    // Where that night skips one of its ends, the next closing is a day away.
    if (now < (closing <= opening + lengthMs + hourMs ? closing : opening + lengthMs)) return now;
  }
  return opening;
}
