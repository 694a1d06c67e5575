/** Recognised databases: the real rules and controllers, with nodes that report what the test says. */
import { adviseAfterSession } from "@aether/core/internal/monitoring/why/session-advice";
import { registry } from "@aether/core/internal/registry";
import { VolumeBackupsListed } from "@aether/core/internal/storage/backup/events";
import { volumeBackupFailing } from "@aether/core/internal/storage/backup/conditions";
import { showJob } from "@aether/core/internal/storage/backup/show";
import { databaseConditions } from "@aether/core/internal/storage/database/conditions";
import { databaseController } from "@aether/core/internal/storage/database/decide";
import { showDatabase } from "@aether/core/internal/storage/database/show";
import { databases } from "@aether/core/internal/storage/database/state";
import { databaseView } from "@aether/core/internal/storage/database/view";
import { repositoryKeyPath } from "@aether/core/internal/storage/job/repository-key-path";
import { isOpen, jobsOf } from "@aether/core/internal/storage/job/state";
import { volumeJobView } from "@aether/core/internal/storage/job/view";
import { VolumeRestored } from "@aether/core/internal/storage/volume/events";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { renderAssignment } from "@aether/core/internal/workloads/placement/view";
import { describe, expect, it } from "vitest";
import type { Session } from "../../cluster/agent-sessions/session.ts";
import { Views } from "../../cluster/agent-sessions/views.ts";
import { fromPure } from "../../cluster/runner/controller.ts";
import { applicationOf, ClusterStorage } from "./testing/cluster-storage.ts";
import { made, refusal, report } from "./testing/job-market.ts";
import { listPendingFaults } from "@aether/core/internal/monitoring/health/pending-faults";
import { operator } from "@aether/core/internal/testing/rules-bench";

const id = "shop.0.data";
const database = { engine: "postgresql", version: "17", path: "pgdata" } as const;
const policy = { repository: "/backups", schedule: "0 0 1 7 *" };
const ownKey = repositoryKeyPath("app.shop", "${secrets:backup/password}");

class Cluster extends ClusterStorage {
  #backups = 0;

  /** a1 has found the database. */
  static async open(blueprint = applicationOf("shop")): Promise<Cluster> {
    const cluster = new Cluster();
    cluster.setSecret("backup/password", "tuna");
    cluster.setSecret("own", "cod");
    await cluster.configure(policy);
    await cluster.deploy(blueprint);
    await cluster.pass(20_000);
    await cluster.find("a1");
    return cluster;
  }

  protected override moreControllers() {
    return [fromPure(databaseController)];
  }

  get row() {
    return this.world.get(databases, id)?.row;
  }

  get shown() {
    return showDatabase(this.world, this.world.get(databases, id)!, this.clock.now());
  }

  get openJobs() {
    return jobsOf(this.world, id).filter(({ row }) => isOpen(row));
  }

  get findings(): readonly string[] {
    const conditions = [...databaseConditions, volumeBackupFailing];
    return conditions.flatMap(({ name, check }) => (check(this.row!, id, this.world, this.clock.now()) === null ? [] : name));
  }

  async find(node: string): Promise<void> {
    this.reportAgent(node, { level: 9, foundDatabases: [{ volume: id, ...database }] });
    await this.pass();
    this.reportAgent(node, { level: 9 });
  }

  async reportLog(state: object, node = "a1"): Promise<void> {
    const healthy = { database, obstacle: null, log: { kind: "copying" }, needsBase: null, spans: [] };
    this.receipt(node, "ReportDatabase", id, { ...healthy, ...state });
    await this.pass();
  }

  needBase(cause: "new" | "gap", more: object = {}): Promise<void> {
    return this.reportLog({ needsBase: { cause, since: this.clock.now() }, ...more });
  }

