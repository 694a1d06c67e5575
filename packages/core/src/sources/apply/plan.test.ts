import { beforeEach, describe, expect, it } from "vitest";
import { services } from "../../delivery/application/state.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { Identity } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import { finish } from "../../kernel/steps.ts";
import { forwardingWorld } from "../../kernel/world.ts";
import { planFleet } from "../../metal/fleet-file/plan.ts";
import { fleetIn } from "../../metal/fleet-file/testing/files.ts";
import { registry } from "../../registry.ts";
import { operator } from "../../testing/rules-bench.ts";
import { SetPool } from "../../workloads/pool/commands.ts";
import { defaultPool } from "../../workloads/pool/state.ts";
import { tenants } from "../../workloads/tenant/state.ts";
import { RemoveWorkload, StopWorkload } from "../../workloads/workload/commands.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { ApplyBench, blueprintText, workloadText } from "../testing/apply-bench.ts";
import { objectsIn } from "../testing/files.ts";
import { ApplyObjects } from "./commands.ts";
import { planObjects } from "./plan.ts";

const ann: Identity = { name: "ann@shop", role: "operator" };
const shop = { "tenants.toml": '[tenants.shop]\nkinds = ["process"]\n[tenants.bank]\nkinds = ["process"]' };
const everyKind = {
  "web.toml": workloadText('tenant = "shop"\npool = "batch"'),
  "blog.toml": blueprintText("blog", 'routes = [{ host = "blog.example.com" }]'),
  "fleet.toml": `
    [pools.batch]
    [tenants.shop]
    [entrances.a1]
    [[fencing.a2.levels]]
    type = "lease"
    by = "watchdog"
    [alert_rules.cpu]
    enabled = false
    [receivers.ops]
    type = "webhook"
    url = "https://hooks.example.org/a"`,
};

let bench: ApplyBench;
beforeEach(() => void (bench = new ApplyBench()));

