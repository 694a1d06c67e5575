import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { cp, mkdtempDisposable, readFile, rm, writeFile } from "node:fs/promises";
import { createServer, type AddressInfo } from "node:net";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { detachCopy } from "../servers.ts";

const mysqld = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "aether-mysql/bin/mysqld");

it.skipIf(!existsSync(mysqld))("a copy of a MySQL replica does not call its source", { timeout: 120_000 }, async () => {
  await using home = await mkdtempDisposable(join(tmpdir(), "mysql-"));
  const at = (name: string): string => join(home.path, name);
  let calls = 0;
  await using source = createServer((socket) => {
    calls++;
    socket.destroy();
  }).listen(0, "127.0.0.1");
  await once(source, "listening");

  // With --no-defaults a server would not read its persisted settings either.
  await writeFile(at("my.cnf"), "[mysqld]\nuser=root\ninnodb-redo-log-capacity=8M\nskip-networking\nmysqlx=OFF\n");
  const run = (folder: string, ...more: readonly string[]) =>
    promisify(execFile)(mysqld, [
      `--defaults-file=${at("my.cnf")}`,
      `--datadir=${at(folder)}`,
      `--socket=${at("socket")}`,
      ...more,
    ]);
  /** Runs a server on the folder until it has carried out the statements. */
  async function serve(folder: string, ...statements: readonly string[]): Promise<void> {
    await writeFile(at("first.sql"), [...statements, "SHUTDOWN", ""].join(";\n"));
    await run(folder, `--init-file=${at("first.sql")}`, `--secure-file-priv=${home.path}`, "--skip-replica-start=OFF");
  }
  async function readSettings(folder: string): Promise<string> {
    await rm(at("settings"), { force: true });
    await serve(folder, `SELECT @@skip_replica_start, @@max_connections INTO OUTFILE '${at("settings")}'`);
    return (await readFile(at("settings"), "utf8")).trim();
  }

  await run("plain", "--initialize-insecure");
  const { port } = source.address() as AddressInfo;
  await serve("plain", `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${port}, SOURCE_USER = 'feed'`);
  await cp(at("plain"), at("tuned"), { recursive: true });
  await serve("tuned", "SET PERSIST max_connections = 77", "SET PERSIST_ONLY skip_replica_start = OFF");
  expect(calls).toBeGreaterThan(0);

  calls = 0;
  for (const folder of ["plain", "tuned"]) await detachCopy(at(folder));
  expect([await readSettings("plain"), await readSettings("tuned")]).toEqual(["1\t151", "1\t77"]);
  expect(calls).toBe(0);
});
