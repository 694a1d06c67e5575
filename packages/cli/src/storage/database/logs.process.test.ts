/** The copy of a real PostgreSQL's log by the real commands, on one local cluster with the real times. The tests build on each other. */
import { mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { DatabaseShown } from "@aether/core/internal/storage/database/shapes";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { hasPostgres, programsOf } from "@aether/node/internal/agent/storage/database/postgresql/testing/postgres";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Operator } from "../../testing/operator.ts";

const id = "db.0.data";
const patiently = { timeout: 120_000, interval: 2_000 };
const canRun = hasPostgres() && pathOf("restic") !== undefined && process.getuid?.() === 0;

const operator = new Operator("logs", "");
const at = (name: string): string => join(operator.folder, name);
const aether = async (...words: readonly string[]): Promise<string> => (await operator.succeed(...words)).stdout;

const sql = async (statement: string): Promise<string> =>
  (await aether("exec", "db", "--", "sh", "-c", 'exec psql -XAtq -h /tmp -p "$PORT" -U postgres -c "$0"', statement)).trim();

/** Undefined until the node has found it. */
const show = async () => (await operator.json<{ databases: DatabaseShown[] }>("database", "list")).databases[0];
const health = async (): Promise<string> => (await operator.run("health")).stdout.replaceAll(/\s+/g, " ");
const countReports = async (): Promise<number> =>
  (await aether("cluster", "history", `database/${id}`)).split("DatabaseReported").length - 1;

const listPieces = (): readonly string[] =>
  readdirSync(at("store/workload.db/database-logs"), { recursive: true, encoding: "utf8" }).filter((name) =>
    /\d-\w+\..*age$/.test(name),
  );

/** Its log has segments of 1 MiB, and the volume's size gives a bound of 64 MiB. */
async function declare(backup = "", ...flags: readonly string[]): Promise<string> {
  const start = `[ -d data/pg ] || initdb -U postgres --no-sync --wal-segsize=1 data/pg
exec postgres -D data/pg -k /tmp -p "$PORT" -c max_wal_size=8MB -c min_wal_size=2MB -c shared_buffers=8MB`;
  const head = `name = "db"\nuser = "nobody"\ncommand = '''${start}'''\ncpu = 0.1\nmemory = "256MiB"`;
  const rest = `[environment]\nPATH = "${programsOf()}:/usr/bin:/bin"\n[stop]\nsignal = "SIGINT"\n[[ports]]\nname = "sql"`;
  writeFileSync(at("db.toml"), `${head}\n${rest}\n[[volumes]]\nname = "data"\npath = "data"\nsize = "256MiB"\n${backup}`);
  const { stdout, stderr } = await operator.succeed("run", at("db.toml"), ...flags);
  return stdout + stderr;
}

async function expectNewPiece(): Promise<void> {
  const before = listPieces().length;
  await sql("insert into rows values (now())");
  await expect.poll(() => listPieces().length, { timeout: 60_000, interval: 200 }).toBeGreaterThan(before);
}

describe.skipIf(!canRun)("a PostgreSQL under the cluster's policy", { timeout: 300_000 }, () => {
  beforeAll(async () => {
    const policy = `[volume_backup]\nrepository = "${at("store")}"\npassword = "\${secrets:backup/password}"\n`;
    writeFileSync(operator.file, `[cluster]\nname = "logs"\nsize = 1\n[cloud]\nprovider = "local"\n${policy}`);
    mkdirSync(at("store"));
    writeFileSync(at("password"), "planted-pa55word");
    await aether("cluster", "bootstrap", "--config", operator.file);
    await aether("cluster", "scale", "--agents", "1");
    await aether("secret", "set", "backup/password", `@${at("password")}`);
  }, 120_000);
  afterAll(() => operator.dispose());

  it("gets a base backup by itself, and then each row reaches the repository without an event", async () => {
    expect(await declare()).not.toContain("warning");
    await expect.poll(show, patiently).toMatchObject({ id, path: "pg", log: { kind: "copying" }, needsBase: null, spans: [{}] });
    expect(await aether("volume", "show", id)).toMatch(/database +PostgreSQL \d+\nlog +copied within a minute, and kept for 7d/);
    const reports = await countReports();
    await sql("create table rows (at timestamptz)");
    await expectNewPiece();
    expect([reports > 0, await countReports()]).toEqual([true, reports]);
    expect(await health()).not.toMatch(/database|volume/);
  });

  it("has no gap after a restart of its agent, and has its last row in the repository when it stops", async () => {
    const [{ from } = { from: 0 }] = (await show())!.spans;
    process.kill(operator.instances("agent-instances")[0]!.process!.pid, "SIGKILL");
    await aether("cluster", "start");
    await expect.poll(() => sql("select 1").catch(() => ""), patiently).toBe("1");
    await expectNewPiece();

    await sql("insert into rows values (now())");
    const writtenAt = Date.now();
    await aether("workload", "stop", "db");
    await expect.poll(show, patiently).toMatchObject({ log: { kind: "stopped" }, spans: [{ from }] });
    expect((await show())!.spans[0]!.until).toBeGreaterThan(writtenAt);
    await aether("workload", "start", "db");
    await expect.poll(show, patiently).toMatchObject({ log: { kind: "copying" }, needsBase: null, spans: [{ from }] });
  });

  it("keeps a bounded log for a dead repository, raises the gap, and ends it with a base backup", async () => {
    renameSync(at("store"), at("away"));
    await sql("do $$ begin for i in 1..130 loop insert into rows values (now()); perform pg_switch_wal(); end loop; end $$");
    await sql("checkpoint");
    expect(Number(await sql("select sum(size) / 2 ^ 20 from pg_ls_waldir()"))).toBeLessThan(80);
    await expect.poll(health, patiently).toMatch(/^(?=.*has a gap)(?=.*does not reach its repository)/);
    expect(await aether("database", "show", id)).toMatch(/log +behind: .*mount/);

    renameSync(at("away"), at("store"));
    await expect.poll(show, patiently).toMatchObject({ log: { kind: "copying" }, needsBase: null, spans: [{}, {}] });
    await expect.poll(health, patiently).not.toMatch(/database/);
  });

  it("keeps no log once the policy says so, and is not restarted for that", async () => {
    const facts = "select count(*), current_setting('max_slot_wal_keep_size') from pg_replication_slots";
    const startedAt = await sql("select pg_postmaster_start_time()");
    expect(await sql(facts)).toBe("1|64MB");
    await declare("[backup]\nrestore_window = false\n", "--confirm-volume", id);
    await expect.poll(() => sql(facts), patiently).toBe("0|-1");
    expect(await sql("select pg_postmaster_start_time()")).toBe(startedAt);
    expect(await aether("database", "list")).toMatch(/db.0.data +PostgreSQL \d+ +a1 +off/);
    expect(await aether("export", "workload/db")).toContain("restore_window = false");
    expect(await aether("volume", "backup", "create", id)).toContain("frozen");
  });
});
