import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { listDataFolders } from "./data-folders.ts";

function volumeWith(...files: readonly string[]): string {
  const top = mkdtempSync(join(tmpdir(), "aether-volume-"));
  onTestFinished(() => rmSync(top, { recursive: true }));
  for (const file of files) {
    mkdirSync(dirname(join(top, file)), { recursive: true });
    writeFileSync(join(top, file), "");
  }
  return top;
}

it("data folders are found down to the third level, and nothing inside them counts", async () => {
  expect(await listDataFolders(volumeWith("PG_VERSION", "base/1/PG_VERSION"))).toEqual([""]);
  const nested = volumeWith("lib/18/docker/PG_VERSION", "mysql/ibdata1", "a/b/c/d/PG_VERSION", "uploads/cat.png");
  expect(await listDataFolders(nested)).toEqual(["mysql", "lib/18/docker"]);
});

it("no link leads to a data folder, or makes one", async () => {
  const other = volumeWith("PG_VERSION");
  const top = volumeWith("file");
  symlinkSync(other, join(top, "pgdata"));
  symlinkSync(join(other, "PG_VERSION"), join(top, "PG_VERSION"));
  expect(await listDataFolders(top)).toEqual([]);
});
