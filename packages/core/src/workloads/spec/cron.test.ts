import * as Cron from "effect/Cron";
import * as Result from "effect/Result";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { normaliseSchedule } from "./cron.ts";
import { cronFault, nextDueTime } from "./schedule.ts";

function dueTimes(written: string, from: string, count: number): readonly string[] {
  let at = Date.parse(`${from}Z`);
  return Array.from({ length: count }, () =>
    new Date((at = nextDueTime(normaliseSchedule(written), at) ?? 0)).toISOString().slice(0, 16),
  );
}

it.each([
  ["0 9 * * SAT-SUN", "0 9 * * 6,0"],
  ["0 22-2/2 * nov-feb ?", "0 22,0,2 * 11,12,1,2 *"],
  ["0 9 ? January Monday-Friday", "0 9 * Jan Mon-Fri"],
  ["*/60 */24 * * *", "0 0 * * *"],
  ["30 0 9 * * * *", "30 0 9 * * *"],
  ["@Annually", "0 0 1 1 *"],
  ["@daily", "0 0 * * *"],
  [" 0  9 * * tue", " 0  9 * * tue"],
])("%j is stored as %j", (written, cron) => {
  expect(normaliseSchedule(written).cron).toBe(cron);
});

// 1 January 2028 is a Saturday, in a leap year.
it.each([
  ["0 0 L * *", ["2028-01-31T00:00", "2028-02-29T00:00", "2028-03-31T00:00"]],
  ["0 0 15,L * *", ["2028-01-15T00:00", "2028-01-31T00:00", "2028-02-15T00:00"]],
  ["0 0 * * 5#3", ["2028-01-21T00:00", "2028-02-18T00:00"]],
  ["0 0 ? * friL", ["2028-01-28T00:00", "2028-02-25T00:00", "2028-03-31T00:00"]],
  ["0 0 10 * SUN#1", ["2028-01-02T00:00", "2028-01-10T00:00", "2028-02-06T00:00"]],
  ["0 0 1W * *", ["2028-01-03T00:00", "2028-02-01T00:00"]],
  ["0 0 15W,16W 1 *", ["2028-01-14T00:00", "2028-01-17T00:00"]],
  ["0 0 LW 4,9 *", ["2028-04-28T00:00", "2028-09-29T00:00"]],
  ["0 0 * FEB TUE#5", ["2028-02-29T00:00", "2056-02-29T00:00"]],
  ["CRON_TZ=Pacific/Auckland 0 0 L * *", ["2028-01-30T11:00", "2028-02-28T11:00"]],
  ["TZ=America/Los_Angeles 0 23 L * *", ["2028-01-01T07:00", "2028-02-01T07:00"]],
  ["@every 90m", ["2028-01-01T01:30", "2028-01-01T03:00"]],
])("%j is due on the right days", (written, expected) => {
  expect(dueTimes(written, "2028-01-01T00:00", expected.length)).toEqual(expected);
});

it.each([
  ["*/90 * * * *", /minute cannot be "\*\/90".*@every 90m/],
  ["0 24 * * *", /hour cannot be "24".*0 to 23/],
  ["0 0 * * FRI#6", /weekday cannot be "FRI#6".*FRI#3/],
  ["0 2 * * MON *", /month cannot be "MON".*first is seconds/],
  ["H 2 * * *", /minute.*random/],
  ["0 0 30 2 *", /never comes due.*L /],
  ["0 0 31W 4 *", /never comes due/],
  ["0 0 1 1 * 2030", /no year/],
  ["0 2 * * * /usr/bin/backup --all", /move the rest to command/],
  ["0 2 * *", /4 fields/],
  ["@every 90", /@every 90m/],
  ["@reboot", /\[init\]/],
  ["@nightly", /@daily/],
])("%j is refused with its field and a remedy", (written, words) => {
  const { message, hint } = cronFault(normaliseSchedule(written).cron) ?? {};
  expect(`${message}; ${hint}`).toMatch(words);
});

it("any schedule is refused, or moves forward; and a plain one is stored unchanged", async () => {
  const usual = fc.constantFrom("*", "1", "5", "*/2", "1-5", "2/3", "7", "1,3");
  const odd = fc.constantFrom(..."0 31 60 ? L LW 31W 5L 5#5 SAT-SUN mon-fri DEC 7-1 5-2/2 */0 */7 *,1 1, - # L/2 007".split(" "));
  const field = fc.oneof({ arbitrary: usual, weight: 4 }, odd);
  const schedules = await fc.sample(fc.array(field, { minLength: 5, maxLength: 6 }), { seed: 25, numRuns: 400 });
  const texts = schedules.map((all) => all.join(" "));
  const after = Date.parse("2027-03-27T12:00Z");
  const taken = texts.filter((text) => cronFault(normaliseSchedule(text).cron) === undefined);
  expect(taken.length).toBeGreaterThan(150);
  for (const text of taken) expect(nextDueTime(normaliseSchedule(text), after), text).toBeGreaterThan(after);
  for (const text of texts.filter((each) => Result.isSuccess(Cron.parse(each)))) expect(normaliseSchedule(text).cron).toBe(text);
});
