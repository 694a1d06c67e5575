import { expect, it } from "vitest";
import { nextDueTime } from "./schedule.ts";

// Berlin's clocks change at 01:00 UTC on 28 March and 31 October 2027.
it.each([
  ["goes on through the repeated hour", "*/30 * * * *", "10-31T00:30", ["10-31T01:00", "10-31T01:30", "10-31T02:00"]],
  ["goes on across the skipped hour", "*/30 * * * *", "03-28T00:30", ["03-28T01:00", "03-28T01:30"]],
  ["runs once at a time that is repeated", "30 2 * * *", "10-31T00:00", ["10-31T00:30", "11-01T01:30"]],
  ["runs an hour later at a time that is skipped", "30 2 * * *", "03-28T00:00", ["03-28T01:30", "03-29T00:30"]],
  ["is still due at a skipped time just after the change", "30 2 * * *", "03-28T01:10", ["03-28T01:30"]],
  ["runs once in each of several hours", "15 1,2,3 * * *", "10-31T00:00", ["10-31T00:15", "10-31T02:15"]],
  ["that lists every hour goes on through the repeated one", "0 0-23 * * *", "10-31T00:10", ["10-31T01:00", "10-31T02:00"]],
  ["steps over the weekdays up to Sunday", "0 0 * * 1/2", "03-27T00:00", ["03-27T23:00", "03-28T22:00"]],
  ["needs both day and weekday if one has a star", "0 0 */2 * MON", "10-01T00:00", ["10-10T22:00", "10-24T22:00"]],
  ["keeps to its weekday", "0 * * * MON", "10-30T00:00", ["10-31T23:00", "11-01T00:00"]],
])("a schedule %s", (_what, cron, from, expected) => {
  let at = Date.parse(`2027-${from}Z`);
  const times = expected.map(() => (at = nextDueTime({ cron, timeZone: "Europe/Berlin" }, at) ?? 0));
  expect(times.map((time) => new Date(time).toISOString().slice(5, 16))).toEqual(expected);
});
