import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { addressFolder } from "./kernel.ts";
import { applyTable } from "../../helper-process/apply-table.ts";
import { tableFile } from "../../helper-process/control-socket.ts";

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
  const apply = () => applyTable(folder, command, { dataDir, forwards: [] }, "the relay");

  await expect(apply()).rejects.toThrow("the relay is still starting");
  await expect.poll(apply, { timeout: 90_000 }).toEqual([]);
});

it("a table is written only when it has changed or was lost", { timeout: 60_000 }, async () => {
  const { dataDir, folder } = makeFolder();
  const table = { dataDir, forwards: [] };
  // Each write replaces the file by another.
  const readInode = () => statSync(folder.pathOf(tableFile)).ino;
  await applyTable(folder, relay, table, "the relay");
  const inode = readInode();

  await applyTable(folder, relay, table, "the relay");
  expect(readInode()).toBe(inode);

  folder.remove(tableFile);
  await applyTable(folder, relay, table, "the relay");
  expect(JSON.parse(folder.read(tableFile))).toEqual(table);

  const changed = { ...table, dataDir: `${dataDir}/` };
  await applyTable(folder, relay, changed, "the relay");
  expect(JSON.parse(folder.read(tableFile))).toEqual(changed);
});