describe("an apply", () => {
  it("writes every kind in one entry, each after what it refers to, and nothing the second time", () => {
    expect(bench.plan(everyKind)).toEqual([
      "add pool batch",
      "add tenant shop",
      "add entrance a1",
      "add fencing a2",
      "add workload web",
      "add application blog",
      "add alert-rule cpu",
      "add receiver ops",
    ]);
    bench.applyFiles(everyKind);
    expect(bench.world.get(workloads, "web")?.row.spec.tenant).toBe("shop");
    expect(bench.world.count(routings), "routes are only reserved within the plan").toBe(0);
    expect([bench.plan(everyKind), bench.applyFiles(everyKind).events, bench.entries]).toEqual([[], [], 1]);
  });

  it("is decided with a step for each object, behind the guards too, so that the leader can serve Raft between them", () => {
    const names = Array.from({ length: 40 }, (_, n) => `app-${n}`);
    const objects = objectsIn(
      Object.fromEntries(names.map((name) => [`${name}.toml`, blueprintText(name)])),
      bench.world,
      operator,
    );
    const command = ApplyObjects.of("objects", { objects, revision: "new" });
    const context = { actor: operator, at: 1, bits: "0".repeat(32) };
    let reads = 0;
    const counting = forwardingWorld(() => {
      reads++;
      return bench.world;
    });
    const rule = registry.command(command.type)!;
    const steps = rule.decideInSteps!(counting, command, context);
    let mostReads = 0;
    let step;
    do {
      const before = reads;
      step = steps.next();
      mostReads = Math.max(mostReads, reads - before);
    } while (step.done !== true);
    expect(mostReads).toBeLessThan(reads / 8);
    expect(step.value).toEqual(rule.decide(bench.world, command, context));
    expect(step.value).toHaveProperty("events");
  });

  it("writes nothing if one object is refused, and names all that are", () => {
    const files = { ...everyKind, "db.toml": workloadText('tenant = "nobody"'), "more.toml": "[entrances.a9]" };
    expect(bench.plan(files)).toEqual([
      "not_found: entrance a9: there is no node a9 with an agent",
      "not_found: workload db: there is no tenant nobody",
    ]);
    expect([bench.tryFiles(files), bench.entries]).toMatchObject([{ reason: "not_found" }, 0]);
  });

  it("is refused if another has changed one of its objects since the plan, but not for other changes", () => {
    bench.applyFiles({ "web.toml": workloadText() });
    const meanwhile = (name: string) => () => bench.applyFiles({ [`${name}.toml`]: workloadText("replicas = 5") });
    const files = { "web.toml": workloadText("replicas = 2") };
    expect(bench.tryFiles(files, {}, meanwhile("web"))).toMatchObject({ reason: "stale" });
    expect(bench.tryFiles(files, {}, meanwhile("db"))).toMatchObject({ events: [{ type: "WorkloadDeclared" }] });
  });

  it("needs no plan for new objects, and then touches none that is there, or was removed", () => {
    const create = (more = "") => {
      const { request } = bench.planned({ "web.toml": workloadText(more) });
      return bench.try(ApplyObjects.unparsed("objects", { ...request, revision: "new" }));
    };
    expect(create()).toMatchObject({ events: [{ type: "WorkloadDeclared" }] });
    expect(create("replicas = 2")).toMatchObject({ reason: "stale" });
    bench.must(RemoveWorkload.of("web", {}));
    expect(create()).toMatchObject({ reason: "stale" });
  });

  it("leaves a stopped workload alone until its file changes", () => {
    bench.applyFiles({ "web.toml": workloadText() });
    bench.must(StopWorkload.of("web", {}));
    expect(bench.planned({ "web.toml": workloadText() })).toMatchObject({
      events: [],
      plan: { notes: [expect.stringContaining("stays stopped")] },
    });
    bench.applyFiles({ "web.toml": workloadText("replicas = 2") });
    expect(bench.world.get(workloads, "web")?.row.wanted).toBe("running");
  });

  it("gives one route to one application", () => {
    const route = 'routes = [{ host = "www.example.com" }]';
    expect(bench.plan({ "a.toml": blueprintText("a", route), "b.toml": blueprintText("b", route) })).toEqual([
      "conflict: application b: a has the route www.example.com/",
    ]);
  });

  it("tries again what a later object makes possible", () => {
    bench.applyFiles({ "t.toml": "[tenants.a]\n[tenants.b]\nvlan = 7" });
    bench.applyFiles({ "t.toml": "[tenants.a]\nvlan = 7\n[tenants.b]\nvlan = 8" });
    expect(bench.world.get(tenants, "a")?.row.vlan).toBe(7);
  });

  it("ends a deployment under way only with replace, and after a warning", () => {
    bench.applyFiles({ "a.toml": blueprintText("a") });
    const changed = { "a.toml": blueprintText("a", "cpu = 2") };
    expect(bench.plan(changed)).toEqual(["conflict: application a: release 1 of a is still queued"]);
    expect(bench.planned(changed, { replace: true }).plan).toMatchObject({
      changes: [{ action: "change", deployments: ["a.2"] }],
      warnings: ["this rolls back release 1 of a"],
    });
  });

  it("counts an artifact as uploaded only in the plan that is shown", () => {
    const digest = `sha256:${"7".repeat(64)}`;
    const files = { "web.toml": workloadText(`artifact = "${digest}"`) };
    expect(bench.plan(files, { uploads: [digest] })).toEqual(["add workload web"]);
    expect(bench.planned(files, { uploads: [digest] }).events.map(({ type }) => type)).toEqual(["WorkloadDeclared"]);
    expect(bench.tryFiles(files)).toMatchObject({ reason: "not_found" });
  });

  it("has the revision of ApplyFleet for the files that that takes", () => {
    const text = "[classes.worker]\n[pools.batch]";
    expect(bench.planned({ "fleet.toml": text }).plan.revision).toBe(planFleet(bench.world, fleetIn(text), false).revision);
  });

  it("refuses a spec that is none, and an object that is named twice", () => {
    const kinds = ["pool", "tenant", "entrance", "fencing", "workload", "application", "alert-rule", "receiver"];
    for (const spec of [null, 7, "x", [], { services: 1, levels: 1, type: "StopWorkload" }]) {
      const objects = kinds.map((kind) => ({ kind, name: "a1", spec }));
      expect(bench.plan({}, { objects, owner: "ci", prune: true }).map((fault) => fault.split(":")[0])).toEqual(
        kinds.map(() => "invalid"),
      );
    }
    expect(() => bench.plan({}, { objects: [1, 2].map(() => ({ kind: "pool", name: "a" })) })).toThrow("pool a is there twice");
  });
});

describe("the size of an entry", () => {
  const many = (count: number, more: string) =>
    Object.fromEntries(Array.from({ length: count }, (_, n) => [`w${n}.toml`, workloadText(more)]));

  it("has room for 1,000 new workloads with their owner", () => {
    bench.applyFiles(many(1_000, 'ports = [{}]\nenvironment = { LOG_LEVEL = "info" }\nhealth = { path = "/up" }'), {
      owner: "ci",
    });
    expect([bench.world.count(workloads), bench.entries]).toEqual([1_000, 1]);
  });

  it("limits the changes, and not the files", () => {
    const large = `files = [{ path = "a", content = "${"x".repeat(60_000)}" }]`;
    expect(bench.plan(many(20, large))).toEqual([expect.stringMatching(/^too_large: the changes take more than/)]);
    bench.applyFiles(many(10, large));
    bench.applyFiles(many(20, large));
    expect(bench.world.count(workloads)).toBe(20);
  });
});

