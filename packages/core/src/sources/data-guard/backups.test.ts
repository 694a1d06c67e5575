import { describe, expect, it } from "vitest";
import { ApplyRestore, BeginRestore, StageRestorePart } from "../../cluster/restoration/commands.ts";
import { DeployApplication, RemoveService, RevertService, StartWorkloadInstance } from "../../delivery/application/commands.ts";
import type { DeclaredApplication } from "../../delivery/blueprint/write.ts";
import { RollBackDeployment } from "../../delivery/deployment/commands.ts";
import { deploymentsOf } from "../../delivery/deployment/state.ts";
import { AddOperator } from "../../identity/operator/commands.ts";
import type { Command } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { registry } from "../../registry.ts";
import { VolumeBackedUp } from "../../storage/backup/events.ts";
import { catalogOf } from "../../storage/backup/state.ts";
import type { Backup } from "../../storage/job/shapes.ts";
import { DeleteVolume } from "../../storage/volume/commands.ts";
import { VolumeAttachOrdered, VolumeCreated, VolumeDeleted } from "../../storage/volume/events.ts";
import { operator } from "../../testing/rules-bench.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { DeclareWorkload, RecoverWorkload, RemoveWorkload } from "../../workloads/workload/commands.ts";
import { WorkloadDeclared } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { SetGitSource } from "../git-source/commands.ts";
import { commitCommand, plainSpec, sourceIn } from "../git-source/testing/source-bench.ts";
import { ci, imageLine } from "../scope/testing/scope-bench.ts";
import { BackupBench, databaseWith, ownRepository } from "../testing/backup-bench.ts";
import { objectsIn, type Texts } from "../testing/files.ts";
import { findStakesOfEvents } from "./find.ts";

const confirmed = { confirmVolumes: ["db.0.data"] };
const losesBackups = { reason: "conflict", message: expect.stringContaining("volume shop/db.0.data loses backups sooner") };
const isAccepted = { events: expect.any(Array) };

const shopWith = (keys: string, more = ""): Texts => ({
  "shop.toml": `name = "shop"\n[[services]]\nname = "db"\n${imageLine("db")}\n${more}
volumes = [{ name = "data", path = "/data", size = "1GiB" }]\n[backup]\n${keys}`,
});

class Bench extends BackupBench {
  /** Runs the files, and gives the volume a backup. */
  constructor(texts: Texts, cluster: object = {}, volume = "db.0.data") {
    super(cluster);
    this.run(texts);
    this.backUp(volume);
  }

  backUp(volume: string, more: Partial<Backup> = {}): void {
    const backup = { id: "b359aec7", at: this.now, bytes: 1, consistency: "frozen", ...more } as const;
    this.apply([VolumeBackedUp.of(volume, { location: this.policy(volume).repository?.location ?? "", backup })]);
  }

  specOf = (texts: Texts): unknown => objectsIn(texts, this.world, operator)[0]?.spec;
  declaration = (keys: string): Command => DeclareWorkload.of("db", { spec: this.specOf(databaseWith(keys)) as WorkloadSpec });
  deployment = (texts: Texts): Command => DeployApplication.unparsed("shop", this.specOf(texts) as DeclaredApplication);

  expectConsent(command: Command, consent = confirmed): void {
    expect(this.try(command)).toMatchObject({ reason: "conflict", message: expect.stringContaining("loses backups sooner") });
    expect(this.try({ ...command, ...consent })).toMatchObject(isAccepted);
  }
}

