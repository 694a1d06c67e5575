/** The days that Nomad's schedules name with L, W and #. Items are in capitals, with weekdays as numbers. */

export const isSpecialDay = (item: string): boolean => /^(?:LW?|(?:0?[1-9]|[12]\d|3[01])W)$/.test(item);
export const isSpecialWeekday = (item: string): boolean => /^[0-7](?:L|#[1-5])$/.test(item);

/** A day of the calendar. `weekday` is 0 for Sunday, and `last` is the month's last day. */
export interface Day {
  readonly day: number;
  readonly weekday: number;
  readonly last: number;
}

export function matchesSpecialDay(item: string, { day, weekday, last }: Day): boolean {
  if (item === "L") return day === last;
  // The nearest day from Monday to Friday that is in the same month.
  const wanted = item === "LW" ? last : Number.parseInt(item, 10);
  const itsWeekday = (weekday + wanted - day + 35) % 7;
  return wanted <= last && day === wanted + daysToWorkday(wanted, itsWeekday, last);
}

/** Saturday moves to Friday and Sunday to Monday, unless that would leave the month. */
function daysToWorkday(day: number, weekday: number, last: number): number {
  if (weekday === 6) return day === 1 ? 2 : -1;
  if (weekday === 0) return day === last ? -2 : 1;
  return 0;
}

export const matchesSpecialWeekday = (item: string, { day, weekday, last }: Day): boolean =>
  Number(item[0]) % 7 === weekday && (item[1] === "L" ? day + 7 > last : Math.ceil(day / 7) === Number(item[2]));
