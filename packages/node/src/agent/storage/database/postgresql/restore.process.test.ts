/** Base backups, pieces and replays of real servers. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { execute } from "../../../workloads/runtime/execution.ts";
import { postgresql } from "./engine.ts";
import { Archive, readNotes } from "./testing/archive.ts";
import { hasPostgres } from "./testing/postgres.ts";

const MiB = 2 ** 20;
const busybox = "/usr/bin/busybox";
const canWrapUsers = process.getuid?.() === 0 && fs.globSync("/usr/lib/*/libnss_wrapper.so").length > 0;

describe.for([undefined, "13", "18"])("PostgreSQL %s", (version) => {
  it.skipIf(!hasPostgres(version))("returns to each time, also across earlier restores", async () => {
    const archive = await Archive.start(version === undefined ? {} : { version });
    expect(await postgresql.findObstacle(archive.live.server)).toBeNull();
    await archive.write("a");
    await archive.backUp();
    const beforeAny = Date.now();
    const afterB = await archive.write("b", 3 * MiB);
    await archive.write("c", 6 * MiB);
    await archive.ship();
    const afterLastCommit = Date.now();
    await archive.ship();
    expect(await readNotes(await archive.restore(beforeAny))).toBe("a");
    expect(await readNotes(await archive.restore(afterLastCommit))).toBe("a b c");

    archive.live = await archive.restore(afterB);
    // The slot keeps the new timeline, although checkpoints come before the agent does.
    await archive.write("d", 3 * MiB);
    await archive.live.sql("checkpoint; checkpoint");
    expect((await archive.ship()).link).toEqual({ kind: "forks", forkedAt: afterB });
    const afterE = await archive.write("e");
    await archive.write("f");
    await archive.ship();
    expect(await readNotes(await archive.restore(afterE))).toBe("a b d e");

    // This one gets the same number for its timeline as the one before.
    archive.live = await archive.restore(afterLastCommit);
    await archive.write("g");
    expect((await archive.ship()).link.kind).toBe("forks");
    expect(await readNotes(await archive.restore("end"))).toBe("a b c g");
  });
});

describe.skipIf(!hasPostgres())("a base backup", () => {
  it("starts without Aether, although the log has outgrown the bound meanwhile and a standby was awaited", async () => {
    const archive = await Archive.start();
    archive.retainedBytesMax = 4 * MiB;
    await archive.ship();
    await archive.write("a", 8 * MiB);
    await archive.live.sql("alter system set synchronous_standby_names = 'aether_1'; select pg_reload_conf()");
    const folder = await archive.backUp(async (keepUp) => {
      for (const text of ["b", "c", "d", "e"]) {
        await archive.write(text, 2 * MiB);
        await archive.live.sql("checkpoint");
        await keepUp();
      }
    });
    const copy = archive.copy(folder);
    await copy.start();
    expect(await readNotes(copy)).toBe("a b c d e");
    expect(await copy.sql("show synchronous_standby_names")).toBe("");
    await expect.poll(() => archive.live.sql("select slot_name from pg_replication_slots")).toBe("aether_log");
  });

  it("is consistent under pgbench, and so is each replay", async () => {
    const archive = await Archive.start({ initdb: [] });
    await archive.live.run("pgbench", "-i", "-q");
    const load = archive.live.run("pgbench", "-T", "3", "-c", "2", "-R", "300");
    await archive.backUp();
    const at = Date.now();
    for (let round = 0; round < 10; round++) expect((await archive.ship()).link.kind).toBe("continues");
    for (const restored of [await archive.restore("end"), await archive.restore(at)]) {
      const sums = "select (select sum(abalance) from pgbench_accounts) = (select sum(delta) from pgbench_history)";
      expect(await restored.sql(sums)).toBe("t");
    }
    await load;
  });

  it("forks the log also without a replay, and begins it anew if it is of another log", async () => {
    const archive = await Archive.start();
    const folder = await archive.backUp();
    const endedAt = Date.now();
    for (const [forkedAt, kind] of [
      [endedAt, "forks"],
      [undefined, "begins"],
    ] as const) {
      archive.live = archive.copy(folder);
      await postgresql.prepare(archive.live.stage, null, forkedAt);
      await archive.live.start();
      expect((await archive.ship()).link.kind).toBe(kind);
    }
  });
});