describe("a changed policy", () => {
  it.each([
    ["keep_daily = 30", "", "keep_daily goes from 30 to 7"],
    ["", "keep_monthly = 0", "keep_monthly goes from 6 to 0"],
    ["", "keep_last = 1", "keep_last goes from 10 of the last day to 1"],
    ["keep_last = 5", "", "keep_last goes from 5 to 10 of the last day"],
    ["keep_all = true", "keep_daily = 1000", "all were kept so far"],
    ["keep_last = 30", 'keep_last = 30\nschedule = "0 */12 * * *"', "more frequent backups push them out"],
    ["", 'schedule = "* * * * *"', "more frequent backups push them out"],
    ["", 'schedule = "* 2 1 1 *"', "more frequent backups push them out"],
    ['schedule = "@weekly"', "", "more frequent backups push them out"],
    ['keep_last = 99\nschedule = "0 9-17 * * *"', 'keep_last = 99\nschedule = "@hourly"', "more frequent backups push them out"],
    ['schedule = "none"', "", "more frequent backups push them out"],
    ["volumes = []", "", "more frequent backups push them out"],
    [ownRepository, `${ownRepository.replace("/own", "/own/")}keep_monthly = 0`, "keep_monthly goes from 6 to 0"],
  ])("from %j to %j puts the backups at stake: %s", (before, after, reason) => {
    const { lines, asks } = new Bench(databaseWith(before)).stakes(databaseWith(after));
    expect(lines).toEqual([expect.stringContaining(`volume db.0.data loses backups sooner: ${reason} (it has 1, the oldest of`)]);
    expect(asks).toEqual(["db.0.data"]);
  });

  it.each([
    ["", "keep_hourly = 2"],
    ["", "keep_daily = 30"],
    ["", "keep_all = true"],
    ["", 'schedule = "0 1 * * *"\ntime_zone = "Europe/Berlin"'],
    ["", 'schedule = "0 */6 * * *"'],
    ["", 'schedule = "none"'],
    ["", 'schedule = "@hourly"\nkeep_last = 24'],
    ['schedule = "0 2 * * 1"', 'schedule = "0 4 * * 6"'],
    ["keep_last = 10", 'keep_last = 20\nschedule = "0 */12 * * *"'],
    ["keep_all = true", 'keep_all = true\nschedule = "* * * * *"'],
    // The old backups stay in the old repository, where no rule touches them.
    ["", `${ownRepository}keep_last = 1`],
  ])("from %j to %j puts nothing at stake", (before, after) => {
    expect(new Bench(databaseWith(before)).stakes(databaseWith(after)).lines).toEqual([]);
  });

  it.each([
    ['restore_window = "3d"', "restore_window goes from 7d to 3d"],
    ["restore_window = false", "restore_window goes from 7d to false"],
  ])("with %j puts the log of a database at stake, and nothing of another volume", (keys, reason) => {
    const bench = new Bench(databaseWith(""));
    expect(bench.stakes(databaseWith(keys)).lines).toEqual([]);
    const database = { engine: "postgresql", version: "15", path: "", logAfter: "0000000000001-0123abcd", endedAt: 2 } as const;
    bench.backUp("db.0.data", { id: "0badc0de", database });
    expect(bench.stakes(databaseWith(keys))).toEqual({ lines: [expect.stringContaining(reason)], asks: ["db.0.data"] });
    expect(bench.stakes(databaseWith('restore_window = "30d"')).lines).toEqual([]);
  });

  it("puts nothing at stake before the first backup", () => {
    const bench = new BackupBench({});
    bench.run(databaseWith(""));
    expect(bench.stakes(databaseWith("keep_last = 1")).lines).toEqual([]);
  });

  it("asks at the first deployment after 0.8.0, unless the file says to keep all as that did", () => {
    const bench = new Bench(databaseWith(ownRepository));
    const { spec } = bench.world.get(workloads, "db")!.row;
    const { inheritsRetention: _inheritsRetention, ...backup } = spec.backup!;
    bench.apply([WorkloadDeclared.of("db", { spec: { ...spec, backup } })]);
    expect(bench.plan(databaseWith(`${ownRepository}keep_all = true`))).toEqual([]);
    bench.expectConsent(bench.declaration(ownRepository));
  });
});

