import { describe, expect, it } from "vitest";
import { UpgradeStarted } from "../../cluster/upgrade/events.ts";
import type { Command, CommandType } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { MigrationBench } from "../../migration/vm/testing/migration-bench.ts";
import { OperationRequested } from "../../maintenance/operation/events.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { image, RolloutBench } from "../../maintenance/rollout/testing/rollout-bench.ts";
import { operationCatalog, registry } from "../../registry.ts";
import { VolumeSnapshotsListed } from "../../storage/backup/events.ts";
import { VolumeJobRequested } from "../../storage/job/events.ts";
import { VolumeBound, VolumeOriginSet } from "../../storage/volume/events.ts";
import { operator } from "../../testing/rules-bench.ts";
import { localVolume, disklessTemplate } from "../../migration/vm/testing/machine.ts";
import { placements } from "../../workloads/placement/state.ts";
import { defaultBackupPolicy } from "../../workloads/spec/backup.ts";
import { specOf } from "../../workloads/spec/testing/specs.ts";
import { WorkloadDeclared } from "../../workloads/workload/events.ts";
import { guardSiteProfile } from "./gates.ts";
import { gatedEntries } from "./risk-classes.ts";
import { siteProfileRoutes } from "./routes.ts";
import { adopted } from "./testing/profiles.ts";
import { guards } from "../../guards.ts";
import { guardRule } from "../../kernel/guard.ts";

const deploy: Identity = { name: "deploy@shop", role: "operator" };
const stranger: Identity = { name: "deploy@bank", role: "operator" };
const id = "0000000a";
const hourMs = 3_600_000;
const night = 'windows = ["02:00-04:00"]';

/** The machine `db` of the tenant `shop` runs on a1. It is one second past midnight. */
class Shop extends MigrationBench {
  constructor(classes?: string) {
    super({ volumes: [localVolume] });
    for (const name of ["shop", "bank"]) this.try({ type: "SetTenant", id: name, tenant: { quota: {}, vlan: null } });
    const backup = { ...defaultBackupPolicy, repository: { location: "/backups", password: "${secrets:restic}" } };
    const spec = specOf({ tenant: "shop", backup }, { ...disklessTemplate, volumes: [localVolume] });
    this.apply([WorkloadDeclared.of("db", { spec })]);
    if (classes !== undefined) this.apply([adopted(`[operations]\n${classes}`)]);
  }

  /** Changes nothing. */
  outcome(command: Command, actor = deploy): string {
    const decision = registry.command(command.type)!.decide(this.world, command, { actor, at: this.now, bits: "1".repeat(32) });
    return "rejected" in decision ? decision.message : "ok";
  }

  get migration(): Command {
    return { type: "MigrateInstance", id, placement: this.world.by(placements, "workload", "db")[0]!.id };
  }

  /** As the store applies it, with its actor. */
  start(command: Command, actor: Identity): void {
    const decision = registry.command(command.type)!.decide(this.world, command, { actor, at: this.now, bits: "1".repeat(32) });
    if ("rejected" in decision) throw new Error(decision.message);
    this.world.apply(decision.events, { actor, at: this.now });
  }
}

const job = (task: object): Command => ({ type: "RequestVolumeJob", id: "db.0.data", task });
const safe = {
  snapshot: job({ kind: "snapshot" }),
  restart: { type: "RestartWorkload", id: "db" },
  restore: job({ kind: "restore", from: "db.0.data", backup: "b359aec7" }),
};

