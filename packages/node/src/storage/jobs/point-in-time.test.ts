/** Restores of a database to a time, and after a loss: the real rules and controllers, with nodes that report what the test says. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { recoveryRemedy } from "@aether/core/internal/cluster/member/recovery-remedy";
import { VolumeBackupsListed } from "@aether/core/internal/storage/backup/events";
import { offerTime } from "@aether/core/internal/storage/backup/point-in-time/plan";
import { explainGap, formatReplayPlan } from "@aether/core/internal/storage/backup/point-in-time/plan-text";
import type { GapPlan, ReplayPlan } from "@aether/core/internal/storage/backup/point-in-time/shapes";
import { intersectWindows, showLog } from "@aether/core/internal/storage/backup/point-in-time/window";
import { planTimeOf } from "@aether/core/internal/storage/backup/sets/decide";
import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { databaseController } from "@aether/core/internal/storage/database/decide";
import { DatabaseFound } from "@aether/core/internal/storage/database/events";
import type { Span } from "@aether/core/internal/storage/database/kinds";
import { showDatabase } from "@aether/core/internal/storage/database/show";
import { databases } from "@aether/core/internal/storage/database/state";
import { databaseView } from "@aether/core/internal/storage/database/view";
import { volumeJobGrant } from "@aether/core/internal/storage/job/grant";
import { keptSnapshotName } from "@aether/core/internal/storage/job/limits";
import { passwordChangeController } from "@aether/core/internal/storage/password-change/decide";
import { passwordChanges } from "@aether/core/internal/storage/password-change/state";
import { formatRecovery, planRecovery, warnOfOlderFiles } from "@aether/core/internal/storage/recovery/plan";
import { VolumeDated } from "@aether/core/internal/storage/volume/events";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { describe, expect, it } from "vitest";
import { fromPure } from "../../cluster/runner/controller.ts";
import { rehearseOn } from "../../monitoring/rehearsal/testing/rehearse-on.ts";
import { deriveSealingKey, seal, unseal } from "../../workloads/secrets/seal.ts";
import { caKeys } from "../../workloads/secrets/testing/secret-market.ts";
import { ask, refusal, report, shown } from "./testing/job-market.ts";
import { Shop } from "./testing/shop.ts";

const blueprint = `
[backup]
repository = "/backups"
password = "\${secrets:restic}"
method = "live"
[[volumes]]
name = "uploads"
size = "1GiB"
[[services]]
name = "db"
command = ["run"]
cpu = 0.1
volumes = [{ name = "data", path = "data", size = "1GiB" }]
environment = { POSTGRES_PASSWORD = "\${secrets:shop/db}", LOCALE_API_KEY = "\${secrets:shop/locale}" }
[[services]]
name = "web"
command = ["run"]
cpu = 0.1
volumes = [{ name = "uploads", path = "uploads" }]
`;
const data = "db.0.data";
const uploads = "shop._app.uploads";
const database = { engine: "postgresql", version: "17", path: "" } as const;
const key = deriveSealingKey(caKeys.old);
const sealPassword = (value: string) => seal(key, "shop/db", Buffer.from(value));

class DatabaseShop extends Shop {
  /** Otherwise the database's volume gets ordinary backups. */
  isServerAnswering = true;
  #backups = 0;

  static async open(): Promise<DatabaseShop> {
    const shop = new DatabaseShop();
    shop.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);
    for (const node of ["a1", "a2"]) shop.reportAgent(node, { level: 9 });
    shop.must("SetSecret", "restic", { sealed: seal(key, "restic", Buffer.from("tuna")) });
    shop.must("SetSecret", "shop/db", { sealed: sealPassword("first") });
    await shop.deploy(blueprint);
    await shop.pass(20_000);
    shop.apply([DatabaseFound.of(data, { database })]);
    await shop.backUpAll();
    await shop.reportLog([{ from: shop.now, until: shop.now }]);
    return shop;
  }

  protected override moreControllers() {
    return [fromPure(databaseController), fromPure(passwordChangeController)];
  }

  get now(): number {
    return this.clock.now();
  }

  get password(): string | undefined {
    return unseal(key, "shop/db", sealedAt(this.world, "shop/db")!)?.toString();
  }

  nodeOf(volume: string): string {
    return this.world.get(volumes, volume)!.row.node;
  }

  /** Resolves with a time at which nothing else has happened. */
  async mark(): Promise<number> {
    await this.pass(2_000);
    const at = Math.floor(this.now / 1_000) * 1_000;
    await this.pass(2_000);
    return at;
  }

  async reportLog(spans: readonly Span[], log: object = { kind: "copying" }): Promise<void> {
    this.receipt(this.nodeOf(data), "ReportDatabase", data, { database, obstacle: null, log, needsBase: null, spans });
    await this.pass();
  }

  async backUpAll(): Promise<void> {
    await this.order("BackUpApplication", "shop");
    await this.finishBackups();
  }

  async finishBackups(): Promise<void> {
    for (;;) {
      const job = this.open("backup").find(({ row }) => row.order !== null);
      if (job === undefined) break;
      const base = job.row.volume === data &&
        this.isServerAnswering && {
          database: { ...database, logAfter: "1795161500000-0000000a", endedAt: this.now },
        };
      const id = String(++this.#backups).padStart(8, "0");
      await report(this, job.id, { outcome: { backup: { id, bytes: 1, addedBytes: 1, consistency: "none", ...base } } });
    }
    await this.finishUpkeep();
  }

  plan(at: number) {
    return planTimeOf(this.world, { application: "shop" }, at, this.now);
  }

  uploadsAt(at: number) {
    return (this.plan(at) as ReplayPlan).volumes.find(({ volume }) => volume === uploads);
  }

  /** The base backup has the first password. Resolves with the tasks, by volume. */
  async restore(source: object): Promise<Record<string, object>> {
    await this.order("RestoreApplication", "shop", source);
    await this.pass(5_000);
    const jobs = [...this.open("restore"), ...this.open("rollback")];
    await this.reportAll(jobs, { staged: true });
    await this.pass(2_000);
    for (const { id, row } of jobs) {
      const secrets = row.task.kind === "restore" && { sealedSecrets: [{ path: "shop/db", sealed: sealPassword("first") }] };
      await report(this, id, { outcome: { kept: { name: keptSnapshotName(id), volumes: [row.volume] }, ...secrets } });
    }
    await this.pass(5_000);
    return Object.fromEntries(jobs.map(({ row }) => [row.volume, row.task]));
  }

  recoveryOf(id: string) {
    const survivors = { ...showCatalog(this.world, id), answeringNodes: [], hasReadyPeers: false };
    return planRecovery(
      { id, fullName: `shop/${id}`, replication: null },
      { ...survivors, log: showLog(this.world, id, this.now) },
    );
  }
}