describe("shorter retention needs consent", () => {
  it("in a workload's file", () => {
    const bench = new Bench(databaseWith("keep_daily = 30"));
    bench.expectConsent(bench.declaration(""));
  });

  it("in a deployment, also of a service that was removed", () => {
    const bench = new Bench(shopWith("keep_daily = 30"));
    expect(bench.try(bench.deployment(shopWith("")))).toMatchObject(losesBackups);
    bench.must(RemoveService.of("db", {}));
    bench.settle();
    bench.expectConsent(bench.deployment(shopWith("")));
  });

  it("in an apply", () => {
    const bench = new Bench(shopWith("keep_daily = 30"));
    expect(bench.tryFiles(shopWith(""))).toMatchObject(losesBackups);
    expect(bench.tryFiles(shopWith(""), confirmed)).toMatchObject(isAccepted);
  });

  it("in a commit", () => {
    const bench = new Bench(databaseWith("keep_daily = 30"));
    bench.must(SetGitSource.of("fleet", { spec: plainSpec }));
    bench.must(...commitCommand(bench.world, "Keep less", databaseWith("")));
    expect(bench.policy().keep.daily).toBe(30);
    expect(sourceIn(bench.world).row.blocked?.gate).toMatchObject({
      reasons: [expect.stringContaining("volume db.0.data loses backups sooner")],
      volumes: ["db.0.data"],
    });
  });

  it("in the cluster file, for each volume that inherits the rule", () => {
    const bench = new Bench(databaseWith(""), { keep_daily: 30 });
    bench.expectConsent(bench.configuration({}));
    const overriding = new Bench(databaseWith("keep_daily = 30"), { keep_daily: 30 });
    expect(overriding.try(overriding.configuration({}))).toMatchObject(isAccepted);
  });

  it("in the cluster file, for a volume that opts out of the cluster's keep_all", () => {
    const bench = new Bench(databaseWith("keep_all = false"), { keep_all: true, keep_daily: 30 });
    bench.expectConsent(bench.configuration({ keep_all: true, keep_daily: 1 }));
  });

  it("for a volume that is attached, and so in no file", () => {
    const machineWith = (keys: string): Texts => ({
      "db.toml": `kind = "vm"\nimage = "sha256:${"a".repeat(64)}"\n[[volumes]]\nname = "root"\npath = "/"\nsize = "1GiB"\n[backup]\n${keys}`,
    });
    const bench = new BackupBench({});
    const declare = (keys: string) =>
      WorkloadDeclared.of("db", { spec: objectsIn(machineWith(keys), bench.world, operator)[0]?.spec as WorkloadSpec });
    bench.apply([declare("keep_daily = 30")]);
    const created = { driver: "folder", sizeBytes: 2 ** 30, tenant: null, requestedNode: "a1" } as const;
    bench.apply([VolumeCreated.of("archive", created), VolumeAttachOrdered.of("archive", { instance: "db.0" })]);
    const backup = { id: "b359aec7", at: bench.now, bytes: 1, consistency: "frozen" } as const;
    bench.apply([VolumeBackedUp.of("archive", { location: "/default", backup })]);
    const stakes = findStakesOfEvents(registry, bench.world, [declare("")], { at: bench.now, actor: operator });
    expect(stakes.volumes).toMatchObject([{ volume: "archive", effect: "loses-backups", needsConsent: true }]);
  });

  it("for the backups that a deleted volume has left", () => {
    const bench = new Bench(shopWith("keep_daily = 30"));
    bench.must(RemoveService.of("db", {}));
    bench.settle();
    bench.must(DeleteVolume.of("db.0.data", {}));
    bench.apply([VolumeDeleted.of("db.0.data", {})]);
    expect(catalogOf(bench.world, "db.0.data").backups).toHaveLength(1);
    expect(bench.stakes(shopWith("keep_daily = 30")).asks).toEqual([]);
    bench.expectConsent(bench.deployment(shopWith("keep_last = 1")));
  });

  it("in the cluster file while the workload is removed, and not again when that is recovered", () => {
    const bench = new Bench(databaseWith(""), { keep_daily: 30 });
    bench.must(RemoveWorkload.of("db", {}));
    bench.expectConsent(bench.configuration({}));
    expect(bench.try(RecoverWorkload.of("db", {}))).toMatchObject(isAccepted);
  });

  it("in a rollback, of a deployment under way and of one that has completed", () => {
    const longer = shopWith("keep_daily = 30", 'environment = { RELEASE = "2" }');
    const underWay = new Bench(shopWith(""));
    underWay.applyFiles(longer);
    underWay.expectConsent(RollBackDeployment.of(deploymentsOf(underWay.world, "db", "open")[0]!.id, {}));
    const completed = new Bench(shopWith(""));
    completed.run(longer);
    completed.expectConsent(RevertService.of("db", {}));
  });

  it("in a restore of the cluster", () => {
    const bench = new Bench(databaseWith("keep_daily = 30"));
    const wanted = { spec: bench.specOf(databaseWith("")), state: "running" };
    const { version = 0 } = bench.world.get(workloads, "db") ?? {};
    bench.must(BeginRestore.of("r", { source: { commit: null, index: 1, at: 1 }, things: 1, parts: 1 }));
    bench.must(StageRestorePart.of("r/1", { things: [{ noun: workloads.name, id: "db", version, wanted }] }));
    bench.expectConsent(ApplyRestore.of("r", {}));
  });

  it("but not where that restore brings back a policy of 0.8.0, which keeps all", () => {
    const bench = new Bench(databaseWith(ownRepository));
    const { version, row } = bench.world.get(workloads, "db")!;
    const { inheritsRetention: _inheritsRetention, ...backup } = row.spec.backup!;
    const wanted = { spec: { ...row.spec, backup }, state: "running" };
    bench.must(BeginRestore.of("r", { source: { commit: null, index: 1, at: 1 }, things: 1, parts: 1 }));
    bench.must(StageRestorePart.of("r/1", { things: [{ noun: workloads.name, id: "db", version, wanted }] }));
    bench.must(ApplyRestore.of("r", {}));
    expect(bench.policy().keep).toEqual({});
  });

  it("when a shared volume comes under another service's policy", () => {
    const user = (name: string, keys: string) =>
      `[[services]]\nname = "${name}"\n${imageLine("shop")}\nvolumes = [{ name = "files", path = "/files" }]\nbackup = { ${keys} }\n`;
    const sharing = (...users: string[]) => ({
      "shop.toml": `name = "shop"\n[[volumes]]\nname = "files"\nsize = "1GiB"\n${users.join("")}`,
    });
    const bench = new Bench(sharing(user("web", "keep_daily = 30"), user("worker", "")), {}, "shop._app.files");
    const withNewLead = sharing(user("api", ""), user("web", "keep_daily = 30"), user("worker", ""));
    expect(bench.stakes(withNewLead).asks).toEqual(["shop._app.files"]);
    bench.expectConsent(RemoveService.of("web", {}), { confirmVolumes: ["shop._app.files"] });
  });
});

