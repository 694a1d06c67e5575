/** What a real server keeps for the copy of its log, and when that log no longer follows the cursor. */
import * as fs from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { postgresql } from "./engine.ts";
import { Archive, makePostgres, readNotes } from "./testing/archive.ts";
import { hasPostgres } from "./testing/postgres.ts";

const MiB = 2 ** 20;

async function outgrow(archive: Archive): Promise<void> {
  await archive.write("much", 8 * MiB);
  await archive.live.sql("checkpoint; checkpoint");
}

describe.skipIf(!hasPostgres())("the log", () => {
  it("gains nothing while the database is idle, and has each acknowledged commit also if those are asynchronous", async () => {
    const archive = await Archive.start({ options: ["-c", "wal_writer_delay=1500", "-c", "autovacuum=off"] });
    await archive.backUp();
    await archive.live.sql("set synchronous_commit = off; insert into notes (text) values ('a')");
    await archive.ship();
    expect(await readNotes(await archive.restore("end"))).toBe("a");
    await expect.poll(async () => (await archive.ship()).ranges).toEqual([]);
    await archive.live.stop("immediate");
    await archive.live.start();
    expect((await archive.ship()).link.kind).toBe("continues");
  });

  it("begins anew when older data has come back and grown past the cursor", async () => {
    const archive = await Archive.start();
    await archive.ship();
    await archive.live.stop();
    const older = archive.copy(archive.live.folder);
    await archive.live.start();
    // After a switch both logs end with zeros at the same position.
    for (const postgres of [archive.live, older]) {
      archive.live = postgres;
      if (postgres === older) await older.start();
      await archive.write("a");
      await postgres.sql("select pg_switch_wal()");
      expect((await archive.ship()).link.kind).toBe(postgres === older ? "begins" : "continues");
    }
  });

  it("begins anew after the server has logged too little for a while", async () => {
    const archive = await Archive.start({ initdb: [], options: ["-c", "max_wal_senders=0"] });
    await archive.ship();
    await postgresql.stopKeepingLog(archive.live.server);
    for (const level of ["minimal", "replica"]) {
      await archive.live.sql(`alter system set wal_level = ${level}`);
      await archive.live.stop();
      await archive.live.start();
      await postgresql.findObstacle(archive.live.server);
    }
    expect((await archive.ship()).link.kind).toBe("begins");
    expect((await archive.ship()).link.kind).toBe("continues");
  });

  it.for([undefined, "13", "18"])("is bounded without the agent, and goes on after the gap (%s)", async (version, { skip }) => {
    skip(!hasPostgres(version));
    const archive = await Archive.start(version === undefined ? {} : { version });
    archive.retainedBytesMax = 4 * MiB;
    await archive.ship();
    await outgrow(archive);
    expect(await archive.live.sql("select wal_status from pg_replication_slots")).toBe("lost");
    expect((await archive.ship()).link.kind).toBe("begins");

    archive.retainedBytesMax = 64 * MiB;
    await archive.ship();
    await outgrow(archive);
    expect((await archive.ship()).link.kind).toBe("continues");
    await postgresql.stopKeepingLog(archive.live.server);
    expect(await archive.live.sql("select count(*) from pg_replication_slots")).toBe("0");
    expect(fs.readFileSync(join(archive.live.folder, "postgresql.auto.conf"), "utf8")).not.toContain("keep_size");
  });

  it("puts no bound on the user's slots, changes none of the user's, and then bounds its own slot itself", async () => {
    const archive = await Archive.start();
    const readBound = () => archive.live.sql("show max_slot_wal_keep_size");
    archive.retainedBytesMax = 4 * MiB;
    await archive.ship();
    await expect.poll(readBound).toBe("4MB");
    await archive.live.sql("select pg_create_physical_replication_slot('theirs', true)");
    await archive.ship();
    await expect.poll(readBound).toBe("-1");

    await outgrow(archive);
    await postgresql.readLog(archive.live.server, archive.cursor, 4 * MiB);
    const isBehind = `pg_current_wal_lsn() - restart_lsn > ${5 * MiB}`;
    expect(await archive.live.sql(`select slot_name from pg_replication_slots where ${isBehind}`)).toBe("theirs");

    await archive.live.sql("select pg_drop_replication_slot('theirs'); alter system set max_slot_wal_keep_size = '9GB'");
    await archive.live.sql("select pg_reload_conf()");
    await archive.ship();
    await postgresql.stopKeepingLog(archive.live.server);
    expect(await readBound()).toBe("9GB");
  });

  it.for(["behind", "ahead of"])("follows a promotion when the cursor is %s the standby", async (place) => {
    const archive = await Archive.start();
    await archive.backUp();
    const standby = makePostgres();
    await archive.live.run("pg_basebackup", "-R", "--checkpoint=fast", "--no-sync", "-D", standby.folder);
    await standby.start();
    expect(await postgresql.findObstacle(standby.server)).toContain("it is a standby");
    await standby.sql("select pg_create_physical_replication_slot('aether_log', true)");
    await archive.ship();
    const afterA = await archive.write("a", 2 * MiB);
    await archive.write("b");
    await expect.poll(() => readNotes(standby)).toBe("a b");
    await standby.sql("select pg_promote()");
    await archive.write("unacknowledged", 2 * MiB);
    if (place === "ahead of") await archive.ship();

    archive.live = standby;
    await archive.write("c");
    expect((await archive.ship()).link.kind).toBe("forks");
    expect(await readNotes(await archive.restore("end"))).toBe("a b c");
    expect(await readNotes(await archive.restore(afterA))).toBe("a");
  });
});

describe.skipIf(!hasPostgres())("an obstacle", () => {
  it("names what keeps the server from being copied", async () => {
    const postgres = makePostgres({ options: ["-c", "max_wal_senders=0"] });
    await postgres.start();
    const find = () => postgresql.findObstacle(postgres.server);
    const inData = (name: string): string => join(postgres.folder, name);
    const restartWith = async (setting: string): Promise<void> => {
      await postgres.stop();
      fs.writeFileSync(inData("postgresql.auto.conf"), setting);
      await postgres.start();
    };
    await restartWith("wal_level = minimal");
    expect(await find()).toContain("wal_level = replica");
    await restartWith("max_replication_slots = 1");
    expect(await find()).toContain("max_replication_slots");

    await postgres.stop();
    await expect(find()).rejects.toThrow("not running");
    fs.renameSync(inData("pg_wal"), join(postgres.home, "wal"));
    fs.symlinkSync(join(postgres.home, "wal"), inData("pg_wal"));
    await restartWith("");
    expect(await find()).toContain("pg_wal lies outside");

    await postgres.sql(
      `copy (select) to program 'mkdir ${postgres.home}/fast'; create tablespace fast location '${postgres.home}/fast'`,
    );
    expect(await find()).toContain('tablespace "fast"');
    fs.writeFileSync(inData("patroni.dynamic.json"), "{}");
    expect(await find()).toContain("Patroni");
    fs.writeFileSync(inData("pg_hba.conf"), "local all all scram-sha-256\n");
    await restartWith("");
    expect(await find()).toContain("POSTGRES_PASSWORD");
  });
});