describe.skipIf(!hasPostgres())("a replay", () => {
  it("brings a dropped database back", async () => {
    const archive = await Archive.start();
    await archive.backUp();
    await archive.live.sql("create database shop");
    const before = Date.now();
    await archive.live.sql("drop database shop");
    await archive.ship();
    const restored = await archive.restore(before);
    expect(await restored.run("psql", "-Atc", "select current_database()", "shop")).toBe("shop\n");
  });

  it("leaves out a commit that follows the time by less than a millisecond", async () => {
    const archive = await Archive.start({ options: ["-c", "track_commit_timestamp=on"] });
    await archive.write("a");
    await archive.backUp();
    await archive.write("mistake");
    const justBefore = "ceil(extract(epoch from pg_xact_commit_timestamp(xmin)) * 1000) - 1";
    const at = Number(await archive.live.sql(`select ${justBefore} from notes where text = 'mistake'`));
    await archive.ship();
    expect(await readNotes(await archive.restore(at))).toBe("a");
  });

  it("keeps a prepared transaction as it was at the time, also if its name has a date", async () => {
    const archive = await Archive.start({ options: ["-c", "max_prepared_transactions=5"] });
    await archive.backUp();
    const name = "'due 2099-01-01 00:00:00.000000'";
    await archive.write("a");
    await archive.live.sql(`begin; insert into notes (text) values ('b'); prepare transaction ${name}`);
    const whilePrepared = Date.now();
    await archive.live.sql(`commit prepared ${name}`);
    const afterCommit = Date.now();
    await archive.write("c");
    await archive.ship();
    expect(await readNotes(await archive.restore(afterCommit))).toBe("a b");
    const restored = await archive.restore(whilePrepared);
    expect(await readNotes(restored)).toBe("a");
    await restored.sql(`commit prepared ${name}`);
    expect(await readNotes(restored)).toBe("a b");
  });

  it("serves a service that allows no slot any more", async () => {
    const archive = await Archive.start();
    await archive.write("a");
    const restored = archive.copy(await archive.backUp(), { options: ["-c", "wal_level=minimal", "-c", "max_wal_senders=0"] });
    await postgresql.prepare(restored.stage, null);
    await restored.start();
    expect(await readNotes(restored)).toBe("a");
  });

  it.skipIf(!fs.existsSync(busybox))("works with Alpine's shell and tools, and with preloaded libraries", async () => {
    const tools = fs.mkdtempSync(join(tmpdir(), "busybox-"));
    onTestFinished(() => fs.rmSync(tools, { recursive: true }));
    fs.chmodSync(tools, 0o755);
    execFileSync(busybox, ["--install", "-s", tools]);
    const archive = await Archive.start({ tools, options: ["-c", "shared_preload_libraries=pg_stat_statements,pg_prewarm"] });
    await archive.backUp();
    const at = await archive.write("a");
    await archive.write("b");
    await archive.ship();
    const restored = await archive.restore(at);
    expect(await readNotes(restored)).toBe("a");
    await restored.stop();
    await postgresql.drill?.check(restored.stage);
  });

  it("fails if a segment is missing or damaged, also in the last record", async () => {
    const archive = await Archive.start();
    await archive.backUp();
    await archive.write("a", 4 * MiB);
    const at = await archive.write("b");
    await archive.ship();
    const pathIn = (folder: string, place: number): string => join(folder, fs.readdirSync(folder).toSorted().at(place) ?? "");
    const flip = (place: number) => (folder: string) => {
      const content = fs.readFileSync(pathIn(folder, place));
      fs.writeFileSync(pathIn(folder, place), content.fill(7, content.length - 20, content.length - 12));
    };
    for (const damage of [(folder: string) => fs.rmSync(pathIn(folder, -3)), flip(-2), flip(-1)])
      for (const target of [at, "end"] as const)
        await expect(archive.restore(target, damage)).rejects.toThrow("damaged or incomplete");
  });

  it("runs none of the user's commands, takes the service's options, and leaves none of its own", async () => {
    const options = [
      "-c",
      "max_connections=300",
      "--track-commit-timestamp=on",
      "-c",
      "timezone=Asia/Tokyo",
      "-c",
      "archive_mode=on",
    ];
    const archive = await Archive.start({ options });
    const { home, folder } = archive.live;
    await archive.live.sql(`alter system set archive_command = 'echo %f >>${home}/archived'`);
    await archive.live.sql("alter system set recovery_target_name = 'old'; alter system set max_prepared_transactions = 0");
    // As on Debian, where the configuration names the data folder.
    fs.appendFileSync(join(folder, "postgresql.conf"), `data_directory = '${folder}'\n`);
    const base = await archive.backUp();
    await archive.live.stop();
    fs.rmSync(join(home, "archived"), { force: true });
    const restored = archive.copy(base, { options: [...options, "-c", "archive_mode=off"] });
    await postgresql.prepare({ ...restored.stage, command: ["/start.sh"] }, null);

    expect(fs.existsSync(join(home, "archived"))).toBe(false);
    const settingsIn = (top: string): string => fs.readFileSync(join(top, "postgresql.auto.conf"), "utf8");
    expect(settingsIn(restored.folder)).toBe(settingsIn(folder));
    expect(fs.readdirSync(restored.folder).filter((name) => /aether|signal|label/.test(name))).toEqual([]);
    const control = await restored.run("pg_controldata", restored.folder);
    expect(control).toMatch(
      /cluster state: +shut down\n[^]*max_connections setting: +300\n[^]*track_commit_timestamp setting: +on/,
    );
    expect(restored.steps.at(-1)).toMatch(/replaying.*\d%/);
  });

  it.runIf(canWrapUsers)("runs under a user id without a name, as Docker gives one", async () => {
    const archive = await Archive.start();
    const { stage, folder } = archive.copy(await archive.backUp());
    execFileSync("chown", ["-R", "4242:4242", folder]);
    const asNameless = ["setpriv", "--reuid=4242", "--regid=4242", "--clear-groups"];
    const exec = (command: readonly string[]) =>
      execute({ command: [...asNameless, ...command], environment: { PATH: "/usr/bin:/bin" }, cwd: "/" });
    await postgresql.prepare({ ...stage, exec }, null);
    expect(fs.readdirSync(folder).filter((name) => name.startsWith("aether"))).toEqual([]);
  });

  it("takes a quarter of a small memory limit for its buffers", async () => {
    const archive = await Archive.start();
    await archive.write("a");
    const restored = archive.copy(await archive.backUp());
    const exec = vi.fn<typeof restored.stage.exec>(restored.stage.exec);
    await postgresql.prepare({ ...restored.stage, exec, memoryLimitBytes: 64 * MiB }, null);
    expect(exec.mock.calls.flat(2).findLast((word) => word.startsWith("shared_buffers="))).toBe("shared_buffers=16MB");
    await restored.start();
    expect(await readNotes(restored)).toBe("a");
  });

  it("needs no configuration in the data", async () => {
    const archive = await Archive.start();
    const restored = archive.copy(await archive.backUp());
    fs.rmSync(join(restored.folder, "postgresql.conf"));
    await postgresql.prepare(restored.stage, null);
    expect(await restored.run("pg_controldata", restored.folder)).toMatch(/TimeLineID: +2/);
  });
});
