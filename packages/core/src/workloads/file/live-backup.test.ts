import { expect, it } from "vitest";
import { liveBackupWarnings } from "./live-backup.ts";

const warningsOf = (backup: object, volume: object = {}, more: object = {}) =>
  liveBackupWarnings({
    volumes: [{ name: "data", ...volume }],
    backup: { schedule: "@daily", ...backup },
    ...more,
  });

it("a scheduled backup of live files says that it holds no single moment, and names the method that does", () => {
  expect(warningsOf({})).toEqual([expect.stringMatching(/of data read the live files.*may be unusable.*method = "snapshot"/)]);
  expect(warningsOf({ method: "live", before: "dump" }, { driver: "nfs" })).toEqual([
    expect.stringContaining("only what `before`"),
  ]);
});

it.each([
  [{ schedule: undefined }, {}, {}],
  [{ method: "snapshot" }, {}, {}],
  [{ volumes: ["other"] }, {}, {}],
  [{}, { driver: "zfs" }, {}],
  [{}, { from: "db", access: "read-only" }, {}],
  [{}, {}, { kind: "vm" }],
])("there is no warning with %j, %j, %j", (backup, volume, more) => {
  expect(warningsOf(backup, volume, more)).toEqual([]);
});
