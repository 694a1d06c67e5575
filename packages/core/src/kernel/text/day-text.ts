const isLeap = (year: number): boolean => year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0);

/** "2026-11-21", in UTC, of Unix milliseconds from 1970 on. */
export function dayText(at: number): string {
  let year = 1970;
  let month = 0;
  let day = Math.floor(at / 86_400_000);
  while (day >= (isLeap(year) ? 366 : 365)) day -= isLeap(year++) ? 366 : 365;
  const lengths = [31, isLeap(year) ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
  while (day >= (lengths[month] ?? Infinity)) day -= lengths[month++] ?? 0;
  return `${year}-${String(month + 1).padStart(2, "0")}-${String(day + 1).padStart(2, "0")}`;
}
