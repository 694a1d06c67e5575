import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, vi } from "vitest";
import { readLog, releaseLog } from "../postgresql/log.ts";
import { logSlot } from "../postgresql/slot.ts";
import { hasPostgres } from "../postgresql/testing/postgres.ts";
import { Pair, soon, volume, type TestNode } from "./testing/pair.ts";

const insert = "insert into rows values (1)";
const count = "select count(*) from rows";
const isPending = (work: Promise<unknown>): Promise<boolean> => Promise.race([work.then(() => false), sleep(1_000, true)]);
const hasBegunFrom = (node: TestNode, source: string): boolean =>
  node.events.some((event) => event.includes(`"from":"${source}"`));

describe.skipIf(!hasPostgres())("a standby", { timeout: 180_000 }, () => {
  it("holds commits while it is gone, through restarts and on an older view, until the view releases it", async () => {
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

    const { view } = primary;
    await primary.stopAgent();
    const { "standby/db.0.data": _order, ...things } = view.things;
    primary.view = { ...view, things, epoch: { generation: 1, index: 1 } };
    primary.startAgent();
    expect(await isPending(Promise.any(commits))).toBe(true);

    pair.setState("following");
    await Promise.all(commits);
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

  it("takes the newest settings along in a switchover, and is followed by its former primary", async () => {
    const pair = await Pair.start();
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