describe("a tenant's people", () => {
  beforeEach(() => bench.applyFiles({ ...shop, "vault.toml": workloadText('tenant = "bank"') }));

  it("apply their workloads and applications, within their policy", () => {
    bench.applyFiles({ "web.toml": workloadText(), "cart.toml": blueprintText("cart") }, { as: ann });
    expect(bench.world.get(services, "cart")?.row.tenant).toBe("shop");
    expect(bench.plan({ "web.toml": workloadText("priority = 90") }, { as: ann })).toEqual([
      expect.stringMatching(/^forbidden: .* priority/),
    ]);
  });

  it("are refused every other kind, also if it would not change", () => {
    const faults = bench.plan(
      { "fleet.toml": everyKind["fleet.toml"].replace("[tenants.shop]", shop["tenants.toml"]) },
      { as: ann },
    );
    expect(faults).toEqual(Array.from({ length: 7 }, () => expect.stringMatching(/^forbidden: .* may not issue/)));
    expect(bench.planned({}, { as: ann, prune: true }).plan).toMatchObject({ changes: [], unlisted: 0 });
  });

  it("can neither change, own nor confirm a guess of another tenant's workload", () => {
    const guess = objectsIn({ "vault.toml": workloadText('tenant = "bank"') }, bench.world, operator);
    expect(bench.plan({ "vault.toml": workloadText() }, { as: ann })).toEqual([
      "conflict: workload vault: the name vault is taken",
    ]);
    expect(bench.plan({}, { as: ann, objects: guess })).toEqual([expect.stringMatching(/^forbidden/)]);
    const { plan, events } = bench.planned({}, { as: ann, owner: "ci", objects: [{ kind: "workload", name: "vault" }] });
    expect([plan.faults, plan.changes, events]).toMatchObject([[{ message: "there is no workload vault" }], [], []]);
  });
});

it("gets no event past the guard of a command", () => {
  const forbidden = { rejected: true, reason: "forbidden", message: "only an admin may", hint: "" } as const;
  const guarded = {
    ...registry,
    command: (type: string) => ({ ...registry.command(type)!, decide: () => forbidden }),
  };
  const request = { objects: objectsIn(everyKind, bench.world, operator) };
  const planned = finish(planObjects(guarded, bench.world, request, { actor: operator, at: 1, bits: "" }));
  expect(planned).toMatchObject({ events: [], plan: { changes: [], faults: { length: 8 } } });
});

describe("an unchanged workload", () => {
  const files = { "web.toml": workloadText(), "api.toml": workloadText() };

  it("costs no decision", () => {
    bench.applyFiles(files);
    const decided: string[] = [];
    const counting: Registry = {
      ...registry,
      command: (type) => ({
        ...registry.command(type)!,
        decide(world, command, context) {
          decided.push(command.id);
          return registry.command(type)!.decide(world, command, context);
        },
      }),
    };
    const objects = objectsIn({ ...files, "api.toml": workloadText("instances = 2") }, bench.world, operator);
    finish(planObjects(counting, bench.world, { objects }, { actor: operator, at: 1, bits: "" }));
    expect(decided).toEqual(["api"]);
  });

  it("still gets the constraints of a policy that has come since", () => {
    bench.applyFiles(files);
    const policy = { "fleet.toml": '[classes.worker]\n[service_policies.all]\nclasses = ["worker"]' };
    expect(bench.plan({ ...files, ...policy }).slice(-2)).toEqual(["change workload api", "change workload web"]);
  });
});

describe("pruning", () => {
  it("needs an owner for more than the objects of machines", () => {
    expect(() => bench.plan({ "web.toml": workloadText() }, { prune: true })).toThrow("only what an owner has");
    bench.applyFiles(everyKind);
    expect(bench.plan({ "fleet.toml": "[classes.a]" }, { prune: true })).toEqual(["add class a", "remove pool batch"]);
  });

  it("removes only what the owner has, and keeps tenants and volumes", () => {
    bench.applyFiles(everyKind, { owner: "ci" });
    bench.applyFiles({ "other.toml": workloadText() }, { owner: "night" });
    bench.applyFiles({ "free.toml": workloadText() });
    bench.must(SetPool.of("free", { pool: defaultPool }));
    const left = { "fleet.toml": "[entrances.a1]" };
    expect(bench.planned(left, { owner: "ci" }).plan).toMatchObject({ changes: [], unlisted: 7 });
    expect(bench.plan(left, { owner: "ci", prune: true })).toEqual([
      "remove pool batch",
      "disown tenant shop",
      "remove fencing a2",
      "remove workload web",
      "remove application blog",
      "remove alert-rule cpu",
      "remove receiver ops",
    ]);
    expect(bench.planned(left, { owner: "ci", prune: true }).plan.warnings.join()).toContain(
      "this removes fencing a2, workload web",
    );
    bench.applyFiles(left, { owner: "ci", prune: true });
    expect(bench.world.get(workloads, "web")?.row.wanted).toBe("removed");
    expect(bench.plan(left, { owner: "ci", prune: true })).toEqual([]);
  });

  it("removes a service that has left its blueprint; without it that runs on", () => {
    const two = `${blueprintText("shop", "", "web")}[[services]]\nname = "api"\ncommand = ["serve"]`;
    bench.applyFiles({ "shop.toml": two }, { owner: "ci" });
    const one = { "shop.toml": blueprintText("shop", "", "web") };
    expect(bench.planned(one, { owner: "ci" }).plan).toMatchObject({
      changes: [],
      notes: [expect.stringContaining("api is not in")],
    });
    expect(bench.applyFiles(one, { owner: "ci", prune: true }).events).toMatchObject([
      { type: "ServiceRemovalOrdered", id: "api" },
    ]);
    expect(bench.plan(one, { owner: "ci", prune: true })).toEqual([]);
  });
});