  /** Its upkeep ends too. */
  async finishBase(): Promise<void> {
    const base = { ...database, logAfter: "1795161500000-0000000a", endedAt: this.clock.now() };
    const backup = { ...made.backup, id: String(++this.#backups).padStart(8, "0"), database: base };
    await report(this, this.openJobs[0]!.id, { outcome: { backup } });
    await report(this, this.openJobs[0]!.id, { outcome: {} });
  }

  async mayHave(node: string, ...references: string[]): Promise<readonly boolean[]> {
    return (await this.secretsFor(node)(references)).map((answer) => "value" in answer);
  }
}

describe("a database", () => {
  it("gets a row only by the word of its volume's node, and loses it with the volume", async () => {
    const cluster = await Cluster.open();
    expect(cluster.shown).toMatchObject({ id, ...database, node: "a1", windowMs: 7 * 86_400_000 });
    await cluster.reportLog({ obstacle: "planted" }, "a2");
    expect(cluster.shown.obstacle).toBeNull();

    cluster.receipt("a1", "ReportDatabase", id, { isGone: true });
    await cluster.find("a2");
    expect(cluster.row).toBeUndefined();
    await cluster.find("a1");
    expect(cluster.row).toBeDefined();
    await cluster.purge("shop");
    expect(cluster.row).toBeUndefined();
  });

  it("can return up to a minute ago without any event, until its node is behind or silent", async () => {
    const cluster = await Cluster.open();
    const spans = [{ from: cluster.clock.now(), until: cluster.clock.now() }];
    await cluster.reportLog({ spans });
    await cluster.pass(60_000);
    await cluster.reportLog({ spans });
    expect(cluster.events("DatabaseReported")).toHaveLength(1);
    expect([cluster.shown.spans, cluster.findings]).toEqual([[{ ...spans[0], until: cluster.clock.now() - 60_000 }], []]);

    await cluster.contact("a1", "suspected");
    expect(cluster.shown).toMatchObject({ spans, log: { kind: "behind", why: "a1 does not answer" } });
    await cluster.contact("a1", "reachable");
    await cluster.reportLog({ spans, log: { kind: "behind", why: "the disk is full" } });
    expect([cluster.shown.spans, cluster.findings]).toEqual([spans, ["database-log-behind"]]);
    expect(listPendingFaults(cluster.world, operator, cluster.clock.now(), registry.nouns)).toMatchObject([
      { rule: "database-log-behind" },
    ]);
  });

  it("that is behind a silent store has that store as the origin of its finding", async () => {
    const cluster = await Cluster.open();
    await cluster.reportLog({ log: { kind: "behind", why: "no answer", isStoreSilent: true } });
    const { id: volume, row } = [...cluster.world.all(databases)][0]!;
    const logBehind = databaseConditions.find(({ name }) => name === "database-log-behind")!;
    expect(logBehind.check(row, volume, cluster.world, 0)).toMatchObject({ origin: `store/${row.terms?.repository.location}` });
  });

  it("with an obstacle is a finding only while a policy asks for its log", async () => {
    const cluster = await Cluster.open();
    await cluster.reportLog({ obstacle: "wal_level is minimal", log: { kind: "off" } });
    expect(cluster.findings).toEqual(["database-blocked"]);
    await cluster.configure({ ...policy, restore_window: false });
    expect(cluster.findings).toEqual([]);
  });

  it("of MySQL gets no terms and raises nothing", async () => {
    const cluster = await Cluster.open();
    await cluster.reportLog({ database: { ...database, engine: "mysql" }, obstacle: "no programs", log: { kind: "off" } });
    expect([cluster.row?.terms, cluster.findings]).toEqual([null, []]);
  });

  it("of MariaDB starts with its binary log, also before it has data, while a policy asks for that", async () => {
    const cluster = await Cluster.open(applicationOf("shop").replace('["run"]', '["mariadbd"]'));
    const binaryLog = () =>
      [...cluster.world.all(placements)].map(({ row }) => renderAssignment(cluster.world, row)?.binaryLog).join("");
    expect(binaryLog()).toBe("");
    cluster.receipt("a1", "ReportDatabase", id, { isGone: true });
    await cluster.pass();
    expect(binaryLog()).toBe("on");
    await cluster.find("a1");
    await cluster.reportLog({ database: { ...database, engine: "mariadb" } });
    expect(binaryLog()).toBe("on");
    await cluster.configure({ ...policy, restore_window: false });
    expect(binaryLog()).toBe("off");
  });

  it("of MariaDB has a new policy in its node's view before any restart", async () => {
    const cluster = await Cluster.open();
    await cluster.reportLog({ database: { ...database, engine: "mariadb" } });
    const frames: string[] = [];
    const link = { send: (frame: string) => frames.push(frame) };
    const session = { name: "a1", level: 9, link, sent: new Map(), unanswered: new Set() } as unknown as Session;
    const views = new Views(cluster.world, registry.nouns, new Map([["a1", session]]));
    const epoch = { generation: 1, index: 1 };
    const listRows = () =>
      registry.nouns.flatMap((noun) =>
        Array.from(cluster.world.all(noun), (each) => [`${noun.name}/${each.id}`, each.row] as const),
      );
    views.sendWhole(session, epoch);
    for (const [changes, wanted] of [
      [{ restore_window: false }, "off"],
      [{}, "on"],
    ] as const) {
      const before = new Map(listRows());
      await cluster.configure({ ...policy, ...changes });
      await cluster.pass();
      const changed = listRows().flatMap(([thing, row]) => (before.get(thing) === row ? [] : thing));
      views.sendChanges(changed, epoch);
      expect(frames.splice(0).at(-1)).toContain(`"binaryLog":"${wanted}"`);
    }
  });

  it("of a group with its own archive is no finding", async () => {
    const cluster = await Cluster.open(`${applicationOf("shop")}ports = [{ name = "sql" }]\n[services.peers]\n`);
    await cluster.reportLog({ obstacle: "Patroni manages its slots", log: { kind: "off" } });
    expect([cluster.row?.terms === null, cluster.findings]).toEqual([false, []]);
  });

  it("is in no view of an older agent", async () => {
    const { row, world } = await Cluster.open();
    expect([8, 9].map((level) => databaseView.render(row!, level, world, id)?.database)).toEqual([undefined, database]);
  });
});

describe("the node of a database", () => {
  it("has its repository's key without a job, until the policy turns the log off, which restarts nothing", async () => {
    const cluster = await Cluster.open();
    expect(await cluster.mayHave("a1", ownKey, "backup/password")).toEqual([true, false]);
    expect(await cluster.mayHave("a2", ownKey)).toEqual([false]);
    const placed = cluster.events("PlacementMade").length;

    await cluster.configure({ ...policy, restore_window: false });
    expect([cluster.shown.windowMs, await cluster.mayHave("a1", ownKey)]).toEqual([null, [false]]);
    await cluster.deploy(applicationOf("shop").replace("backup = { ", 'backup = { restore_window = "2d", '));
    await cluster.pass(20_000);
    expect([cluster.shown.windowMs, await cluster.mayHave("a1", ownKey)]).toEqual([2 * 86_400_000, [true]]);
    expect(cluster.events("PlacementMade")).toHaveLength(placed);
  });

  it("has the password of a repository that the application names, and none of the cluster's", async () => {
    const own = 'backup = { repository = "/own", password = "${secrets:own}", ';
    const cluster = await Cluster.open(applicationOf("shop").replace("backup = { ", own));
    expect(await cluster.mayHave("a1", "own", ownKey, "backup/password")).toEqual([true, false, false]);
  });

  it("has both keys while the password changes, and follows a new address", async () => {
    const cluster = await Cluster.open();
    await cluster.needBase("new");
    await cluster.finishBase();
    await cluster.configure({ ...policy, password: "${secrets:own}" });
    expect(cluster.row?.terms?.own?.keysFrom).toEqual(["${secrets:own}", "${secrets:backup/password}"]);
    expect(databaseView.render(cluster.row!, 9, cluster.world, id)?.bases).toHaveLength(1);

    await cluster.configure({ ...policy, repository: "/elsewhere" });
    const order = databaseView.render(cluster.row!, 9, cluster.world, id);
    expect(order).toMatchObject({ terms: { repository: { location: "/elsewhere" } }, bases: [] });
  });

  it("keeps the terms through a release, and hands the key on with the volume", async () => {
    const cluster = await Cluster.open();
    await cluster.deploy(applicationOf("shop").replace('["run"]', '["run", "again"]'));
    await cluster.pass(60_000);
    expect(cluster.events("DatabaseAssigned")).toHaveLength(1);

    cluster.apply([VolumeRestored.of(id, { node: "a2" })]);
    await cluster.pass();
    expect([await cluster.mayHave("a1", ownKey), await cluster.mayHave("a2", ownKey)]).toEqual([[false], [true]]);
  });
});

describe("a base backup", () => {
  it("is requested once for a new database, as a scheduled one", async () => {
    const cluster = await Cluster.open();
    await cluster.needBase("new");
    expect(cluster.openJobs.map(({ row }) => volumeJobView.render(row, 9, cluster.world)?.scheduled)).toEqual([true]);
    expect(cluster.findings).toEqual([]);
    await cluster.finishBase();
    await cluster.pass(600_000);
    expect([cluster.openJobs, cluster.findings]).toEqual([[], []]);
  });

  it("refuses no backup, lets a list pass, and gives way to a restore", async () => {
    const cluster = await Cluster.open();
    await cluster.needBase("new");
    expect(refusal(cluster, "BackUpApplication", "shop")).toBe("ok");
    expect((await cluster.request(id, { kind: "list", from: id })).row.state).toBe("running");
    await cluster.request(id, { kind: "restore", from: id, backup: "b359aec7" });
    expect(cluster.openJobs[0]?.row).toMatchObject({ task: { forLog: true }, cancelling: true });
  });

  it("tells whoever waits for it what it is for", async () => {
    const cluster = await Cluster.open();
    await cluster.needBase("new");
    expect(showJob(cluster.world, await cluster.request(id, { kind: "backup" })).waiting).toBe(
      "an automatic backup of the volume shop/shop.0.data comes first, so that its database can return to any second",
    );
  });

  it("lets why offer a restore to the second before a later session", async () => {
    const cluster = await Cluster.open();
    const at = Date.UTC(2030, 0, 1, 12, 0, 5, 300);
    expect(adviseAfterSession(cluster.world, "shop", at)).toBe("aether logs shop/shop");
    await cluster.needBase("new");
    await cluster.finishBase();
    expect(adviseAfterSession(cluster.world, "shop", 1_000)).toBe("aether logs shop/shop");
    expect(adviseAfterSession(cluster.world, "shop", at)).toBe(
      "aether logs shop/shop; if data was damaged: aether app restore shop --at '2030-01-01 12:00:04 UTC' --dry-run",
    );
  });

  it("is repeated ever more rarely, and its database has the finding", async () => {
    const cluster = await Cluster.open();
    await cluster.needBase("new");
    const requestedAt: number[] = [];
    for (let seconds = 0; seconds < 120; seconds += 5) {
      for (const job of cluster.openJobs) {
        requestedAt.push(job.row.requested.at);
        await report(cluster, job.id, { outcome: { fault: "the disk is full" } });
      }
      await cluster.pass(5_000);
    }
    const pauses = requestedAt.slice(1).map((at, index) => Math.round((at - requestedAt[index]!) / 1_000));
    expect([pauses, cluster.findings]).toEqual([[15, 30, 60], ["database-base-missing"]]);
  });

  it("that waits over an earlier volume's backups has one finding, which is the one with the job's fault", async () => {
    const cluster = await Cluster.open();
    await cluster.needBase("new");
    for (let seconds = 0; seconds < 60; seconds += 5) {
      for (const job of cluster.openJobs)
        await report(cluster, job.id, { outcome: { fault: "it waits", faultKind: "earlier-backups" } });
      expect(cluster.findings).toEqual(["volume-backup-failing"]);
      await cluster.pass(5_000);
    }
  });

  it("ends a gap, but is not requested before the store is back", async () => {
    const cluster = await Cluster.open();
    const spans = [{ from: cluster.clock.now() - 5_000, until: cluster.clock.now() }];
    await cluster.needBase("gap", { spans, log: { kind: "behind", why: "the store does not answer" } });
    expect([cluster.openJobs, cluster.findings]).toEqual([[], ["database-log-behind", "database-log-gap"]]);
    await cluster.needBase("gap", { spans });
    expect(cluster.findings).toEqual(["database-log-gap"]);
    await cluster.finishBase();
    expect(cluster.findings).toEqual([]);
  });

  it("is not requested by a cluster that has only found another's backups", async () => {
    const cluster = await Cluster.open();
    const found = { id: "0000000f", at: 1, bytes: null, consistency: "none", repository: "app.shop" } as const;
    cluster.apply([VolumeBackupsListed.of(id, { location: "/backups", backups: [found] })]);
    await cluster.needBase("new");
    expect([cluster.openJobs, cluster.findings]).toEqual([[], ["database-base-missing"]]);
  });
});
