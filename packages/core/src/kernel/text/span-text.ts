/** "42s", "5m 3s", "2h 10m": rounded up, for an upper bound. */
export function spanText(ms: number): string {
  const seconds = Math.ceil(ms / 1_000);
  const minutes = Math.ceil(ms / 60_000);
  if (seconds < 60) return `${seconds}s`;
  const [count, large, small] = seconds < 3_600 ? [seconds, "m", "s"] : [minutes, "h", "m"];
  return `${Math.floor(count / 60)}${large}${count % 60 === 0 ? "" : ` ${count % 60}${small}`}`;
}