describe("a restore to a time", () => {
  it("replays the database, leaves a volume without a later backup alone, and can be undone twice", async () => {
    const shop = await DatabaseShop.open();
    const at = await shop.mark();
    expect(formatReplayPlan(shop.plan(at) as ReplayPlan, [])).toContain("shop/uploads keeps its present data");
    expect(await shop.restore({ at })).toEqual({ [data]: expect.objectContaining({ replay: { kind: "time", at } }) });
    for (const _round of [1, 2]) {
      await shop.finishBackups();
      const { undo } = shop.sets();
      expect(undo?.at).toBeGreaterThan(shop.now - 10_000);
      expect(Object.keys(await shop.restore({ backup: undo?.id, undo: true }))).toEqual([data]);
    }
  });

  it("after the window's end names the node that has the rest, and is possible only while the node can copy the rest", async () => {
    const shop = await DatabaseShop.open();
    const from = await shop.mark();
    const until = await shop.mark();
    await shop.reportLog([{ from, until }]);
    const at = await shop.mark();
    const node = shop.world.get(volumes, data)?.row.node;
    expect(showLog(shop.world, data, shop.now)?.window).toEqual([{ from, until }]);
    expect(formatReplayPlan(shop.plan(at) as ReplayPlan, [])).toContain(
      `the newest part of the log is copied from ${node} first`,
    );
    expect(showLog(shop.world, data, shop.now)?.restFrom).toBe(node);
    expect(formatReplayPlan(shop.plan(until) as ReplayPlan, [])).not.toContain("is copied from");
    await shop.reportLog([{ from, until }], { kind: "behind", why: "Permission denied" });
    expect(shop.plan(at)).toMatchObject({ kind: "gap", before: until });
    expect(showLog(shop.world, data, shop.now)).not.toHaveProperty("restFrom");
  });

  it("has jobs that name their backup by the id that the application's list shows", async () => {
    const shop = await DatabaseShop.open();
    await shop.order("BackUpApplication", "shop");
    const backups = shop.open("backup");
    await shop.finishBackups();
    const { id } = shop.sets().backups.at(-1)!;
    await shop.order("RestoreApplication", "shop", { backup: id });
    const jobs = [...backups, ...shop.open("restore")];
    expect(jobs.map((job) => shown(shop, job.id).backupId)).toEqual([id, id, id, id]);
  });

  it("gives another volume its first backup since that time", async () => {
    const shop = await DatabaseShop.open();
    const at = await shop.mark();
    await shop.backUpAll();
    await shop.backUpAll();
    const [, first] = showCatalog(shop.world, uploads).backups;
    expect((await shop.restore({ at }))[uploads]).toEqual({ kind: "restore", from: uploads, backup: first?.id });
  });

  it("to a later time brings back the uploads that the first restore has taken away", async () => {
    const shop = await DatabaseShop.open();
    const early = await shop.mark();
    await shop.backUpAll();
    const late = await shop.mark();
    await shop.restore({ at: early });
    await shop.finishBackups();
    expect((await shop.restore({ at: late }))[uploads]).toMatchObject({ kind: "rollback" });
  });

  it("warns once those uploads are no longer kept", async () => {
    const shop = await DatabaseShop.open();
    const early = await shop.mark();
    await shop.backUpAll();
    const late = await shop.mark();
    await shop.restore({ at: early });
    await shop.finishBackups();
    const { name } = showCatalog(shop.world, uploads).snapshots[0]!;
    await report(shop, await ask(shop, { kind: "remove-snapshot", name }, uploads), { outcome: { snapshots: [] } });
    expect(shop.uploadsAt(late)).toMatchObject({ doubt: "replaced" });
  });

  it.for(["is on a dead node", "has begun empty since"])("says so if a volume %s, and has only older backups", async (fate) => {
    const shop = await DatabaseShop.open();
    const at = await shop.mark();
    await shop.reportLog([{ from: at, until: shop.now }]);
    if (fate === "is on a dead node") await shop.contact(shop.nodeOf(uploads), "lost");
    else shop.apply([VolumeDated.of(uploads, { begunAt: shop.now })]);
    expect(shop.uploadsAt(at)).toMatchObject({ task: { kind: "restore" }, doubt: "lost" });
    expect(formatReplayPlan(shop.plan(at) as ReplayPlan, [])).toMatch(
      /warning: .* is gone, .* rows may name files that it lacks/,
    );
  });

  it("names the nearest seconds for a time in a gap, and is refused for it and for the future", async () => {
    const shop = await DatabaseShop.open();
    const first = await shop.mark();
    const last = await shop.mark();
    const inGap = await shop.mark();
    const next = await shop.mark();
    await shop.reportLog([
      { from: first, until: last + 400 },
      { from: next - 400, until: next },
    ]);
    expect(shop.plan(inGap)).toEqual({
      kind: "gap",
      at: inGap,
      volume: data,
      fullName: "shop/db.0.data",
      before: last,
      after: next,
    });
    expect(explainGap(shop.plan(first - 1) as GapPlan)).toMatch(/does not reach back to .*; the nearest second that/);
    expect(refusal(shop, "RestoreApplication", "shop", { at: inGap })).toContain("has a gap at");
    expect(refusal(shop, "RestoreApplication", "shop", { at: shop.now + 3_600_000 })).toContain("is in the future");
  });

  it("is refused if a backup since the plan would replace a volume that was to keep its data", async () => {
    const shop = await DatabaseShop.open();
    const at = await shop.mark();
    await shop.backUpAll();
    expect(refusal(shop, "RestoreApplication", "shop", { at, plannedVolumes: [{ volume: data }] })).toContain("did not name");
  });

  it("gives the password of that time, and not that of the base backup", async () => {
    const shop = await DatabaseShop.open();
    const setPassword = async (value: string) => {
      shop.must("SetSecret", "shop/db", { sealed: sealPassword(value), force: true });
      await shop.pass(30_000);
    };
    const early = await shop.mark();
    await setPassword("second");
    const late = await shop.mark();
    await setPassword("third");
    await shop.restore({ at: late });
    expect(shop.password).toBe("second");
    await shop.finishBackups();
    await shop.restore({ at: early });
    expect(shop.password).toBe("first");
  });

  it("orders the login to get the secret's value afterwards, once, and only if that has ever changed", async () => {
    const shop = await DatabaseShop.open();
    const early = await shop.mark();
    await shop.restore({ at: early });
    await shop.finishBackups();
    expect(shop.events("PasswordChangeBegun")).toEqual([]);
    shop.must("SetSecret", "shop/db", { sealed: sealPassword("second"), force: true });
    await shop.pass(30_000);
    expect(shop.events("PasswordChangeBegun")).toEqual([]);
    await shop.restore({ at: await shop.mark() });
    const { begun } = shop.world.get(passwordChanges, "db")!.row;
    shop.receipt(shop.nodeOf(data), "ReportPasswordChange", "db", { index: begun.index, fault: null });
    await shop.pass(30_000);
    expect(shop.events("PasswordChangeBegun")).toMatchObject([{ logins: [{ secret: "shop/db" }], staged: [] }]);
  });

  it("orders that also for a secret without a change if the backups were only found, as after a rebuild", async () => {
    const shop = await DatabaseShop.open();
    const { location, backups } = catalogOf(shop.world, data);
    for (const found of [[], backups.map((backup) => ({ ...backup, bytes: null }))])
      shop.apply([VolumeBackupsListed.of(data, { location: location!, backups: found })]);
    await shop.restore({ backup: shop.sets().backups[0]?.id, toEndOfLog: true });
    expect(shop.events("PasswordChangeBegun")).toMatchObject([{ logins: [{ secret: "shop/db" }], staged: [] }]);
  });

  it("tells the node of the service whose programs replay the log, and lets it read that service's secrets", async () => {
    const shop = await DatabaseShop.open();
    await shop.order("RestoreApplication", "shop", { at: await shop.mark() });
    expect(shop.open("restore")[0]?.row.order?.service).toMatchObject({ workload: "db", volumeName: "data" });
    expect(volumeJobGrant.pathsFor(shop.world, shop.nodeOf(data))).toContain("shop/locale");
  });

  it("asks the database's node for a piece that reaches the time", async () => {
    const shop = await DatabaseShop.open();
    const at = await shop.mark();
    await shop.order("RestoreApplication", "shop", { at });
    expect(databaseView.render(shop.world.get(databases, data)!.row, 9, shop.world, data)).toMatchObject({ flushUntil: at });
  });

  it("names the service also for a base backup alone, and not for the backup of other files", async () => {
    const shop = await DatabaseShop.open();
    await shop.order("RestoreApplication", "shop", { backup: catalogOf(shop.world, data).backups[0]?.set?.id });
    const services = shop.open("restore").map(({ row }) => [row.volume, "replay" in row.task, row.order?.service?.workload]);
    expect(services).toEqual([
      [data, false, "db"],
      [uploads, false, undefined],
    ]);
  });

  it("is not ordered of an agent that would restore the base backup alone", async () => {
    const shop = await DatabaseShop.open();
    const at = await shop.mark();
    shop.reportAgent(shop.nodeOf(data), { level: 8 });
    await shop.order("RestoreApplication", "shop", { at });
    expect(shop.events("VolumeJobEnded").at(-1)).toMatchObject({ outcome: { fault: expect.stringContaining("upgrade") } });
  });

  it("as a copy takes a snapshot only of the volume that has no later backup", async () => {
    const shop = await DatabaseShop.open();
    const at = await shop.mark();
    await shop.order("CopyApplication", "trial", { original: "shop", source: { kind: "time", at }, internet: true });
    expect(shop.open("snapshot").map(({ row }) => row.volume)).toEqual([uploads]);
    expect(shop.events("ApplicationCopyRequested")).toMatchObject([
      { fillings: [{ from: data, replay: { kind: "time", at } }, { from: uploads }] },
    ]);
  });
});

