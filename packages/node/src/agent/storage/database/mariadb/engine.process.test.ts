import { appendFileSync, cpSync, existsSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { disposeTask, taskOf } from "../../../workloads/runtime/testing/task.ts";
import { mariadb } from "./engine.ts";
import { prepareBinaryLog } from "./start-options.ts";
import { Archive } from "./testing/archive.ts";
import { hasMariadb, rootPassword, type TestMariadb } from "./testing/mariadb.ts";

const table = "CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY, note LONGTEXT);";
const insert = (id: number, note = "''"): string => `INSERT INTO shop.orders VALUES (${id}, ${note});`;
const readIds = (server: TestMariadb): Promise<string> => server.sql("SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.orders");
const listLogFiles = ({ folder }: TestMariadb): string[] => readdirSync(folder).filter((name) => /-bin\.\d+$/.test(name));
const end = { kind: "end" } as const;

/** Resolves with the time at which a new second begins, once it has. The agent's last mark before it is still to come. */
async function nextSecond(): Promise<number> {
  const at = Math.floor((Date.now() + 100) / 1_000 + 1) * 1_000;
  await sleep(at - Date.now() + 10);
  return at;
}

/** Adds the row 2, and runs `sql` for some seconds. A reader keeps an ALTER waiting. */
async function runLong(source: TestMariadb, sql: string): Promise<{ readonly during: number; readonly after: number }> {
  await nextSecond();
  await source.sql(insert(2, "'kept'"));
  const reader = source.sql("BEGIN; SELECT * FROM shop.orders; DO SLEEP(4);");
  const countRunning = (text: string): Promise<string> =>
    source.sql(`SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO = '${text}'`);
  await expect.poll(() => countRunning("DO SLEEP(4)")).toBe("1");
  const long = source.sql(sql);
  await expect.poll(() => countRunning(sql)).toBe("1");
  const during = await nextSecond();
  await Promise.all([reader, long]);
  return { during, after: await nextSecond() };
}

/** The events of `file` from there on, as they would be at its end, without their last bytes. */
function encodeCutCopy(file: Buffer, from: number): Buffer {
  const events = Buffer.from(file.subarray(from));
  for (let at = 0; at < events.length;) {
    const next = at + events.readUInt32LE(at + 9);
    events.writeUInt32LE(file.length + next, at + 13);
    events.writeUInt32LE(crc32(events.subarray(at, next - 4)), next - 4);
    at = next;
  }
  return events.subarray(0, -5);
}

describe.for(["10", "11"] as const)("MariaDB %s", (major) => {
  beforeEach(({ skip }) => skip(!hasMariadb(major)));

  it("returns to a second with whole transactions, from a backup under writes, without root's password", async () => {
    const settings = ["default-time-zone = +05:30", "innodb-page-size = 8k", "lower-case-table-names = 1"];
    const archive = await Archive.start({ major, settings });
    const { source } = archive;
    expect(await mariadb.recognise(source.folder)).toEqual({
      engine: "mariadb",
      version: expect.stringMatching(`^${major}\\.\\d+$`),
    });
    expect(await mariadb.recognise(join(source.folder, "mysql"))).toBeNull();
    expect(await mariadb.findObstacle(source.server)).toBeNull();
    writeFileSync(join(source.folder, ".my-healthcheck.cnf"), "[mariadb-client]\n");
    await source.sql(`${table} CREATE TABLE shop.cache (id INT) ENGINE=MEMORY; INSERT INTO shop.cache VALUES (1);`);
    await source.sql(`CREATE TABLE shop.ticks (id SERIAL); ${insert(1, "REPEAT('x', 9000)")}`);
    expect(await archive.copyLog()).toBe("begins");

    const ticking = source.sql("INSERT INTO shop.ticks VALUES (); DO SLEEP(0.01);".repeat(200));
    await archive.backUp();
    await ticking;
    await source.sql(`INSERT INTO SHOP.Orders VALUES (2, ''); CREATE TABLE SHOP.Later (id INT); FLUSH BINARY LOGS;`);
    expect(await archive.copyLog()).toBe("continues");
    // This transaction begins before the second, and ends after it.
    const long = source.sql(`BEGIN; ${insert(4)} DO SLEEP(3); ${insert(5)} COMMIT;`);
    await source.sql(`UPDATE shop.cache SET id = 2; ${insert(3)}`);
    const at = await nextSecond();
    await long;
    await source.sql("DELETE FROM shop.orders WHERE id < 5");
    await archive.copyLog();

    const before = await archive.restore({ kind: "time", at: at + 999 });
    expect(await readIds(before)).toBe("1,2,3");
    expect(await before.sql("SELECT COUNT(*) FROM shop.ticks; SELECT COUNT(*) FROM shop.later")).toBe("200\n0");
    expect(readFileSync(join(before.folder, ".my-healthcheck.cnf"), "utf8")).toBe("[mariadb-client]\n");
    expect(await mariadb.recognise(before.folder)).toEqual(await mariadb.recognise(source.folder));
    expect(await mariadb.findObstacle(before.server)).toBeNull();
    expect(await before.sql("SHOW DATABASES")).toBe(await source.sql("SHOW DATABASES"));
    expect(before.log).not.toContain("ERROR");
    expect(await readIds(await archive.restore(end))).toBe("5");
    expect(await readIds(await archive.restore(null))).toBe("1");

    // The restored server's files have the same names, and soon more bytes.
    await before.sql(`FLUSH BINARY LOGS; ${insert(6, "REPEAT('x', 9000)")}`);
    expect((await mariadb.readLog(before.server, archive.cursor, 2 ** 30)).link.kind).toBe("begins");
  });

  it.for([
    { kind: "DELETE", sql: "DELETE FROM shop.orders WHERE id < 3 AND SLEEP(1.5) = 0" },
    { kind: "ALTER", sql: "ALTER TABLE shop.orders DROP note" },
  ])("leaves out a long $kind that has begun before the second, and keeps the write before it", async ({ sql }) => {
    const archive = await Archive.start({ major });
    const { source } = archive;
    await source.sql(`${table} ${insert(1)}`);
    await archive.copyLog();
    await archive.backUp();
    const { during, after } = await runLong(source, sql);
    await archive.copyLog();

    const all = "SELECT * FROM shop.orders";
    expect(await (await archive.restore({ kind: "time", at: during })).sql(all)).toBe("1\t\n2\tkept");
    expect(archive.undated).toBeNull();
    expect(await (await archive.restore({ kind: "time", at: after })).sql(all)).toBe(await source.sql(all));
  });

  it("dates a long statement by a log without marks, or says that it cannot", async () => {
    const archive = await Archive.start({ major });
    archive.isMarking = false;
    const { source } = archive;
    await source.sql(`${table} ${insert(1)}`);
    await archive.copyLog();
    await archive.backUp();
    const altering = await runLong(source, "ALTER TABLE shop.orders DROP note");
    const deleting = source.sql("DELETE FROM shop.orders WHERE SLEEP(2) = 0");
    await sleep(1_000);
    const at = await nextSecond();
    await deleting;
    await archive.copyLog();

    const unaltered = await archive.restore({ kind: "time", at: altering.during });
    expect(await unaltered.sql("SELECT * FROM shop.orders")).toBe("1\t\n2\tkept");
    const ids = await readIds(await archive.restore({ kind: "time", at }));
    const began = { from: expect.toSatisfy((from: number) => from >= altering.after && from < at), until: archive.undated?.from };
    expect([ids, archive.undated]).toEqual(major === "10" ? ["NULL", began] : ["1,2", null]);
  });

  it("replays accounts, roles, triggers, events and tables of all engines, across a restart and a crash", async () => {
    // The server reads the user's file twice. Only the newer one has plugins here.
    const plugins = major === "11" ? ["plugin-load-add = ha_blackhole", "blackhole = force_plus_permanent"] : [];
    const archive = await Archive.start({ major, settings: ["event-scheduler = ON", ...plugins] });
    const { source } = archive;
    await source.sql(`${table} CREATE ROLE clerk;`);
    await archive.copyLog();
    await archive.backUp();
    await source.stop("SIGKILL");
    await source.start();
    await source.sql("CREATE USER app@localhost; GRANT ALL ON shop.* TO app@localhost; GRANT clerk TO app@localhost;");
    const ofApplication = `USE shop; CREATE TABLE audit (id INT) ENGINE=MyISAM;
      CREATE FUNCTION twice(n INT) RETURNS INT RETURN 2 * n;
      CREATE TRIGGER noted AFTER INSERT ON orders FOR EACH ROW INSERT INTO audit VALUES (twice(NEW.id));
      CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DELETE FROM orders; ${insert(1)}`;
    await source.sql(ofApplication, "app");
    await source.stop();
    await source.start();
    await source.sql(insert(2));
    await source.stop("SIGKILL");
    // Half of an event, as a power cut leaves it. The statement's text follows a header of 19 bytes.
    const path = join(source.folder, listLogFiles(source).at(-1) ?? "");
    const whole = readFileSync(path);
    appendFileSync(path, encodeCutCopy(whole, whole.indexOf(insert(2).slice(0, -1)) - 19).subarray(0, 30));
    await source.start();
    await source.sql(`${insert(3)} INSERT INTO shop.audit VALUES (7);`);
    expect(await archive.copyLog()).toBe("continues");

    const restored = await archive.restore(end);
    const all = `SELECT id FROM shop.orders; SELECT id FROM shop.audit; SELECT * FROM mysql.roles_mapping ORDER BY User;
      SELECT name, definer, status FROM mysql.event; SELECT User, Host FROM mysql.user ORDER BY 1, 2; SELECT @@gtid_slave_pos;`;
    expect(await restored.sql(all)).toBe(await source.sql(all));
    expect(await readIds(restored)).toBe("1,2,3");
  });

  it("gives its last rows from its files while it is down, to a restore to that very second", async () => {
    const archive = await Archive.start({ major });
    const { source } = archive;
    await source.sql(table);
    await archive.copyLog();
    await archive.backUp();
    await source.sql(`${insert(1, "REPEAT('x', 3000000)")} FLUSH BINARY LOGS;`);
    await source.stop("SIGKILL");
    await source.start();
    await nextSecond();
    // No mark of a second has this row.
    archive.isMarking = false;
    await source.sql(insert(2));
    await source.stop("SIGKILL");
    const at = await nextSecond();
    archive.isMarking = true;
    expect((await archive.copyFiles())?.link.kind).toBe("continues");
    expect(await readIds(await archive.restore({ kind: "time", at }))).toBe("1,2");
    expect(archive.undated).toBeNull();

    // As a start on a full disk leaves it.
    writeFileSync(join(source.folder, "aether-bin.000004"), "");
    expect((await archive.copyFiles())?.ranges).toEqual([]);
  });

  it("gives no half transaction from its files while it is down, and goes on from there at its next start", async () => {
    const archive = await Archive.start({ major });
    const { source } = archive;
    await source.sql(table);
    await archive.copyLog();
    await archive.backUp();
    await source.sql(insert(1));
    await source.stop("SIGKILL");
    // The crash has come within the commit event of a copy of that transaction.
    const path = join(source.folder, "aether-bin.000001");
    const whole = readFileSync(path);
    appendFileSync(path, encodeCutCopy(whole, Number(archive.cursor?.split(" ")[1])));
    const crashed = readFileSync(path);
    expect((await archive.copyFiles())?.ranges.at(-1)?.to).toBe(whole.length);
    expect(await readIds(await archive.restore(end))).toBe("1");

    await source.start();
    expect(readFileSync(path)).toEqual(crashed);
    await source.sql(insert(2));
    expect(await archive.copyLog()).toBe("continues");
    await source.sql(insert(3));
    await source.stop();
    await archive.copyFiles();
    await source.start();
    await source.sql(insert(4));
    expect(await archive.copyLog()).toBe("continues");
    expect(await readIds(await archive.restore(end))).toBe("1,2,3,4");
  });

  it("gives nothing from its files while it is down, if they do not continue the cursor, or were not synced before a crash", async () => {
    const archive = await Archive.start({ major });
    const { source } = archive;
    const readFiles = () => mariadb.readLogFiles?.(source.folder, archive.cursor ?? "");
    await source.sql(table);
    await archive.copyLog();
    const from = Number(archive.cursor?.split(" ")[1]);
    await source.sql(`${insert(1, "REPEAT('x', 9000)")} FLUSH BINARY LOGS; ${insert(2)}`);
    await source.stop("SIGKILL");
    const path = join(source.folder, "aether-bin.000001");
    const whole = readFileSync(path);
    writeFileSync(path, whole.with(from - 1, whole.readUInt8(from - 1) ^ 1));
    expect(await readFiles()).toBeNull();
    writeFileSync(path, whole);
    expect(await readFiles()).not.toBeNull();

    const unsynced = { options: ["--sync-binlog=0", "--binlog-checksum=NONE"] };
    await source.start(unsynced);
    await archive.copyLog();
    await source.sql(insert(3));
    await source.stop();
    expect((await readFiles())?.ranges).toHaveLength(2);
    await source.start(unsynced);
    await source.stop("SIGKILL");
    expect(await readFiles()).toBeNull();
    await source.start(unsynced);
    await source.stop();
    expect(await readFiles()).toBeNull();
  });

  it("replays past a session whose timestamp lies in the future", async () => {
    const archive = await Archive.start({ major });
    const { source } = archive;
    await source.sql(table);
    await archive.copyLog();
    await archive.backUp();
    await source.sql(`${insert(1)} SET timestamp = UNIX_TIMESTAMP() + 3600; ${insert(2)} SET timestamp = DEFAULT; ${insert(3)}`);
    const at = await nextSecond();
    await source.sql("DELETE FROM shop.orders");
    await archive.copyLog();
    expect(await readIds(await archive.restore({ kind: "time", at }))).toBe("1,2,3");
  });

  it("keeps each scheduled event's status through a replay, and runs no one-time event again", async () => {
    const ofOlder = ["log-bin-compress = ON", "log-bin-compress-min-len = 60", "lower-case-table-names = 1"];
    const archive = await Archive.start({ major, settings: ["event-scheduler = ON", ...(major === "10" ? ofOlder : [])] });
    const { source } = archive;
    const daily = "ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY";
    const create = (name: string, status = ""): string => `CREATE EVENT ${name} ${daily} ${status} DO DELETE FROM shop.orders;`;
    await source.sql(`${table} CREATE TABLE shop.runs (id SERIAL); CREATE DATABASE Other; USE shop;
      ${create("stopped")} ${create("noted")} ${create("of_primary", "DISABLE ON SLAVE")}
      ${["started", "edited", "moved", "kept", "renewed", "Other.renewed"].map((name) => create(name, "DISABLE")).join("")}`);
    await archive.copyLog();
    await archive.backUp();
    await source.sql(`SET NAMES utf8mb4; USE shop;
      ALTER EVENT Stopped DISABLE; alter definer = current_user() event shop.started enable; FLUSH BINARY LOGS;
      ALTER EVENT noted COMMENT 'do not DISABLE' DO ALTER TABLE orders DISABLE KEYS; ALTER EVENT edited DO DO 1;
      ALTER EVENT moved RENAME TO \`it's \`\`é\`; ${create("IF NOT EXISTS kept")} ${create("enable", "DISABLE")} ${create("fresh")}
      DROP EVENT renewed; ${create("IF NOT EXISTS renewed")}
      DROP DATABASE Other; CREATE DATABASE Other; ${create("IF NOT EXISTS Other.renewed")} ${create("Other.off", "DISABLE")}
      /*!50106 CREATE*/ /*!50117 DEFINER=root@localhost*/ /*!50106 EVENT dumped ${daily} DISABLE DO DO 1 */;
      CREATE EVENT later ON SCHEDULE AT NOW() + INTERVAL 1 HOUR ON COMPLETION PRESERVE DO DO 1;
      CREATE EVENT once ON SCHEDULE AT NOW() + INTERVAL 1 SECOND ON COMPLETION PRESERVE DO INSERT INTO runs VALUES ();`);
    await expect.poll(() => source.sql("SELECT COUNT(*) FROM shop.runs"), { timeout: 30_000 }).toBe("1");
    await nextSecond();
    await archive.copyLog();

    const restored = await archive.restore(end);
    const all = "SELECT db, name, status FROM mysql.event ORDER BY 1, 2; DO SLEEP(1); SELECT COUNT(*) FROM shop.runs";
    expect(await restored.sql(all)).toBe(await source.sql(all));
  });

  it("keeps the statuses of events whose names a client has sent in another character set", async () => {
    const archive = await Archive.start({ major });
    const { source } = archive;
    const daily = "ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY";
    await source.sql(`SET NAMES utf8mb4; CREATE DATABASE büro; CREATE EVENT büro.früh ${daily} DO DO 1;`);
    await archive.copyLog();
    await archive.backUp();
    const sendAs = (characterSet: string, statements: readonly string[]): Promise<string> => {
      const toBytes = (text: string): string => `CONVERT(_utf8mb4 x'${Buffer.from(text).toString("hex")}' USING ${characterSet})`;
      const sent = statements.map((text) => `EXECUTE IMMEDIATE ${toBytes(text)};`);
      return source.sql(`SET NAMES utf8mb4; USE büro; SET NAMES ${characterSet}; ${sent.join("")}`);
    };
    const listChanges = (name: string, newName: string): readonly string[] => [
      `CREATE EVENT ${name} ${daily} DISABLE DO DO 1`,
      `ALTER EVENT ${name} RENAME TO ${newName}`,
      `CREATE EVENT ${name} ${daily} DO DO 1`,
    ];
    await sendAs("latin1", ["ALTER EVENT büro.früh DISABLE", ...listChanges("à", "`spät €`")]);
    await sendAs("koi8r", listChanges("день", "ночь"));
    // The second bytes of the last characters are those of a backtick and of a backslash.
    await sendAs("sjis", listChanges("バッチ", "予定表"));
    await archive.copyLog();

    const all = "SET NAMES utf8mb4; SELECT db, name, status FROM mysql.event ORDER BY 1, 2";
    expect(await source.sql(all)).toContain("büro\t予定表\tDISABLED");
    expect(await (await archive.restore(end)).sql(all)).toBe(await source.sql(all));
  });

  it("replays from its own position, although an earlier mariadb-backup has left its notes in the data folder", async () => {
    const archive = await Archive.start({ major });
    const { source } = archive;
    await source.sql(table);
    writeFileSync(join(source.folder, "xtrabackup_binlog_info"), "mysql-bin.000012\t342\t0-1-7\n");
    await archive.copyLog();
    await archive.backUp();
    await source.sql(insert(1));
    await archive.copyLog();
    expect(await readIds(await archive.restore(end))).toBe("1");
  });

  it("fails a replay that lacks a part of the log, or that the server cannot apply", async () => {
    const archive = await Archive.start({ major });
    const { source } = archive;
    await source.sql(table);
    await archive.copyLog();
    await archive.backUp();
    const rotate = "FLUSH BINARY LOGS;";
    for (const [id, after] of ["", "", rotate, rotate, ""].entries()) {
      await source.sql(`${insert(id, "REPEAT('x', 2000)")} ${after}`);
      await archive.copyLog();
    }
    const withoutFile = archive.pieces.map((piece) => piece.filter(({ name }) => name !== "aether-bin.000002"));
    for (const pieces of [archive.pieces.toSpliced(1, 1), archive.pieces.toSpliced(2, 1), withoutFile])
      await expect(archive.restore(end, pieces)).rejects.toThrow(
        "a part of the binary log is missing or damaged at aether-bin.000001",
      );

    await source.sql(`SET sql_log_bin = 0; ${insert(9)} SET sql_log_bin = 1; DELETE FROM shop.orders WHERE id = 9;`);
    await archive.copyLog();
    await expect(archive.restore(end)).rejects.toThrow(/could not be replayed.*Can't find record in 'orders'/);
  });

  it("replays all of its own log, although the service has the settings of a replica", async () => {
    const settings = [
      "replicate_wild_ignore_table = shop.orders",
      "loose-replicate-rewrite-db = shop->other",
      "slave-run-triggers-for-rbr = ENFORCE",
      "slave_skip_errors = all",
    ];
    const archive = await Archive.start({ major, settings });
    const { source } = archive;
    await source.sql(`${table} CREATE TABLE shop.audit (id INT);
      CREATE TRIGGER shop.noted AFTER INSERT ON shop.orders FOR EACH ROW INSERT INTO shop.audit VALUES (NEW.id);`);
    await archive.copyLog();
    await archive.backUp();
    await source.sql(insert(1));
    await archive.copyLog();
    const restored = await archive.restore(end);
    expect(await restored.sql("SELECT COUNT(*) FROM shop.orders; SELECT COUNT(*) FROM shop.audit")).toBe("1\n1");

    await source.sql(`SET sql_log_bin = 0; ${insert(9)} SET sql_log_bin = 1; DELETE FROM shop.orders WHERE id = 9;`);
    await archive.copyLog();
    await expect(archive.restore(end)).rejects.toThrow("could not be replayed");
  });

  it("is hindered as a replica by a named connection, and by a table outside its data folder", async () => {
    const archive = await Archive.start({ major });
    const { source } = archive;
    await source.sql("CHANGE MASTER 'feed' TO MASTER_HOST = 'none'");
    expect(await mariadb.findObstacle(source.server)).toContain("it is a replica");
    await source.sql("RESET SLAVE 'feed' ALL");
    expect(await mariadb.findObstacle(source.server)).toBeNull();

    await source.sql(`${table} CREATE TABLE shop.far (id INT) DATA DIRECTORY = '${source.home}/far';`);
    expect(await mariadb.findObstacle(source.server)).toContain("DATA DIRECTORY");
    await source.sql("DROP TABLE shop.far");
    expect(await mariadb.findObstacle(source.server)).toBeNull();
  });

  it("purges only what is stored, keeps its bound without a repository, and sees each gap", async () => {
    const archive = await Archive.start({ major, environment: { AETHER_WORKLOAD: "shop-db" } });
    const { source } = archive;
    const fill = (id: number): Promise<string> =>
      source.sql(`${insert(id, "REPEAT('x', 400000)")} FLUSH BINARY LOGS; DO SLEEP(1.2);`);
    await source.sql(table);
    await archive.copyLog();
    await fill(1);
    await fill(2);
    expect(await archive.copyLog({ bound: 2 ** 20, isStored: false })).toBe("continues");
    expect(listLogFiles(source)).toHaveLength(3);
    await fill(3);
    expect(await archive.copyLog({ bound: 2 ** 20, isStored: false })).toBe("begins");
    expect(listLogFiles(source)).not.toContain("aether-bin.000001");
    const limit =
      major === "10"
        ? "@@binlog_expire_logs_seconds = 86400"
        : "@@max_binlog_total_size = 1048576 AND @@slave_connections_needed_for_purge = 0";
    expect(await source.sql(`SELECT ${limit}`)).toBe("1");
    await archive.copyLog();
    expect(listLogFiles(source)).toEqual(["aether-bin.000004"]);

    // The volume goes back to a snapshot.
    await source.stop();
    cpSync(source.folder, join(source.home, "snapshot"), { recursive: true });
    await source.start();
    await source.sql(insert(4));
    expect(await archive.copyLog()).toBe("continues");
    await source.stop();
    rmSync(source.folder, { recursive: true });
    cpSync(join(source.home, "snapshot"), source.folder, { recursive: true });
    source.give(source.folder);
    await source.start();
    await source.sql(insert(5, "REPEAT('x', 1000)"));
    expect(await archive.copyLog()).toBe("begins");

    await source.stop();
    await source.start({ withLog: false });
    await expect(archive.copyLog()).rejects.toThrow(/binary log is off.*aether workload restart shop-db$/);
    await source.stop();
    await source.start();
    expect(await archive.copyLog()).toBe("begins");

    await fill(6);
    await mariadb.stopKeepingLog(source.server);
    expect(listLogFiles(source)).toEqual(["aether-bin.000001"]);
  });

  it("keeps its bound without a login, and starts after a crash although nobody wants its log any more", async () => {
    const archive = await Archive.start({ major });
    const { source } = archive;
    const bare = taskOf({ volumes: [{ name: "data", path: "data", sizeBytes: 0, driver: "folder" }] });
    onTestFinished(() => disposeTask(bare));
    async function startUnwanted(): Promise<void> {
      const task = { ...bare, volumes: { data: { type: "folder", path: source.folder } } } as const;
      await source.start({ withLog: "MARIADB_HOME" in (await prepareBinaryLog(task, "off")).environment });
    }
    await source.sql(`${table} CREATE TABLE shop.ticks (id SERIAL); ${insert(1)} ${"FLUSH BINARY LOGS;".repeat(4)}`);
    await mariadb.boundLog?.(source.server, 1);
    expect(listLogFiles(source)).toHaveLength(5);
    for (const name of listLogFiles(source)) utimesSync(join(source.folder, name), 0, 0);
    await mariadb.boundLog?.(source.server, 2 ** 20);
    expect(listLogFiles(source)).toHaveLength(5);
    await mariadb.boundLog?.(source.server, 1);
    expect(listLogFiles(source)).toEqual(["aether-bin.000004", "aether-bin.000005"]);

    const writers = [1, 2, 3, 4].map(() => source.sql("INSERT INTO shop.ticks VALUES ();".repeat(20_000)).catch(String));
    await sleep(1_000);
    await source.stop("SIGKILL");
    await Promise.all(writers);
    await startUnwanted();
    expect(await readIds(source)).toBe("1");
    await sleep(1_200);
    await archive.copyLog();
    expect(readFileSync(join(source.folder, "aether-bin.index"), "utf8")).toBe("./aether-bin.000006\n");
    await source.stop();
    await startUnwanted();
    expect(await source.sql("SELECT @@log_bin")).toBe("0");
  });

  it("leaves a user's own log alone, and does not trust it after a crash unless it is synced", async () => {
    const archive = await Archive.start({
      major,
      settings: ["log-bin = mine-bin", "sync-binlog = 0", "binlog-format = STATEMENT"],
    });
    const { source } = archive;
    await source.sql(table);
    await archive.copyLog();
    await archive.backUp();
    await source.sql(`${insert(1)} FLUSH BINARY LOGS; ${insert(2)}`);
    await source.stop();
    await source.start();
    expect(await archive.copyLog({ bound: 1 })).toBe("continues");
    await mariadb.stopKeepingLog(source.server);
    expect(listLogFiles(source)).toEqual(["mine-bin.000001", "mine-bin.000002", "mine-bin.000003"]);
    expect(await source.sql("SELECT @@sync_binlog, @@binlog_format, @@expire_logs_days")).toMatch(/^0\tSTATEMENT\t10\b/);
    expect(await readIds(await archive.restore(end))).toBe("1,2");

    await source.stop("SIGKILL");
    await source.start();
    expect(await archive.copyLog()).toBe("begins");

    await source.stop();
    await source.start({ options: ["--skip-log-bin"] });
    expect(await mariadb.findLogObstacle?.(source.server)).toContain("binary log is off");
    await source.stop();
    await source.start();
    expect(await archive.copyLog()).toBe("begins");
  });

  it("holds no writer back for a repository that stalls at the end of a backup", async () => {
    const { source } = await Archive.start({ major });
    const grow = (megabytes: number): Promise<string> =>
      source.sql(`USE shop; SET sql_log_bin = 0; INSERT INTO old SELECT REPEAT('x', 1000000) FROM seq_1_to_${megabytes}`);
    const backUpUntilLocks = (): Promise<void> =>
      mariadb.backUp(source.server, {
        storeLiveFiles: () => Promise.reject(new Error("MariaDB has its own program")),
        async storeStream(_name, stream, exited) {
          stream.on("data", (chunk: Buffer) => chunk.includes("shop/old.") && stream.pause());
          if ((await exited) !== 0) throw new Error("discarded");
        },
      });
    await source.sql(`${table} CREATE TABLE shop.old (note LONGTEXT) ENGINE=MyISAM;`);
    await grow(20);
    await backUpUntilLocks();
    await grow(70);
    await expect(backUpUntilLocks()).rejects.toThrow("the repository took no data");
    await source.sql(`SET lock_wait_timeout = 5; ${insert(1)} DROP TABLE shop.old;`);
  });

  it("says what hinders it, and makes base backups while the log is off", async () => {
    const archive = await Archive.start({ major, environment: { MYSQL_ROOT_PASSWORD: rootPassword } }, { withLog: false });
    const { source } = archive;
    const { server } = source;
    expect(await mariadb.findObstacle(server)).toBeNull();
    expect(await mariadb.findObstacle({ ...server, environment: {} })).toContain("no known login");
    writeFileSync(join(source.home, "secret"), `${rootPassword}\n`);
    const exec = (command: readonly string[]) =>
      source.exec(command, { MARIADB_ROOT_PASSWORD_FILE: join(source.home, "secret") });
    expect(await mariadb.findObstacle({ ...server, environment: {}, exec })).toBeNull();
    const elsewhere = { ...server, folder: { onNode: source.home, inside: source.home } };
    await expect(mariadb.findObstacle(elsewhere)).rejects.toThrow("has another data folder");

    await source.sql(`${table} ${insert(1)}`);
    await archive.backUp();
    expect(await readIds(await archive.restore(null))).toBe("1");
    await expect(archive.restore(end)).rejects.toThrow("made while the binary log was off");

    await source.sql("CHANGE MASTER TO MASTER_HOST = 'none'");
    expect(await mariadb.findObstacle(server)).toContain("it is a replica");
    await source.stop();
    await expect(mariadb.findObstacle(server)).rejects.toThrow("Can't connect");
    await expect(archive.backUp()).rejects.toThrow("Can't connect");
    await source.start({ options: ["--skip-networking"] });
    await expect(mariadb.findObstacle(server)).rejects.toThrow("still setting the database up");
    expect(await source.sql("SELECT COUNT(*) FROM mysql.user WHERE User = 'mysql'")).toBe("0");
    expect(existsSync(join(source.folder, "aether-bin.index"))).toBe(true);
  });
});
