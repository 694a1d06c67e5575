/** "42s", "5m 3s", "2h 10m": rounded up, for an upper bound. */
export function spanText(ms: number): string {
  const seconds = Math.ceil(ms / 1_000);
  const minutes = Math.ceil(ms / 60_000);
  if (seconds < 60) return `${seconds}s`;
  return seconds < 3_600 ? inTwoUnits(seconds, "m", "s") : inTwoUnits(minutes, "h", "m");
}

/** `count` is in the small unit, of which sixty make the large one. */
function inTwoUnits(count: number, largeUnit: string, smallUnit: string): string {
  const whole = `${Math.floor(count / 60)}${largeUnit}`;
  const rest = count % 60;
  return rest === 0 ? whole : `${whole} ${rest}${smallUnit}`;
}