describe("access to one application", () => {
  const forbidden = (text: string) => ({ reason: "forbidden", message: expect.stringContaining(text) });

  function withHolder(): Bench {
    const bench = new Bench(shopWith("keep_daily = 30"));
    bench.must(AddOperator.of(ci.name, { role: "operator", scope: { applications: ["shop"] } }));
    return bench;
  }

  it.each(["keep_daily = 1", 'keep_daily = 30\nschedule = "* * * * *"'])("cannot consent to %j", (keys) => {
    const bench = withHolder();
    expect(bench.try({ ...bench.deployment(shopWith(keys)), ...confirmed }, ci)).toMatchObject(forbidden("delete backups"));
    expect(bench.plan(shopWith(keys), { as: ci })).toEqual([expect.stringContaining("forbidden: your access does not let you")]);
    expect(bench.tryFiles(shopWith(keys), { as: ci, ...confirmed })).toHaveProperty("rejected");
    expect(bench.policy().keep.daily).toBe(30);
  });

  it("may keep more", () => {
    const bench = withHolder();
    expect(bench.try(bench.deployment(shopWith("keep_daily = 60")), ci)).toMatchObject(isAccepted);
  });

  it("cannot empty a volume", () => {
    const emptyStart = StartWorkloadInstance.unparsed("db.0", { empty: true, ...confirmed });
    expect(withHolder().try(emptyStart, ci)).toMatchObject(forbidden("emptying the volumes of db.0"));
  });
});

it("a tenant's person cannot consent to shorter retention", () => {
  const ann: Identity = { name: "ann@acme", role: "operator" };
  const bench = new BackupBench({});
  bench.must({ type: "SetTenant", id: "acme", tenant: { quota: {}, vlan: null } });
  bench.run(shopWith(""), { as: ann });
  const backup = { id: "b359aec7", at: bench.now, bytes: 1, consistency: "frozen" } as const;
  bench.apply([VolumeBackedUp.of("db.0.data", { location: "/default", backup })]);
  expect(bench.plan(shopWith("keep_last = 1"), { as: ann })).toEqual([
    expect.stringContaining("does not let you delete backups"),
  ]);
});
