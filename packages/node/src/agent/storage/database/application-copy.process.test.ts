/** The jobs that fill the volumes of an application's copy, with real servers. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { startJob } from "../backup/testing/backup-story.ts";
import { makeQuickRepository } from "../backup/testing/quick-repository.ts";
import { folderDriver } from "../drivers/folder.ts";
import { Archive } from "./mariadb/testing/archive.ts";
import { hasMariadb } from "./mariadb/testing/mariadb.ts";
import { hasPostgres, TestPostgres } from "./postgresql/testing/postgres.ts";
import { detachCopy } from "./servers.ts";

const original = "story.0.data";
const sizeBytes = 2 ** 30;

it.skipIf(!hasPostgres())("a copy of PostgreSQL neither archives nor subscribes", { timeout: 120_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-copy-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const driver = folderDriver(folder);
  const setting = { folder, driver, instance: () => undefined };
  const live = new TestPostgres();
  onTestFinished(() => live.close());
  await live.start();
  await live.sql("alter system set archive_mode = on; alter system set archive_command = 'true'");
  await live.stop();
  const copyData = (from: string, to: string) => execFileSync("cp", ["-aT", from, to]);
  copyData(live.folder, join((await driver.attach(original, sizeBytes, "folder")).path, "pgdata"));

  /** The server's user cannot reach the agent's folder. */
  async function readSettings(volume: string): Promise<string> {
    const postgres = new TestPostgres();
    onTestFinished(() => postgres.close());
    copyData(join((await driver.attachReader(volume)).path, "pgdata"), postgres.folder);
    await postgres.start();
    return postgres.sql("select current_setting('archive_mode') || ' ' || current_setting('max_logical_replication_workers')");
  }

  makeQuickRepository(join(folder, "repository"), "password");
  const { backup } = await startJob(setting, { kind: "backup" }, {}).outcome;
  const restore = { kind: "restore", from: original, backup: backup?.id ?? "" } as const;
  await startJob(setting, restore, { volume: "restored.0.data", sizeBytes, fillsCopy: true }).outcome;
  expect(await readSettings("restored.0.data")).toBe("off 0");

  await driver.takeSnapshot(original, "noon");
  const clone = async (into: string, terms: { fillsCopy?: true }) => {
    const disks = [{ volume: into, driver: "folder", sizeBytes }] as const;
    await startJob(setting, { kind: "clone", name: "noon", into }, { disks, ...terms }).outcome;
    return readSettings(into);
  };
  expect(await clone("cloned.0.data", { fillsCopy: true })).toBe("off 0");
  expect(await clone("moved.0.data", {})).toBe("on 4");
});

it.skipIf(!hasMariadb("10"))("a copy of a MariaDB replica has no primary", { timeout: 120_000 }, async () => {
  const { source } = await Archive.start({ major: "10" });
  await using primary = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(primary, "listening");
  const port = `MASTER_PORT = ${(primary.address() as AddressInfo).port}`;
  await source.sql(`CHANGE MASTER TO MASTER_HOST = '127.0.0.1', ${port}; CHANGE MASTER 'feed' TO MASTER_HOST = '127.1', ${port}`);
  await source.stop();
  await detachCopy(source.folder);
  await source.start();
  expect(await source.sql("SHOW ALL SLAVES STATUS")).toBe("");
});