describe("what tenants could do before there were profiles", () => {
  it.each(Object.entries(safe))("%s stays open, until a profile tightens it", (key, command) => {
    const outcomes = (shop: Shop) => [shop.outcome(command), shop.outcome(command, operator)];
    expect(outcomes(new Shop())).toEqual(["ok", "ok"]);
    expect(outcomes(new Shop(`${key} = "operator"`))).toEqual([expect.stringMatching(/^gate operator: /), "ok"]);
    expect(outcomes(new Shop(`${key} = "disabled"`))).toEqual(Array(2).fill(expect.stringMatching(/^gate disabled: /)));
    const shop = new Shop(`${key} = "window"\n${night}`);
    expect(outcomes(shop)).toEqual([expect.stringMatching(/^gate window: .* opens in 2h$/), "ok"]);
    shop.now = 3 * hourMs;
    expect(outcomes(shop)).toEqual(["ok", "ok"]);
  });

  it("a restore into a volume without data has a class of its own", () => {
    const shop = new Shop('restore = "operator"');
    const snapshots = [{ name: "old", at: 0, consistency: "stopped", scheduled: false }] as const;
    shop.apply([VolumeSnapshotsListed.of("db.0.data", { node: "a1", snapshots })]);
    expect(shop.outcome(job({ kind: "rollback", name: "old" }))).toMatch(/^gate operator/);
    shop.apply([VolumeBound.of("db.0.data", { node: "a1", driver: "folder", sizeBytes: 1, tenant: "shop" })]);
    expect(shop.outcome(safe.restore)).toBe("ok");
    shop.apply([adopted('operations.restore_new = "operator"')]);
    expect(shop.outcome(safe.restore)).toMatch(/^gate operator: .* to a new volume/);
  });
});

describe("a tenant's migration", () => {
  it("needs an open window, its own machine, and leaves the choices to the cluster", () => {
    expect(new Shop().outcome(new Shop().migration)).toMatch(/^gate window: .* the site has none/);
    const shop = new Shop(night);
    expect(shop.outcome(shop.migration)).toMatch(/^gate window: .* opens in/);
    shop.now = 3 * hourMs;
    expect(shop.outcome(shop.migration, stranger)).toMatch(/^no placement/);
    for (const choice of [{ to: "a2" }, { bytesPerSecond: 65_536 }, { cause: "drain" }, { keepMs: 1 }])
      expect(shop.outcome({ ...shop.migration, ...choice })).toMatch(/^gate operator: /);
    shop.start(shop.migration, deploy);
    expect([stranger, deploy].map((actor) => shop.outcome({ type: "CancelOperation", id }, actor))).toEqual([
      `there is no operation ${id}`,
      "ok",
    ]);
    shop.settle();
    expect(shop.world.get(operations, id)?.row.ended?.as).toBe("completed");
  });

  it("does not begin after its window", () => {
    const shop = new Shop(night);
    shop.now = 3 * hourMs;
    shop.start(shop.migration, deploy);
    shop.now = 5 * hourMs;
    shop.settle();
    expect([shop.world.get(operations, id)?.row.stopped?.why, shop.guests]).toEqual([
      "a1: its window has closed",
      ["a1 running"],
    ]);
  });

  it("is not what a drain needs, which no class stops", () => {
    const shop = new Shop('migration = "disabled"');
    expect(shop.outcome(shop.migration, operator)).toMatch(/^gate disabled/);
    expect(shop.outcome({ ...shop.migration, cause: "drain" }, { name: "n1", role: "member" })).toBe("ok");
  });
});

describe("operators", () => {
  it("need two people for a rollout of that class, though the leader starts it", () => {
    const bench = new RolloutBench("w1");
    bench.apply([adopted('operations.rollout = "two-people"')]);
    expect(() => bench.deploy(image(2))).toThrow(/gate two-people: .* has one operator/);
    bench.must({ type: "AddOperator", id: "ann", role: "operator" });
    bench.deploy(image(2));
    bench.until(() => bench.operation !== "");
    const approval = { type: "ApproveOperation", id: bench.operation, digest: bench.show(bench.operation).digest };
    bench.must(approval);
    bench.rounds(20);
    expect(bench.show(bench.operation).state).toBe("unapproved");
    bench.must(approval, { name: "ann", role: "operator" });
    bench.settle();
    expect(bench.versions).toEqual(["2"]);
    bench.apply([adopted('operations.rollout = "disabled"')]);
    expect(() => bench.deploy(image(3))).toThrow(/gate disabled/);
  });

  it("upgrade only within the profile's versions, and reboot unless that is disabled", () => {
    const shop = new Shop('reboot = "disabled"\n[versions]\nmin = "0.9.0"\nmax = "0.9.9"');
    const upgrade = (to: string, back = false) => shop.outcome({ type: "StartUpgrade", id: "home", to, back }, operator);
    expect([upgrade("0.9.9"), upgrade("0.9.0", true)]).toEqual(["ok", "ok"]);
    for (const refused of [upgrade("0.10.0"), upgrade("0.10.0", true), upgrade("0.8.0", true)])
      expect(refused).toMatch(/^gate versions: /);
    const reboot = { type: "RequestReboot", id, nodes: ["a3"] };
    expect(shop.outcome(registry.command(reboot.type)!.parse(reboot) as Command, operator)).toMatch(/^gate disabled/);
  });
});

