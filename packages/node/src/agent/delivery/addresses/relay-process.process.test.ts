import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { addressFolder } from "./kernel.ts";
import { applyToRelay } from "./relay-process.ts";
import { tableFile } from "./table.ts";

const relay = [process.execPath, join(import.meta.dirname, "testing/relay-main.ts")];

function makeFolder() {
  const dataDir = mkdtempSync(join(tmpdir(), "aether-relay-"));
  const folder = addressFolder(dataDir);
  onTestFinished(async () => {
    await folder.clear();
    rmSync(dataDir, { recursive: true });
  });
  return { dataDir, folder };
}

it("a relay that starts slowly is not ended, and takes the next table", { timeout: 120_000 }, async () => {
  const { dataDir, folder } = makeFolder();
  const command = ["sh", "-c", 'sleep 21; exec "$@"', "sh", ...relay];
  const apply = () => applyToRelay(folder, command, { dataDir, forwards: [] });

  await expect(apply()).rejects.toThrow("the relay is still starting");
  await expect.poll(apply, { timeout: 90_000 }).toEqual([]);
});

it("a table is written only when it has changed or was lost", { timeout: 60_000 }, async () => {
  const { dataDir, folder } = makeFolder();
  const table = { dataDir, forwards: [] };
  // Each write replaces the file by another.
  const readInode = () => statSync(folder.pathOf(tableFile)).ino;
  await applyToRelay(folder, relay, table);
  const inode = readInode();

  await applyToRelay(folder, relay, table);
  expect(readInode()).toBe(inode);

  folder.remove(tableFile);
  await applyToRelay(folder, relay, table);
  expect(JSON.parse(folder.read(tableFile))).toEqual(table);

  const changed = { ...table, dataDir: `${dataDir}/` };
  await applyToRelay(folder, relay, changed);
  expect(JSON.parse(folder.read(tableFile))).toEqual(changed);
});
