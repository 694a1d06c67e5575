import { expect, it } from "vitest";
import { formatWindow, formatWindowAlone } from "./window-text.ts";

const hour = (hours: number): number => Date.UTC(2026, 10, 21) + hours * 3_600_000;

it("draws a gap of one second, and the time since the log has ended", () => {
  const window = [
    { from: hour(0), until: hour(2) },
    { from: hour(2) + 2_000, until: hour(5) },
  ];
  expect(formatWindow(window, "aether app restore shop", hour(6)).split("\n")).toEqual([
    "restorable window, in UTC:",
    "  [####################.#############################          ] now",
    "  any second  2026-11-21 00:00:00 to 2026-11-21 02:00:00",
    "  gap         2026-11-21 02:00:00 to 2026-11-21 02:00:02",
    "  any second  2026-11-21 02:00:02 to 2026-11-21 05:00:00",
    "  not confirmed yet: the time since 2026-11-21 05:00:00",
    "a gap has no copied log: the database was restored or down, was idle before its node was lost, or its log was lost",
    "to return to a second: aether app restore shop --at TIME",
  ]);
});

it("fills the bar up to now only if the log is confirmed up to this second", () => {
  const window = [{ from: hour(0), until: hour(1) }];
  expect(formatWindow(window, "", hour(1) + 900)).toMatch(/#] now\n.*\nto return/);
  expect(formatWindow(window, "", hour(1) + 3_000)).toMatch(/# ] now\n.*\n {2}not confirmed yet/);
});

it("shows a database's window before its application has a backup", () => {
  const lines = formatWindowAlone([{ from: hour(0), until: hour(1) }], "shop", hour(1))?.split("\n");
  expect(lines?.[0]).toBe(
    "so far shop has its database's automatic backup; for one of the whole application: aether app backup create shop",
  );
  expect(lines?.at(-1)).toBe("to return to a second: aether app restore shop --at TIME");
  expect(formatWindowAlone([], "shop", hour(1))).toBeUndefined();
});

it("says how long an empty window normally lasts", () => {
  expect(formatWindow([], "", hour(1))).toContain("about a minute");
});

it("does not call the time since the last copied second a gap", () => {
  const text = formatWindow([{ from: hour(0), until: hour(1) }], "", hour(1) + 34_000);
  expect(text).toContain("not confirmed yet: the time since 2026-11-21 01:00:00");
  expect(text).not.toContain("gap");
});

it("offers the newest seconds only while the node of each database can copy them", () => {
  const window = [{ from: hour(0), until: hour(1) }];
  const current = { window, restFrom: "n1" };
  const text = formatWindow(window, "", hour(2), [current, current]);
  expect(text).toMatch(/#] now\n {2}any second .* 00:00:00 to now\nfor a time after .* 01:00:00, .* the log from n1\nto return/);
  const afterGap = { ...current, window: [...window, { from: hour(1.5), until: hour(1.6) }] };
  for (const other of [{ window }, afterGap])
    expect(formatWindow(window, "", hour(2), [current, other])).toContain("not confirmed yet");
});
