import { expect, it } from "vitest";
import { isWindow, nextOpening } from "./windows.ts";

const at = (time: string): number => Date.parse(`${time}:00Z`);

// 2027-01-02 is a Saturday. Berlin's clocks go forward on 2027-03-28 and back on 2027-10-31.
it.each([
  ["02:00-06:00", "2027-01-02T02:00", "open"],
  ["02:00-06:00", "2027-01-02T06:00", "2027-01-03T02:00"],
  ["Sat 22:00-04:00", "2027-01-03T03:59", "open"],
  ["Sat 22:00-04:00", "2027-01-02T03:59", "2027-01-02T22:00"],
  ["Fri-Mon 00:00-24:00", "2027-01-04T23:59", "open"],
  ["Fri-Mon 00:00-24:00", "2027-01-05T00:00", "2027-01-08T00:00"],
  ["02:00-06:00 Europe/Berlin", "2027-07-01T04:00", "2027-07-02T00:00"],
  ["01:00-04:00 Europe/Berlin", "2027-03-28T02:00", "2027-03-28T23:00"],
  ["01:00-04:00 Europe/Berlin", "2027-10-31T02:59", "open"],
  ["02:00-03:00 Europe/Berlin", "2027-03-28T12:00", "2027-03-29T00:00"],
])("%s at %s UTC: %s", (window, now, opens) => {
  expect(nextOpening([window], at(now))).toBe(at(opens === "open" ? now : opens));
});

it("is open while any window is, and always without one", () => {
  const now = at("2027-01-02T12:00");
  expect([nextOpening([], now), nextOpening(["Sun 01:00-02:00", "11:00-13:00"], now)]).toEqual([now, now]);
});

it.each(["", "02:00", "2:00-2:00", "Sat-Sun-Mon 02:00-03:00", "Sa 02:00-03:00", "02:00-24:30", "02:00-03:00 Mars/Olympus"])(
  "refuses %j",
  (text) => expect(isWindow(text)).toBe(false),
);