describe("a list that finds no repository", () => {
  const outcome = { backups: [], foreign: [], isRepositoryMissing: true };
  const list = { kind: "list", from: uploads };

  it("fails with that cause, and leaves the catalog as it is", async () => {
    const shop = await DatabaseShop.open();
    const job = await ask(shop, list, uploads);
    await report(shop, job, { outcome });
    expect(shown(shop, job).state).toBe("failed");
    expect(shown(shop, job).outcome.fault).toMatch(/^there is no repository at \/backups.* --forget-missing$/);
    expect(shop.sets().backups).toMatchObject([{ missing: [] }]);
  });

  it("forgets the backups if a person says so, and the next backup makes the repository anew", async () => {
    const shop = await DatabaseShop.open();
    for (const task of [{ ...list, forgetsMissing: true }, list]) {
      const job = await ask(shop, task, uploads);
      await report(shop, job, { outcome });
      expect(shown(shop, job).state).toBe("succeeded");
    }
    await ask(shop, { kind: "backup" }, uploads);
    expect(shop.open("backup")[0]?.row.order?.mayInit).toBe(true);
  });
});

describe("a time in a gap", () => {
  async function openGap() {
    const shop = await DatabaseShop.open();
    const from = await shop.mark();
    const until = await shop.mark();
    await shop.reportLog([{ from, until }], { kind: "stopped" });
    const offer = (at: number, backupAt = shop.sets().backups.at(-1)?.at) =>
      offerTime(shop.world, (time) => shop.plan(time), at, backupAt) as GapPlan;
    return { shop, from, until, offer };
  }

  it("gets the last second before the gap, unless a backup is later", async () => {
    const { shop, from, until, offer } = await openGap();
    expect(offer(await shop.mark()).instead).toEqual(expect.objectContaining({ kind: "replay", at: until }));
    expect(offer(from - 1_000)).not.toHaveProperty("instead");
    await shop.backUpAll();
    expect(offer(await shop.mark())).not.toHaveProperty("instead");
  });

  it("is listed as a gap as soon as the restored database has stored its first piece", async () => {
    const { shop, from, until } = await openGap();
    const next = await shop.mark();
    await shop.reportLog([
      { from, until },
      { from: next - 400, until: next - 400 },
    ]);
    expect(showLog(shop.world, data, shop.now)?.window).toEqual([
      { from, until },
      { from: next, until: next },
    ]);
    expect(shop.plan(until + 1_000)).toMatchObject({ kind: "gap", before: until, after: next });
    expect(shop.plan(next)).toMatchObject({ kind: "replay" });
  });

  it("gives the other volumes their first data since the second that the database gets", async () => {
    const { shop, until, offer } = await openGap();
    await shop.mark();
    await shop.backUpAll();
    const asked = await shop.mark();
    expect(shop.uploadsAt(until)).toMatchObject({ task: { kind: "restore" } });
    expect(offer(asked, 0).instead).toEqual(shop.plan(until));
  });

  it("does not get a base backup that ended after it, and so has later rows", async () => {
    const { shop, until, offer } = await openGap();
    await shop.mark();
    await shop.order("BackUpApplication", "shop");
    const during = await shop.mark();
    await shop.finishBackups();
    expect(offer(during).instead?.at).toBe(until);
  });
});

