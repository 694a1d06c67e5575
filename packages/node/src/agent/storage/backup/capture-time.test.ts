import { expect, it } from "vitest";
import { captureTimeOf, captureTimeTag } from "./capture-time.ts";
import { storedIn } from "./restic-output.ts";
import { joinBackups, secondHostOf } from "./two-parts.ts";

const timeOf = (at: number): string => new Date(at).toISOString();
const snapshot = (tags: readonly string[], start: number, hostname = "db") => ({
  id: "b359aec7".repeat(8),
  time: timeOf(1),
  hostname,
  tags,
  summary: { backup_start: timeOf(start), backup_end: timeOf(start + 5) },
});
const timesOf = (...snapshots: readonly object[]) => joinBackups(storedIn(JSON.stringify(snapshots))).map(captureTimeOf);

it("a backup tells when it was captured", () => {
  expect(timesOf(snapshot(["consistency=frozen", captureTimeTag(7)], 10))).toEqual([7]);
});

it("without that tag, a snapshot was taken by the start of its upload, and live files were read by its end", () => {
  expect(timesOf(snapshot(["consistency=snapshot"], 10), snapshot(["consistency=hook"], 20))).toEqual([10, 25]);
});

it("without that tag, the pause of a backup in passes was before the upload of its second part", () => {
  const second = snapshot(["capture=a", "consistency=frozen"], 30, secondHostOf("db"));
  expect(timesOf(snapshot(["capture=a", "consistency=none"], 10), second)).toEqual([30]);
});

it("an old restic has recorded no time", () => {
  expect(timesOf({ ...snapshot([], 10), summary: undefined })).toEqual([undefined]);
});
