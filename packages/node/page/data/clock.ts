/** Times are shown in the browser's zone, or on request in UTC, in which the command prints them. */
import { momentText } from "../text/words.ts";
import { state, update } from "./state.ts";

const key = "aether-utc";

/** What is added to a Unix time so that it reads as the shown zone's when it is written as UTC. */
export const offsetMs = (at: number): number => (state.isUtc ? 0 : -60_000 * new Date(at).getTimezoneOffset());

/** "2026-11-21 13:01:07". */
export const clockText = (at: number): string => momentText(at + offsetMs(at));

/** "UTC", "UTC+1" or "UTC-3:30". */
export function zoneText(at: number): string {
  const minutes = Math.round(Math.abs(offsetMs(at)) / 60_000);
  const rest = minutes % 60 === 0 ? "" : `:${String(minutes % 60).padStart(2, "0")}`;
  return minutes === 0 ? "UTC" : `UTC${offsetMs(at) < 0 ? "-" : "+"}${Math.floor(minutes / 60)}${rest}`;
}

/** The Unix time of "2026-11-21T13:01:07" in the shown zone. */
export const parseClock = (text: string): number => Date.parse(state.isUtc ? `${text}Z` : text);

/** Without an argument, takes the choice that this browser has kept. */
export function chooseUtc(isUtc?: boolean): void {
  try {
    if (isUtc !== undefined) localStorage.setItem(key, String(isUtc));
    update({ isUtc: localStorage.getItem(key) === "true" });
  } catch {
    update({ isUtc: isUtc ?? false });
  }
}
