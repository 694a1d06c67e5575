/** What a real server keeps for the copy of its log, and when that log no longer follows the cursor. */
import * as fs from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { postgresql } from "./engine.ts";
import { Archive, makePostgres, readNotes } from "./testing/archive.ts";
import { hasPostgres } from "./testing/postgres.ts";
import { findRecordsEnd } from "./wal-records.ts";
import { parseLsn, segmentPattern } from "./wal.ts";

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

describe.skipIf(!hasPostgres())("the log of a server that is down", () => {
  const listSegments = ({ live }: Archive): readonly string[] =>
    fs
      .readdirSync(join(live.folder, "pg_wal"))
      .filter((name) => segmentPattern.test(name))
      .map((name) => join(live.folder, "pg_wal", name));

  /** Changes the log from the place of this text on. */
  function overwrite(archive: Archive, text: string, change: (segment: Buffer, at: number) => void): void {
    const path = listSegments(archive).find((each) => fs.readFileSync(each).includes(text)) ?? "";
    const segment = fs.readFileSync(path);
    change(segment, segment.indexOf(text));
    fs.writeFileSync(path, segment);
  }

  it.for([undefined, "13", "18"])("has the last rows, although the control file is damaged (%s)", async (version, { skip }) => {
    skip(!hasPostgres(version));
    const archive = await Archive.start(version === undefined ? {} : { version });
    await archive.backUp();
    const afterA = await archive.write("a", 2 * MiB);
    await archive.live.sql("select pg_switch_wal()");
    await archive.write("b");
    await archive.live.stop("immediate");
    fs.writeFileSync(join(archive.live.folder, "global/pg_control"), "damaged");
    const changes = await archive.shipFiles();
    expect(await readNotes(await archive.restore("end"))).toBe("a b");
    expect(await readNotes(await archive.restore(changes?.at ?? 0))).toBe("a b");
    expect(await readNotes(await archive.restore(afterA))).toBe("a");
  });

  it.for(["fast", "immediate"] as const)("goes on without a gap after a stop that was %s", async (mode) => {
    const archive = await Archive.start();
    await archive.backUp();
    await archive.write("a");
    await archive.live.stop(mode);
    expect((await archive.shipFiles())?.ranges).not.toEqual([]);
    expect((await archive.shipFiles())?.ranges).toEqual([]);
    await archive.live.start();
    await archive.write("b");
    expect((await archive.ship()).link.kind).toBe("continues");
    expect(await readNotes(await archive.restore("end"))).toBe("a b");
  });

  it("ends before a record that the crash has cut off, and passes that after the next start", async () => {
    const archive = await Archive.start({ initdb: [] });
    await archive.backUp();
    await archive.write("a");
    await archive.live.sql("select pg_logical_emit_message(true, '', 'cut off' || repeat('x', 50000))");
    await archive.live.stop("immediate");
    overwrite(archive, "cut offxxx", (segment, at) => segment.fill(0, at - (at % 8_192) + 2 * 8_192));
    await archive.shipFiles();
    expect(await readNotes(await archive.restore("end"))).toBe("a");
    await archive.live.start();
    await archive.write("b");
    await archive.live.stop("immediate");
    await archive.shipFiles();
    expect(await readNotes(await archive.restore("end"))).toBe("a b");
  });

  it.for(["a byte", "a page"])("gives the part before %s that is damaged, and claims no later time", async (part) => {
    const archive = await Archive.start({ initdb: [], options: ["-c", "autovacuum=off"] });
    await archive.backUp();
    const afterA = await archive.write("a");
    const afterB = await archive.write("b");
    await archive.live.sql("select pg_logical_emit_message(false, '', repeat('x', 20000))");
    await archive.write("the damaged row");
    await archive.write("after", 50_000);
    await archive.live.stop("immediate");
    overwrite(archive, "the damaged row", (segment, at) => {
      const page = at - (at % 8_192);
      if (part === "a byte") segment.fill(0, at, at + 1);
      else segment.fill(0, page, page + 8_192);
    });
    const changes = await archive.shipFiles();
    expect(changes?.damagedAt).toMatch(/^\w{8}\/\w{8}$/);
    expect(changes?.at).toBeLessThan(afterB);
    expect(await readNotes(await archive.restore("end"))).toBe("a b");
    expect(await readNotes(await archive.restore(afterA))).toBe("a");
  });

  /** It crashes after two notes, which lie in one page. It resolves with their records' offsets in the segment, and the offset of the end. */
  async function crashAfterNotes(archive: Archive) {
    await archive.write("first");
    await archive.live.sql("select pg_switch_wal()");
    await archive.write("copied");
    await archive.ship();
    await archive.write("note a");
    await archive.write("note b");
    await archive.live.stop("immediate");
    const path = listSegments(archive).find((each) => fs.readFileSync(each).includes("note a")) ?? "";
    const segment = fs.readFileSync(path);
    const starts: number[] = [];
    let end = (JSON.parse(archive.cursor ?? "") as { lsn: number }).lsn % MiB;
    for (; segment.readUInt32LE(end) > 0; end += Math.ceil(segment.readUInt32LE(end) / 8) * 8) starts.push(end);
    const readWith = (changed: Buffer) => {
      fs.writeFileSync(path, changed);
      return postgresql.readLogFiles?.(archive.live.folder, archive.cursor ?? "");
    };
    return { segment, starts, end, readWith };
  }

  it("takes no damaged length in its last page for a record that the crash has cut off", async () => {
    const { segment, starts, readWith } = await crashAfterNotes(await Archive.start());
    expect(await readWith(segment)).not.toHaveProperty("damagedAt");
    for (const start of starts) {
      const changes = await readWith(Buffer.from(segment).fill(1, start + 2, start + 3));
      expect(changes).toHaveProperty("damagedAt");
      expect(changes?.ranges.at(-1)?.to).toBe(start === starts[0] ? undefined : start);
    }
  });

  it("takes no record that a torn page has kept from its file's earlier use", async () => {
    const archive = await Archive.start();
    const { segment, starts, end, readWith } = await crashAfterNotes(archive);
    const earlier = fs.readFileSync(listSegments(archive).find((each) => fs.readFileSync(each).includes("first")) ?? "");
    // The empty message before that note is a record of 51 bytes.
    const staleAt = earlier.lastIndexOf(Buffer.from([51, 0, 0, 0]), earlier.lastIndexOf("first"));
    for (const at of [end, starts[0] ?? 0]) {
      const torn = Buffer.from(segment).fill(0, at, 8_192);
      earlier.copy(torn, at, staleAt, staleAt + 51);
      expect((await readWith(torn))?.ranges.map(({ to }) => to)).toEqual(at === end ? [end] : []);
    }
  });

  it("goes on after a record that is longer than a segment", async () => {
    const archive = await Archive.start();
    await archive.backUp();
    await archive.live.sql(`select pg_logical_emit_message(false, '', repeat('x', ${3 * MiB}))`);
    const lsn = await archive.live.sql("select pg_current_wal_insert_lsn()");
    await archive.write("a");
    await archive.live.stop("immediate");
    const { timeline } = JSON.parse(archive.cursor ?? "") as { timeline: number };
    const found = await findRecordsEnd(archive.live.folder, timeline, parseLsn(lsn));
    expect(found?.isDamaged).toBe(false);
    expect(found?.lsn).toBeGreaterThan(parseLsn(lsn));
  });

  it("is not continued from data that a restore has brought", async () => {
    const archive = await Archive.start();
    await archive.backUp();
    await archive.write("a");
    await archive.ship();
    archive.live = await archive.restore("end");
    await archive.live.stop();
    expect(await archive.shipFiles()).toBeNull();
  });

  it("is not continued with what a server has logged under wal_level = minimal", async () => {
    const archive = await Archive.start({ options: ["-c", "max_wal_senders=0"] });
    await archive.ship();
    await postgresql.stopKeepingLog(archive.live.server);
    await archive.live.sql("alter system set wal_level = minimal");
    await archive.live.stop();
    await archive.live.start();
    await archive.live.stop("immediate");
    expect(await archive.shipFiles()).toBeNull();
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
    await expect(find()).rejects.toThrow("POSTGRES_PASSWORD");
  });
});
