import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { placementView } from "@aether/core/internal/workloads/placement/view";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { workloadGrant } from "@aether/core/internal/workloads/secret/grants";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { describe, expect, it } from "vitest";
import { Market, memory } from "./testing/market.ts";
import { successor } from "@aether/core/internal/workloads/successor/successor";

const volume = { volumes: [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" }] } as const;
const port = (host: number) => ({ ports: [{ name: "http", protocol: "http", host }] }) as const;
const image = (digit: string) =>
  ({ kind: "container", image: { reference: `registry.example/db@sha256:${digit.repeat(64)}` } }) as const;
const anywhere = specOf().constraints;

/** `db` runs on a1. Each node has room for 9 GiB. */
async function cluster(template: Partial<Template>, { others = ["a2"] } = {}): Promise<Market> {
  const m = new Market("a1");
  m.loadsInputs = false;
  await m.run("db", {}, template);
  for (const node of others) m.join(node);
  await m.pass();
  return m;
}

const instancesOf = (m: Market, name = "db"): readonly string[] =>
  m.show(name).instances.map(({ node, revision, state }) => `${node} ${state} ${revision}`);

async function reportLoad(m: Market, fault: string | null): Promise<void> {
  const { node, chosen } = m.world.get(successors, "db.0")!.row;
  m.receipt(node, "ReportSuccessor", "db.0", { index: chosen.index, fault });
  await m.pass();
}

describe("a change that no node can hold leaves the instance running, and says why", () => {
  it.each([
    ["memory", memory(900), {}],
    ["cpu", { resources: { cpuMillis: 64_000, memoryBytes: GiB, diskBytes: 0 } }, {}],
    ["program", { command: ["rare"] }, {}],
    ["port", port(80), {}],
    ["labels", {}, { constraints: { ...anywhere, labels: { gpu: "yes" } } }],
  ] as const)("%s", async (reason, template, spec) => {
    const m = await cluster({ singleton: true });
    await m.run("web", { replicas: 2 }, port(80));
    for (const node of ["a1", "a2"]) m.box(node).lacks = { "program:rare": "rare is not installed" };
    await m.run("db", spec, { singleton: true, ...template });
    await m.pass(60_000);
    expect(instancesOf(m)).toEqual(["a1 running 1"]);
    expect(m.show("db")).toMatchObject({ state: "waiting", ready: 1, waiting: { reasons: [{ reason }] } });
  });

  it("an instance with a volume needs the room on its own node, and goes on when that is free", async () => {
    const m = await cluster(volume);
    await m.run("filler", { constraints: { ...anywhere, nodes: ["a1"] } }, memory(5));
    await m.run("db", {}, { ...volume, ...memory(6) });
    expect(instancesOf(m)).toEqual(["a1 running 1"]);
    expect(m.why("db")).toEqual(["memory: 1 node short by 2 GiB"]);
    await m.order("StopWorkload", "filler");
    expect(instancesOf(m)).toEqual(["a1 running 2"]);
  });

  it("an instance whose constraints leave out the node of its volume", async () => {
    const m = await cluster(volume);
    await m.run("db", { constraints: { ...anywhere, nodes: ["a2"] } }, volume);
    expect(instancesOf(m)).toEqual(["a1 running 1"]);
    expect(m.why("db")).toEqual(["volume: db.0.data is on a1, which does not match"]);
  });

  it("an update beyond the tenant's quota", async () => {
    const m = await cluster({});
    m.must("SetTenant", "shop", { tenant: { quota: { memoryBytes: 5 * GiB, instances: 2 }, vlan: null } });
    await m.run("api", { tenant: "shop", replicas: 2 }, memory(2));
    await m.run("api", { tenant: "shop", replicas: 2 }, memory(3));
    await m.pass(10_000);
    expect(m.show("api").instances.map(({ revision, ready }) => `${revision} ${ready}`)).toEqual(["2 true", "1 true"]);
    expect(m.why("api")?.[0]).toContain("quota");
  });
});

describe("an update that needs no more than the instance has", () => {
  const shop = { tenant: "shop" };

  async function overQuota(template: Partial<Template> = {}): Promise<Market> {
    const m = await cluster(memory(0.5), { others: [] });
    const setQuota = (gib: number) => m.order("SetTenant", "shop", { tenant: { quota: { memoryBytes: gib * GiB }, vlan: null } });
    await setQuota(8);
    for (const name of ["api", "web"]) await m.run(name, shop, { ...template, ...memory(4) });
    m.join("a2");
    await setQuota(4);
    return m;
  }

  it.each([{}, volume])("goes on where it is, although the tenant is over its quota: %j", async (template) => {
    const m = await overQuota(template);
    for (const name of ["api", "web"]) await m.run(name, shop, { ...template, ...memory(2) });
    expect([...instancesOf(m, "api"), ...instancesOf(m, "web")]).toEqual(["a1 running 2", "a1 running 2"]);
  });

  it.each([
    ["more of another resource", {}, { resources: { cpuMillis: 200, memoryBytes: 2 * GiB, diskBytes: 0 } }],
    ["a new volume", {}, { ...volume, ...memory(2) }],
    ["another node", { constraints: { ...anywhere, nodes: ["a2"] } }, memory(2)],
  ])("still waits for the quota if it needs %s", async (_what, spec, template) => {
    const m = await overQuota();
    await m.run("api", { ...shop, ...spec }, template);
    expect(instancesOf(m, "api")).toEqual(["a1 running 1"]);
    expect(m.why("api")).toEqual([expect.stringContaining("memory-quota")]);
  });

  it("leaves the instance running if its node cannot run the update", async () => {
    const m = await overQuota();
    m.box("a1").lacks = { "program:rare": "rare is not installed" };
    await m.run("api", shop, { ...memory(2), command: ["rare"] });
    expect(instancesOf(m, "api")).toEqual(["a1 running 1"]);
  });

  it("goes on although its node is overcommitted", async () => {
    const m = await cluster(memory(4), { others: [] });
    await m.run("web", {}, memory(4));
    m.box("a1").offer = { ...m.box("a1").offer, memoryBytes: { total: 10 * GiB, outside: 6 * GiB } };
    for (const name of ["db", "web"]) await m.run(name, {}, memory(2));
    expect([...instancesOf(m), ...instancesOf(m, "web")]).toEqual(["a1 running 2", "a1 running 2"]);
  });
});

it("an update after a move that has failed takes the instance's room only when the old placement has ended", async () => {
  const m = await cluster(memory(6));
  m.box("a2").reports = { phase: "refused", message: "the image is damaged" };
  await m.order("DrainAgent", "a1");
  await m.order("UndrainAgent", "a1");
  expect(m.world.by(placements, "workload", "db")).toHaveLength(2);
  m.stopsTo = "stopping";
  await m.run("db", {}, memory(5));
  expect(instancesOf(m)).toEqual(["a1 stopping 1"]);
  m.stopsTo = "stopped";
  await m.pass();
  expect(instancesOf(m)).toEqual(["a1 running 2"]);
});

describe("a restart while an update cannot start", () => {
  const runsOf = (m: Market) => m.world.by(placements, "node", "a1").map(({ row }) => row.report?.state.run);

  it.each([
    ["no node has room", memory(900), {}],
    ["its volume is elsewhere", memory(2), { constraints: { ...anywhere, nodes: ["a2"] } }],
  ])("happens once, in the revision that runs: %s", async (_why, template, spec) => {
    const m = await cluster(volume);
    await m.run("db", spec, { ...volume, ...template });
    await m.order("RestartWorkload", "db");
    await m.pass(60_000);
    expect(instancesOf(m)).toEqual(["a1 running 1"]);
    expect(runsOf(m)).toEqual([2]);
    await m.run("db", {}, volume);
    expect(instancesOf(m)).toEqual(["a1 running 3"]);
    expect(m.events("PlacementRestartOrdered")).toHaveLength(1);
    expect(m.events("PlacementMade")).toHaveLength(1);
  });

  it("waits while the node loads, but not when that has failed, and the update follows later", async () => {
    const m = await cluster(image("1"));
    await m.run("db", {}, image("2"));
    await m.order("RestartWorkload", "db");
    expect(runsOf(m)).toEqual([1]);
    await reportLoad(m, "429 Too Many Requests");
    expect(runsOf(m)).toEqual([2]);
    await reportLoad(m, null);
    expect(instancesOf(m)).toEqual(["a1 running 2"]);
  });

  it("follows a changed secret, also one that the update no longer names", async () => {
    const m = await cluster({});
    const setKey = (letter: string) =>
      m.order("SetSecret", "key", { sealed: { keyId: "0".repeat(16), data: letter.repeat(40) } });
    await setKey("A");
    await m.run("db", {}, { environment: { KEY: "${secrets:key}" } });
    await reportLoad(m, null);
    await m.run("db", {}, memory(900));
    await setKey("B");
    m.must("ReconcileSecret", "key", {}, memberOf("n1"));
    await m.pass();
    expect(instancesOf(m)).toEqual(["a1 running 2"]);
    expect(m.events("PlacementRestartOrdered")).toHaveLength(1);
  });
});

describe("a change that is taken back", () => {
  async function takenBack(between: (m: Market) => void = () => undefined): Promise<Market> {
    const m = await cluster(memory(1));
    m.box("a1").reports = { run: 1 };
    await m.run("db", {}, memory(900));
    between(m);
    await m.run("db", {}, memory(1));
    return m;
  }
  const runOnNode = (m: Market): unknown =>
    m.world.by(placements, "node", "a1").map(({ row }) => placementView.render(row, 7, m.world))[0];

  it("restarts nothing", async () => {
    const m = await takenBack();
    expect(m.show("db")).toMatchObject({ state: "running", waiting: null, instances: [{ revision: 3, ready: true }] });
    expect(m.events("PlacementMade")).toHaveLength(1);
    expect(runOnNode(m)).toMatchObject({ run: 1 });
    await m.order("RestartWorkload", "db");
    expect(runOnNode(m)).toMatchObject({ run: 4 });
  });

  it("does not swallow a restart that was asked for meanwhile", async () => {
    const m = await takenBack((market) => market.must("RestartWorkload", "db"));
    expect(m.events("PlacementMade")).toHaveLength(2);
  });
});

describe("the room of a successor", () => {
  it("includes the memory and the ports of the instance that it replaces", async () => {
    const m = await cluster({ ...memory(8), ...port(80) }, { others: [] });
    await m.run("db", {}, { ...memory(9), ...port(80) });
    expect(instancesOf(m)).toEqual(["a1 running 2"]);
    expect(m.world.count(successors)).toBe(0);
  });

  it("is on another node if its own is too small", async () => {
    const m = await cluster(memory(1));
    await m.run("filler", { constraints: { ...anywhere, nodes: ["a1"] } }, memory(7));
    await m.run("db", {}, memory(6));
    expect(instancesOf(m)).toEqual(["a2 running 2"]);
  });

  it("goes to no other workload, while the node loads or when the instance has stopped", async () => {
    const m = await cluster({ ...image("1"), ...memory(4) }, { others: [] });
    await m.run("db", {}, { ...image("2"), ...memory(8), ...port(80) });
    await m.run("rival", { priority: 55 }, memory(3));
    await m.run("web", { priority: 55 }, { ...memory(0.5), ...port(80) });
    await reportLoad(m, null);
    expect(instancesOf(m)).toEqual(["a1 running 2"]);
    expect([...m.where("rival"), ...m.where("web")]).toEqual([]);
  });

  it("is free again when the workload stops", async () => {
    const m = await cluster(image("1"), { others: [] });
    await m.run("db", {}, { ...image("2"), ...memory(8) });
    await m.run("rival", {}, memory(3));
    await m.order("StopWorkload", "db");
    expect(m.where("rival")).toEqual(["a1 running"]);
  });
});

describe("the inputs of a successor", () => {
  it("are loaded before the instance stops, and a fault is shown", async () => {
    const m = await cluster({ singleton: true, ...image("1") });
    m.must("DeclareWorkload", "db", {
      spec: specOf({}, { singleton: true, ...image("2"), environment: { KEY: "${secrets:db#key}" } }),
    });
    await m.pass(60_000);
    expect(m.world.get(successors, "db.0")?.row.inputs).toEqual({
      artifacts: [],
      image: image("2").image,
      secrets: ["db#key"],
      needs: ["container"],
    });
    expect(workloadGrant.pathsFor(m.world, "a1")).toContain("db");
    expect(workloadGrant.pathsFor(m.world, "a2")).toEqual([]);
    expect(m.show("db").instances).toMatchObject([{ ready: true, message: "it runs on while a1 loads revision 2" }]);
    await reportLoad(m, "429 Too Many Requests");
    expect(instancesOf(m)).toEqual(["a1 running 1"]);
    expect(m.why("db")).toEqual(["load: db.0 runs on, because a1 cannot load revision 2: 429 Too Many Requests"]);
    await reportLoad(m, null);
    expect(instancesOf(m)).toEqual(["a1 running 2"]);
  });

  it("name the mounts that the image's volumes need, and the former file takes a refused update back", async () => {
    const mounts = { volumes: [{ ...volume.volumes[0], path: "/srv" }] };
    const m = await cluster({ ...mounts, ...image("1") });
    const required = { ...mounts, container: { requireVolumes: true } } as const;
    m.must("DeclareWorkload", "db", { spec: specOf({}, { ...required, ...image("2") }) });
    await m.pass(60_000);
    const order = successor.view?.render(m.world.get(successors, "db.0")!.row, 9, m.world);
    expect(order).toMatchObject({ mounted: { lasting: ["/srv"], others: [] } });
    await reportLoad(m, "its image keeps data in /data");
    expect(instancesOf(m)).toEqual(["a1 running 1"]);
    const [{ placement } = {}] = m.show("db").instances;
    await m.run("db", {}, { ...required, ...image("1") });
    expect(m.show("db")).toMatchObject({ waiting: null, instances: [{ placement, revision: 3, ready: true }] });
  });

  it("are tried on another node when the first keeps failing", async () => {
    const m = await cluster(image("1"));
    await m.run("db", {}, image("2"));
    await reportLoad(m, "no space left on device");
    await m.pass(125_000);
    await reportLoad(m, null);
    expect(instancesOf(m)).toEqual(["a2 running 2"]);
  });

  it("count only for the revision that they were ordered for", async () => {
    const m = await cluster(image("1"));
    await m.run("db", {}, image("2"));
    const { index } = m.world.get(successors, "db.0")!.row.chosen;
    await m.run("db", {}, image("3"));
    m.receipt("a1", "ReportSuccessor", "db.0", { index, fault: null });
    await m.pass();
    expect(instancesOf(m)).toEqual(["a1 running 1"]);
  });
});

describe("a drain", () => {
  const drain = (m: Market, node = "a1") => m.order("DrainAgent", node);

  it("stops a singleton only when its target has the image, and starts it there", async () => {
    const m = await cluster({ singleton: true, ...image("1") }, { others: ["a2", "a3"] });
    await drain(m);
    await m.pass(60_000);
    const target = m.world.get(successors, "db.0")?.row.node;
    expect(instancesOf(m)).toEqual(["a1 running 1"]);
    // The other node would now win an open auction.
    await m.run("filler", { constraints: { ...anywhere, nodes: [target ?? ""] } }, memory(4));
    await reportLoad(m, null);
    expect(instancesOf(m)).toEqual([`${target} running 1`]);
  });

  it("chooses another target when the first is lost", async () => {
    const m = await cluster({ singleton: true, ...image("1") });
    await drain(m);
    m.join("a3");
    await m.contact("a2", "lost");
    await reportLoad(m, null);
    expect(instancesOf(m)).toEqual(["a3 running 1"]);
  });

  it.each([
    ["moves it when that node bids", 1, ["a2 running 1"]],
    ["stops it when that node has no room", 9, []],
  ])("waits for a node that answers late, and %s", async (_what, usedGiB, instances) => {
    const m = await cluster({ singleton: true, ...memory(2) }, { others: ["a2", "a3"] });
    await m.run("filler", { constraints: { ...anywhere, nodes: ["a2"] } }, memory(usedGiB));
    await m.run("other", { constraints: { ...anywhere, nodes: ["a3"] } }, memory(9));
    m.box("a2").bidMs = 60_000;
    await drain(m);
    await m.pass(40_000);
    expect(instancesOf(m)).toEqual(["a1 running 1"]);
    m.box("a2").bidMs = 2;
    await m.pass(20_000);
    expect(instancesOf(m)).toEqual(instances);
  });

  it("names a node that always answers late, and waits for it for two minutes", async () => {
    const m = await cluster({ singleton: true });
    await m.pass(600_000);
    m.box("a2").bidMs = 60_000;
    await drain(m);
    await m.pass(110_000);
    expect(instancesOf(m)).toEqual(["a1 running 1"]);
    expect.soft(m.why("db")).toContain("late: 1 node did not answer in time (a2)");
    await m.pass(30_000);
    expect(instancesOf(m)).toEqual([]);
    m.box("a2").bidMs = 2;
    await m.pass(20_000);
    expect(instancesOf(m)).toEqual(["a2 running 1"]);
  });

  it("waits while less important instances make room", async () => {
    const m = await cluster({ singleton: true, ...memory(2) });
    await m.run("filler", { priority: 10, constraints: { ...anywhere, nodes: ["a2"] } }, memory(9));
    await m.order("SetPool", "default", { pool: { ...defaultPool, preemption: true } });
    m.stopsTo = "stopping";
    await drain(m);
    expect([...instancesOf(m), ...m.where("filler")]).toEqual(["a1 running 1", "a2 stopping"]);
    m.stopsTo = "stopped";
    await m.pass();
    expect(instancesOf(m)).toEqual(["a2 running 1"]);
  });

  it.each([
    ["has its volume there", volume, ["a2"]],
    ["has no other node", { singleton: true }, []],
  ])("still stops an instance that %s", async (_why, template, others) => {
    const m = await cluster(template, { others });
    await drain(m);
    expect(instancesOf(m)).toEqual([]);
  });
});
