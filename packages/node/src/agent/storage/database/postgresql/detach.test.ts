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