it("a database that serves again is not shown as stopped before its node's next report", async () => {
  const shop = await DatabaseShop.open();
  await shop.reportLog([], { kind: "stopped" });
  expect(showDatabase(shop.world, shop.world.get(databases, data)!, shop.now)).toMatchObject({
    workload: "db",
    log: { kind: "behind", why: expect.stringContaining("has just started") },
  });
});

describe("the recovery of a database", () => {
  it("replays the log to its end, keeps the present password, and tells the true loss", async () => {
    const shop = await DatabaseShop.open();
    shop.must("SetSecret", "shop/db", { sealed: sealPassword("second"), force: true });
    await shop.pass(30_000);
    const plan = [shop.recoveryOf(data), shop.recoveryOf(uploads)];
    expect(formatRecovery(plan[0]!, shop.now)).toMatch(
      /and its log; at most the last minute before its node fell silent is lost$/,
    );
    expect(warnOfOlderFiles(plan)).toEqual([expect.stringContaining(`newer than shop/${uploads}`)]);
    const tasks = await shop.restore({ backup: shop.sets().backups[0]?.id, toEndOfLog: true });
    expect(tasks[data]).toMatchObject({ replay: { kind: "end" } });
    expect(shop.password).toBe("second");
  });

  it("is rehearsed as the loss of the time since its confirmed log, beside the older uploads", async () => {
    const shop = await DatabaseShop.open();
    const from = shop.now;
    await shop.pass(90_000);
    const until = shop.now - 40_000;
    await shop.reportLog([{ from, until }]);
    const rehearseWithout = async (...nodes: string[]) => (await rehearseOn(shop, nodes)).losses[0]?.outcomes[0];
    expect(await rehearseWithout(shop.nodeOf(data))).toMatchObject({ dataSince: until });
    expect(JSON.stringify(await rehearseWithout("a1", "a2"))).toMatch(
      /its database loses only the last \w+, so its last rows may refer/,
    );
  });

  it("is rehearsed with the log's minute at worst, also just after a backup", async () => {
    const shop = await DatabaseShop.open();
    await shop.pass(40_000);
    const rehearsed = JSON.stringify(await rehearseOn(shop, [shop.nodeOf(data)]));
    expect(rehearsed).toContain("loses the rows of up to the last 1m: its log in the repository has the others");
  });

  it("is not rehearsed with a log that has not been copied yet", async () => {
    const shop = await DatabaseShop.open();
    await shop.reportLog([]);
    const rehearsed = JSON.stringify(await rehearseOn(shop, [shop.nodeOf(data)]));
    expect(rehearsed).toContain("comes back from its last backup, until its log is copied");
  });

  it("claims only the copied part of a log that is behind", async () => {
    const shop = await DatabaseShop.open();
    const until = await shop.mark();
    await shop.reportLog([{ from: until - 1_000, until }], { kind: "behind", why: "the store does not answer" });
    expect(shop.recoveryOf(data).source).toEqual(expect.objectContaining({ replay: { kind: "end" }, at: until }));
    expect(shop.recoveryOf(data).source).not.toHaveProperty("isCurrent");
    expect(recoveryRemedy(shop.world, shop.nodeOf(data))?.cost?.text).toContain("the writes since");
  });

  it("replays the log past a backup that came while the server did not answer, unless the log has ended before that", async () => {
    const shop = await DatabaseShop.open();
    const { source } = shop.recoveryOf(data);
    const base = "backup" in source ? source.backup : undefined;
    const before = await shop.mark();
    shop.isServerAnswering = false;
    await shop.backUpAll();
    expect(shop.recoveryOf(data).source).toMatchObject({ backup: base, replay: { kind: "end" }, isCurrent: true });

    await shop.reportLog([{ from: before - 1_000, until: await shop.mark() }], { kind: "stopped" });
    expect(shop.recoveryOf(data).source).toMatchObject({ backup: base, replay: { kind: "end" } });
    await shop.reportLog([{ from: before - 1_000, until: before }], { kind: "stopped" });
    expect(shop.recoveryOf(data).source).not.toHaveProperty("replay");
  });

  it("does not undo a restore whose backup is still to come", async () => {
    const shop = await DatabaseShop.open();
    const at = await shop.mark();
    await shop.restore({ at });
    expect(shop.open("backup").map(({ row }) => row.task)).toEqual([{ kind: "backup", afterRestore: true }]);
    expect(shop.recoveryOf(data).source).toMatchObject({ replay: { kind: "time", at } });
    await shop.finishBackups();
    expect(shop.recoveryOf(data).source).toMatchObject({ replay: { kind: "end" } });
  });

  it("does not replay the log that the restore of the last backup has left behind", async () => {
    const shop = await DatabaseShop.open();
    await shop.restore({ backup: shop.sets().backups[0]?.id });
    expect(shop.recoveryOf(data).source).not.toHaveProperty("replay");
    expect(shop.open("backup").map(({ row }) => row.volume)).toContain(data);
  });
});

it("the window of two databases has the seconds that both have", () => {
  const one = [
    { from: 1, until: 4 },
    { from: 6, until: 9 },
  ];
  expect(intersectWindows([one, [{ from: 3, until: 5 }]])).toEqual([{ from: 3, until: 4 }]);
});
