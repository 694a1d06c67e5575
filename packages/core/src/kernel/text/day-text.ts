const isLeap = (year: number): boolean => year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0);
const monthLengths = (year: number) => [31, isLeap(year) ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** "2026-11-21", in UTC, of Unix milliseconds from 1970 on. */
export function dayText(at: number): string {
  let year = 1970;
  let month = 0;
  let day = Math.floor(at / 86_400_000);
  while (day >= (isLeap(year) ? 366 : 365)) day -= isLeap(year++) ? 366 : 365;
  const lengths = monthLengths(year);
  while (day >= (lengths[month] ?? Infinity)) day -= lengths[month++] ?? 0;
  return `${year}-${String(month + 1).padStart(2, "0")}-${String(day + 1).padStart(2, "0")}`;
}

/** The Unix milliseconds of a time in UTC such as "20261121T054220.000Z". */
export function parseCompactTime(text: string): number {
  const numberAt = (from: number, to: number): number => Number(text.slice(from, to));
  const year = numberAt(0, 4);
  let days = numberAt(6, 8) - 1;
  for (let earlier = 1970; earlier < year; earlier++) days += isLeap(earlier) ? 366 : 365;
  for (const length of monthLengths(year).slice(0, numberAt(4, 6) - 1)) days += length;
  const minutes = (days * 24 + numberAt(9, 11)) * 60 + numberAt(11, 13);
  return minutes * 60_000 + numberAt(13, 15) * 1_000 + numberAt(16, 19);
}

/** "2026-11-21 12:04 UTC". */
export const minuteText = (at: number): string => `${dayText(at)} ${clockText(at).slice(0, 5)} UTC`;

/** "2026-11-21 12:04:07 UTC". */
export const secondText = (at: number): string => `${dayText(at)} ${clockText(at)} UTC`;

function clockText(at: number): string {
  const seconds = Math.floor(at / 1_000) % 86_400;
  const parts = [Math.floor(seconds / 3_600), Math.floor(seconds / 60) % 60, seconds % 60];
  return parts.map((part) => String(part).padStart(2, "0")).join(":");
}
