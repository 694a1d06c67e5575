/** The one grammar of times in files and flags: Go's, which Docker, Kubernetes and Nomad use, with days, weeks and systemd's unit words. */

const units: readonly (readonly [ms: number, names: string])[] = [
  [1e-6, "ns"],
  [1e-3, "us µs μs"],
  [1, "ms msec"],
  [1_000, "s sec secs second seconds"],
  [60_000, "m min mins minute minutes"],
  [3_600_000, "h hr hrs hour hours"],
  [86_400_000, "d day days"],
  [604_800_000, "w week weeks"],
];
const msOfUnit = new Map(units.flatMap(([ms, names]) => names.split(" ").map((name) => [name, ms] as const)));

const part = /(\d+(?:\.\d*)?|\.\d+) ?(\p{L}+) ?/guy;
const charsMax = 64;

/** Whole milliseconds of "90s", "1m30s", "1.5h", "1d 6h" or "0". NaN for anything else, also for a number without a unit. */
export function parseDurationMs(written: string): number {
  const text = written.length > charsMax ? "" : written.trim().replaceAll(/\s+/g, " ");
  if (text === "0") return 0;
  const parts = [...text.matchAll(part)];
  if (text === "" || parts.map(([whole]) => whole).join("") !== text) return Number.NaN;
  // "1M" is a month to systemd, and a minute to others.
  const msOf = (unit: string): number => (unit === "M" ? undefined : msOfUnit.get(unit.toLowerCase())) ?? Number.NaN;
  const ms = Math.round(parts.reduce((sum, [, count, unit = ""]) => sum + Number(count) * msOf(unit), 0));
  return Number.isSafeInteger(ms) ? ms : Number.NaN;
}

/** What to write in place of a value that is no time. Undefined if it is one, or if only an example helps. */
export function durationRemedy(written: unknown): string | undefined {
  const text = typeof written === "number" || typeof written === "string" ? String(written).trim() : "";
  if (text.length > charsMax) return undefined;
  if (/^\d+(?:\.\d+)?$/.test(text)) return `add its unit, in quotes: "${text}s" for seconds`;
  if (/^\d+,\d{1,2} ?[a-z]+$/i.test(text)) return `write a decimal point: "${text.replace(",", ".")}"`;
  if (/\d ?(?:M|mo|months?|y|years?)$/.test(text)) return 'write m for minutes; write months and years as days, such as "30d"';
  return /^P[T\d]|^\d+:\d\d/.test(text) ? 'write each number with its unit, such as "1h30m"' : undefined;
}
