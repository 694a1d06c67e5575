import { mkdir, mkdtempDisposable, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { detachCopy } from "../servers.ts";

const subscribers = "max_logical_replication_workers";

it.for([
  { version: "9.6", names: ["archive_mode"] },
  { version: "11", names: ["archive_mode", subscribers] },
  { version: "12", names: ["archive_mode", subscribers, "primary_slot_name", "archive_cleanup_command", "recovery_end_command"] },
])("a copy of PostgreSQL $version gets only the settings that its server knows", async ({ version, names }) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "aether-copy-"));
  await mkdir(join(folder.path, "global"));
  await writeFile(join(folder.path, "global/pg_control"), "");
  await writeFile(join(folder.path, "PG_VERSION"), `${version}\n`);
  await detachCopy(folder.path);
  const settings = await readFile(join(folder.path, "postgresql.auto.conf"), "utf8");
  expect(settings.match(/^\w+/gm)).toEqual(names);
});

/** The sizes that PostgreSQL 15 has written for a subscriber of pglogical, and for its provider. */
const withOrigin = Buffer.alloc(24);
const withoutOrigin = Buffer.alloc(8);

it.for([
  { server: "a subscriber", files: { "pg_logical/replorigin_checkpoint": withOrigin }, hasWorkers: false },
  { server: "a provider", files: { "pg_logical/replorigin_checkpoint": withoutOrigin }, hasWorkers: true },
  { server: "a standby", files: { "pg_logical/replorigin_checkpoint": withOrigin, "standby.signal": "" }, hasWorkers: true },
])("a copy of $server may run the workers of extensions: $hasWorkers", async ({ files, hasWorkers }) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "aether-copy-"));
  for (const name of ["global", "pg_logical"]) await mkdir(join(folder.path, name));
  for (const [name, content] of Object.entries({ "global/pg_control": "", PG_VERSION: "15\n", ...files }))
    await writeFile(join(folder.path, name), content);
  await detachCopy(folder.path);
  const settings = await readFile(join(folder.path, "postgresql.auto.conf"), "utf8");
  expect(settings.includes("max_worker_processes = '0'")).toBe(!hasWorkers);
});
