import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, vi } from "vitest";
import { readLog, releaseLog } from "../postgresql/log.ts";
import { logSlot } from "../postgresql/slot.ts";
import { inspect } from "../postgresql/standby-primary.ts";
import { hasPostgres } from "../postgresql/testing/postgres.ts";
import { Pair, soon, volume, type TestNode } from "./testing/pair.ts";

const insert = "insert into rows values (1)";
const count = "select count(*) from rows";
/** Stops the process that sends a first copy its files. The copy's stream of the log goes on. */
const holdCopy = `do $$ declare sender int; begin
  while sender is null loop
    perform pg_sleep(0.002), pg_stat_clear_snapshot();
    select pid into sender from pg_stat_progress_basebackup where phase = 'streaming database files' and backup_streamed > 0;
  end loop;
  execute format('copy (select where false) to program %L', 'kill -STOP ' || sender);
end $$`;
const isPending = (work: Promise<unknown>): Promise<boolean> => Promise.race([work.then(() => false), sleep(1_000, true)]);
const hasBegunFrom = (node: TestNode, source: string): boolean =>
  node.events.some((event) => event.includes(`"from":"${source}"`));

describe.skipIf(!hasPostgres())("a standby", { timeout: 180_000 }, () => {
  it("holds commits while it is gone, through restarts of the server and the agent, until the view releases it", async () => {
    const pair = await Pair.start();
    const { primary, standby } = pair;
    await standby.stopAgent();
    await pair.untilLink("lost");

    await primary.stopServer();
    writeFileSync(join(primary.folder, "postgresql.auto.conf"), "max_connections = 4\nsuperuser_reserved_connections = 0\n");
    await primary.startServer();
    // They take all connections, so the release can use none.
    const commits = Array.from({ length: 4 }, () => vi.waitFor(() => primary.sql(insert), soon));
    expect(await isPending(Promise.any(commits))).toBe(true);

    await primary.stopAgent();
    primary.startAgent();
    expect(await isPending(Promise.any(commits))).toBe(true);

    // A recovery of the cluster has lost the order. It may take long until all agents have reported.
    const { [`standby/${volume}`]: _order, ...things } = primary.view.things;
    primary.isSettled = false;
    primary.obey({ ...primary.view, things, epoch: { generation: 2, index: 1 } });
    await Promise.all(commits);
  });

  it("has not caught up while its first copy is under way", async () => {
    const pair = await Pair.startWithoutStandby();
    const { primary } = pair;
    const holding = primary.sql(holdCopy, "select pid from pg_stat_replication where state = 'backup'");
    pair.begin();
    const sender = Number(await holding);
    try {
      const hasFlushed = "select count(*) from pg_stat_replication where state = 'streaming' and flush_lsn is not null";
      await expect.poll(() => primary.sql(hasFlushed), soon).toBe("1");
      expect((await inspect(primary.server, pair.standbyId, 2 ** 30)).isCaughtUp).toBe(false);
    } finally {
      process.kill(sender, "SIGCONT");
    }
    await pair.synchronize();
  });

  it("gets no second copy if its server cannot start on the first, and says why", async () => {
    const pair = await Pair.startWithoutStandby();
    const { primary, standby } = pair;
    const settingsFile = join(primary.folder, "postgresql.conf");
    const settings = readFileSync(settingsFile, "utf8");
    // No copy has this file, because it lies outside the data folder.
    writeFileSync(join(primary.folder, "../.tuning.conf"), "");
    writeFileSync(settingsFile, `${settings}include '../.tuning.conf'\n`);
    pair.begin();
    await expect.poll(() => standby.report?.fault, soon).toContain("its server has ended");
    const { report } = standby;
    // Longer than the attempts after which data counts as damaged.
    await sleep(35_000);
    expect(standby.report).toEqual(report);
    writeFileSync(settingsFile, settings);
    await pair.synchronize();
  });

  it("replays all rows, though the settings name an old recovery's target, and the primary has raised a limit", async () => {
    const pair = await Pair.startWithoutStandby();
    const { primary, standby } = pair;
    await primary.sql("alter system set recovery_target = 'immediate'");
    pair.begin();
    await pair.synchronize();
    await primary.sql(insert, "alter system set max_connections = 120");
    await primary.stopServer();
    await primary.startServer();
    await primary.sql(insert);
    await primary.stopServer("SIGKILL");
    pair.orderPromotion();
    await pair.completePromotion();
    expect(await standby.sql(count)).toBe("2");
  });

  it("is promoted without its primary, also by a later agent, with all rows, and leaves no gap in the repository's log", async () => {
    const pair = await Pair.start();
    const { primary, standby } = pair;
    const readSlot = `select restart_lsn from pg_replication_slots where slot_name = '${logSlot}'`;
    await readLog(primary.server, null, 2 ** 30);
    await primary.sql("select pg_switch_wal()", insert);
    const { cursor } = await readLog(primary.server, null, 2 ** 30);
    await releaseLog(primary.server, cursor);
    await primary.sql("alter system set max_connections = 120");
    await primary.stopServer();
    await primary.startServer();
    const keptFrom = await primary.sql(readSlot);
    await primary.sql("select pg_switch_wal()", insert, "select pg_switch_wal()", "checkpoint");
    const readStandby = () => standby.sqlOnStandby(`select current_setting('max_connections'), (${readSlot})`);
    await expect.poll(readStandby, { ...soon, interval: 1_000 }).toBe(`120|${keptFrom}`);

    await standby.stopAgent();
    void primary.sql("insert into rows values (2)").catch(() => undefined);
    await expect.poll(() => primary.sql("select count(*) from pg_stat_activity where wait_event = 'SyncRep'"), soon).toBe("1");
    await primary.stopServer("SIGKILL");
    // As a crash at the end of the first copy leaves it.
    writeFileSync(join(standby.folder, `../../${volume}@epoch/standby-data=partial`), "");
    standby.startAgent();
    pair.orderPromotion();
    await pair.untilUnpacked();
    await standby.stopAgent();
    standby.startAgent();
    await pair.completePromotion();
    expect(await standby.sql(insert, count, "show max_connections", `select (${readSlot}) <= '${keptFrom}'`)).toBe("3\n120\nt");
    await standby.sql("checkpoint");
    expect((await readLog(standby.server, cursor, 2 ** 30)).link.kind).toBe("forks");

    // The former primary has a row that nobody was told of.
    pair.begin();
    await pair.synchronize();
    expect(hasBegunFrom(primary, "a new copy")).toBe(true);
  });

  it("of a tenant takes the newest settings along in a switchover, and is followed by its former primary", async () => {
    const pair = await Pair.start("acme");
    for (const rows of ["1", "2"]) {
      await pair.primary.sql(insert, `alter system set work_mem = '${rows}MB'`);
      await pair.prepareSwitchover();
      await pair.primary.stopServer();
      pair.orderPromotion();
      await pair.completePromotion();
      expect(await pair.primary.sql(count, "show work_mem")).toBe(`${rows}\n${rows}MB`);
      pair.begin();
      await pair.synchronize();
      expect(hasBegunFrom(pair.standby, "its former data")).toBe(true);
    }
  });

  it("asks for a new copy when its log is gone or its promotion was abandoned, and makes way for a restore", async () => {
    const pair = await Pair.start();
    const { primary, standby } = pair;
    await primary.sql("alter system reset all");
    await pair.untilLink("lost");
    expect(readFileSync(join(primary.folder, "postgresql.auto.conf"), "utf8")).toContain("synchronous_standby_names");

    await standby.stopAgent();
    pair.setState("following");
    // The reset has removed the bound too.
    await expect.poll(() => primary.sql("show max_slot_wal_keep_size"), soon).toBe("4GB");
    await primary.sql("alter system set max_slot_wal_keep_size = 1", "select pg_reload_conf()");
    const burnSegment = [insert, "select pg_switch_wal()", "checkpoint"];
    await primary.sql(...burnSegment, ...burnSegment, ...burnSegment);
    await primary.sql("alter system set max_slot_wal_keep_size = '1GB'", "select pg_reload_conf()");
    pair.setState("following");
    await pair.untilLink("needs-copy");
    standby.startAgent();
    pair.begin();
    await pair.synchronize();

    const { view } = standby;
    standby.obey({ ...view, things: { ...view.things, "volume-job/1": { volume, task: { kind: "restore" } } } });
    await expect.poll(() => standby.sqlOnStandby("select 1").catch(() => "ended"), soon).toBe("ended");

    pair.orderPromotion();
    await pair.untilUnpacked();
    pair.orderPromotion(false);
    await pair.untilLink("needs-copy", standby);
    expect(existsSync(join(standby.folder, "PG_VERSION"))).toBe(true);
    pair.begin();
    await pair.synchronize();
  });
});
