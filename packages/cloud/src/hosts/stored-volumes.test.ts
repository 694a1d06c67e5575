import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { preamble } from "./scripts.ts";
import { listingScript, parseStoredVolumes } from "./stored-volumes.ts";

/** `paths`: files of 64 KiB, and folders, which end with a slash. */
function listVolumes(...paths: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), "aether-volumes-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const path of paths) {
    mkdirSync(dirname(join(folder, `${path}-`)), { recursive: true });
    if (!path.endsWith("/")) writeFileSync(join(folder, path), Buffer.alloc(65_536, 1));
  }
  const script = preamble + listingScript([join(folder, "absent"), folder]);
  return parseStoredVolumes(execFileSync("sh", ["-c", script], { encoding: "utf8" }));
}

it("a volume is listed once, with its snapshots and with data that was set aside", () => {
  const [db, ...others] = listVolumes("db.0.data/rows", "db.0.data@snapshots/first/rows", "db.0.data@aside-17/rows");
  expect([db?.volume, db?.isReplica, others]).toEqual(["db.0.data", false, []]);
  expect(db?.bytes).toBeGreaterThanOrEqual(3 * 65_536);
});

it("marks and empty folders are no data", () => {
  expect(listVolumes()).toEqual([]);
  expect(listVolumes("db.0.data/", "db.0.data@epoch/1.7", "old.0.data@migration-folder/note")).toEqual([]);
});

it("an entry of an unknown kind counts as data", () => {
  expect(listVolumes("db.0.data@later/rows")).toMatchObject([{ volume: "db.0.data", isReplica: false }]);
});

it("a replica is one only where the host has nothing else of that volume", () => {
  expect(listVolumes("a.0.data@replica/rows", "b.0.data@aside-17/rows", "b.0.data@replica/rows")).toMatchObject([
    { volume: "a.0.data", isReplica: true },
    { volume: "b.0.data", isReplica: false },
  ]);
});