describe("whichever command leads to it", () => {
  /** Of a command that decides this event. */
  function outcomeOf(classes: string, event: object, actor = operator, type = "RestartWorkload"): string {
    const rule = { type, roles: [actor.role], decide: () => ({ events: [event] }) } as unknown as CommandType;
    const gates = guards.filter(({ check }) => check === guardSiteProfile);
    const shop = new Shop(classes);
    shop.try({ type: "AddOperator", id: "ann", role: "operator" });
    const decision = guardRule(gates, () => registry, rule)(shop.world, { type, id }, { actor, at: shop.now, bits: "" });
    if ("rejected" in decision) return `gate ${decision.gate}`;
    return decision.events.length === 0 ? "nothing" : "ok";
  }
  const requested = (kind: string, spec: object = {}) => ({ type: OperationRequested.type, id, kind, spec, policy: {} });

  it.each([
    ["restore_new", { type: VolumeOriginSet.type }],
    ["restore_new", { type: VolumeJobRequested.type, task: { kind: "clone" } }],
    ["volume_migration", requested("volume-migration")],
    ["upgrade", { type: UpgradeStarted.type }],
    ["upgrade", requested("agent-upgrade")],
    ["replication_upgrade", requested("replication-upgrade")],
  ])("%s can be disabled: %j", (key, event) => {
    expect([outcomeOf("", event), outcomeOf(`${key} = "disabled"`, event)]).toEqual(["ok", "gate disabled"]);
  });

  it("a tenant's people do not start what needs two people", () => {
    expect(outcomeOf('migration = "two-people"', requested("vm-migration"), deploy)).toBe("gate two-people");
  });

  it("the leader starts no rollout that was disabled since its request, and a rollback is never held", () => {
    const classes = 'rollout = "disabled"';
    const leader = { name: "n1", role: "member" } as const;
    expect(outcomeOf(classes, requested("rollout"), leader, "AdvanceRollout")).toBe("nothing");
    expect(outcomeOf(classes, requested("rollout", { direction: "back" }))).toBe("ok");
  });

  it("an upgrade of agents alone is held to the versions too", () => {
    const to = (release: string) => outcomeOf('[versions]\nmax = "0.6.9"', requested("agent-upgrade", { release }));
    expect([to("0.6.9"), to("0.7.0")]).toEqual(["ok", "gate versions"]);
  });
});

it("the table names only kinds of operation that exist", () => {
  const known = operationCatalog.kinds.map(({ name }) => name);
  expect(gatedEntries.flatMap(([, { kinds = [] }]) => kinds).filter((kind) => !known.includes(kind))).toEqual([]);
});

it("a tenant's choice of a node names its gate, so that the leader records the refusal", () => {
  const shop = new Shop('migration = "operator"');
  const command = { ...shop.migration, to: "a2" };
  const decision = registry.command(command.type)!.decide(shop.world, command, { actor: deploy, at: shop.now, bits: "" });
  expect(decision).toMatchObject({ message: expect.stringContaining("choose a migration's node"), gate: "operator" });
});

it("the list of gates shows two people for the operations that always need them", () => {
  const shown = (shop: Shop) => siteProfileRoutes.routes.gates.read?.(shop.world, { now: shop.now } as never);
  const containing = (...classes: readonly (readonly [string, string])[]) => ({
    operations: expect.arrayContaining(classes.map(([name, given]) => expect.objectContaining({ name, class: given }))),
  });
  expect(shown(new Shop())).toMatchObject(containing(["bond_flip", "two-people"], ["replication_upgrade", "two-people"]));
  expect(shown(new Shop('bond_flip = "disabled"'))).toMatchObject(containing(["bond_flip", "disabled"], ["rollout", "operator"]));
});
