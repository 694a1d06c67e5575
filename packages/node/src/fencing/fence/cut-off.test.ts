/** Whether a singleton stops when its node is cut off, and which proof then frees it. */
import { samples as entranceSamples } from "@aether/core/internal/delivery/ingress/testing/samples";
import { drillQuorum } from "@aether/core/internal/fencing/fence/drill";
import { showFence } from "@aether/core/internal/fencing/fence/show";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { placementView } from "@aether/core/internal/workloads/placement/view";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { needsLease } from "@aether/core/internal/workloads/spec/lease";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { beforeEach, describe, expect, it } from "vitest";
import { bmc, Rack } from "./testing/rack.ts";

const lease = { type: "lease", by: "epochs" } as const;
const local = { volumes: [{ name: "data", path: "data", sizeBytes: 1_000, driver: "folder" }] } as const;
let r: Rack;

const run = (name: string, template: Partial<Template> = {}) => r.run(name, {}, { singleton: true, ...template });
const setPool = (whenCutOff: string) => r.order("SetPool", "default", { pool: { ...defaultPool, whenCutOff } });
const setLevels = (...levels: object[]) => r.must("SetFenceLevels", "a1", { levels });

/** By what its node is told, which must be what an operator is shown. */
function does(name: string): string {
  const { placement, whenCutOff } = r.show(name).instances[0]!;
  const { template } = placementView.render(r.world.get(placements, placement)!.row, 6, r.world) as { template: Template };
  expect(whenCutOff).toBe(needsLease(template) ? "stop" : "run");
  return whenCutOff!;
}

async function cutOff(ms = 60_000): Promise<void> {
  r.join("a2");
  await r.contact("a1", "lost");
  await r.pass(ms);
}

beforeEach(() => {
  r = new Rack("a1");
  r.reportAgent("a1", { level: 8, systemUuid: "4c4c4544-0042-3510-8052-b4c04f385931" });
});

describe("a new singleton", () => {
  it.each([
    ["run", "a switch", [bmc], "auto", {}],
    ["stop", "a switch and a lease level", [bmc, lease], "auto", {}],
    ["stop", "no level", [], "auto", {}],
    ["stop", "a pool that says so", [bmc], "stop", {}],
    ["run", "a pool that says so", [lease], "run", {}],
    ["run", "a local volume", [lease], "stop", local],
    ["run", "a file that says so", [lease], "stop", { whenCutOff: "run" }],
    ["stop", "a file that says so", [bmc], "run", { ...local, whenCutOff: "stop" }],
  ] as const)("will %s with %s", async (expected, _with, levels, pool, template) => {
    setLevels(...levels);
    await setPool(pool);
    await run("db", template);
    expect(does("db")).toBe(expected);
  });

  it("is refused with a choice that would do nothing", () => {
    expect(() => r.declare("web", {}, { whenCutOff: "run" })).toThrow("only a singleton");
    expect(() => r.declare("till", {}, { singleton: true, stay: true, whenCutOff: "stop" })).toThrow("stays");
  });
});

it("a singleton from before the choice stops also in later placements, until its pool says otherwise", async () => {
  const apply = r.apply.bind(r);
  r.apply = (events) => apply(JSON.parse(JSON.stringify(events, (key, value) => (key === "whenCutOff" ? undefined : value))));
  await run("db");
  r.apply = apply;
  setLevels(bmc);
  for (const seconds of ["1", "2", "3", "4", "5"]) await run("db", { command: ["sleep", seconds] });
  expect(does("db")).toBe("stop");
  await setPool("run");
  expect([does("db"), r.show("db").instances[0]?.whenCutOffAfterRestart]).toEqual(["stop", "run"]);
  await r.order("RestartWorkload", "db");
  expect([does("db"), r.show("db").instances[0]?.whenCutOffAfterRestart]).toEqual(["run", undefined]);
});

describe("one that runs on", () => {
  beforeEach(async () => {
    setLevels(bmc);
    await run("db");
    await run("lock", { whenCutOff: "stop" });
  });

  it("moves when the switch has proven its node off", async () => {
    await cutOff();
    expect([r.orders, r.where("db"), r.where("lock")]).toEqual([["a1 off"], ["a2 running"], ["a2 running"]]);
  });

  it("outlasts a proof by the lease, whatever was changed meanwhile, and holds no other singleton back", async () => {
    setLevels(lease);
    await setPool("stop");
    await cutOff();
    expect([r.fence()?.proof?.by, r.where("db"), r.where("lock")]).toEqual(["lease", ["a1 unknown"], ["a2 running"]]);
    expect(showFence(r.world, "a1")).toMatchObject({ needsPerson: true, instances: ["db.0"] });
    expect(r.why("db")?.[0]).toContain("aether fence confirm a1");
    await r.order("ConfirmFence", "a1", { because: "unplugged" });
    expect([r.where("db"), showFence(r.world, "a1").needsPerson]).toEqual([["a2 running"], false]);
  });

  it("moves when an operator fences its node after such a proof, and a switch works by then", async () => {
    setLevels(bmc, lease);
    r.faults = { read: () => Promise.reject(new Error("no route")) };
    await cutOff();
    expect([r.fence()?.proof?.by, r.where("db")]).toEqual(["lease", ["a1 unknown"]]);
    r.faults = {};
    await r.order("RequestFence", "a1", { because: "the BMC is back" });
    await r.pass(60_000);
    expect([r.orders, r.where("db"), r.where("lock")]).toEqual([["a1 off"], ["a2 running"], ["a2 running"]]);
  });

  it("is named by an operator's fence that only had a lease, and has closed because the node speaks", async () => {
    setLevels(lease);
    await r.order("RequestFence", "a1", { because: "test" });
    await r.pass(60_000);
    expect(showFence(r.world, "a1")).toMatchObject({ state: "closed", proof: { by: "lease" }, runsOn: ["db.0"] });
  });

  it("is not freed by giving its node up after such a proof", async () => {
    setLevels(lease);
    await cutOff();
    await r.order("ShutDownAgent", "a1", { force: true, reason: "gone" });
    expect(r.where("db")).toEqual(["a1 unknown"]);
  });

  it("is still in its place when the node returns after such a proof", async () => {
    setLevels(lease);
    await cutOff();
    await r.contact("a1", "reachable");
    expect([r.fence()?.closed, r.where("db"), r.show("db").earlier]).toEqual(["returned", ["a1 running"], []]);
  });

  it("lets a later switch go before the lease", async () => {
    setLevels(lease, bmc);
    await cutOff();
    expect([r.fence()?.proof?.by, r.where("db")]).toEqual(["redfish", ["a2 running"]]);
  });

  it("does so only once, if that switch fails", async () => {
    setLevels(lease, bmc);
    r.faults = { read: () => Promise.reject(new Error("no route")) };
    await cutOff();
    expect([r.where("db"), r.where("lock")]).toEqual([["a1 unknown"], ["a2 running"]]);
  });
});

it("one with a local volume keeps it through a proof by the lease, and calls for nobody", async () => {
  setLevels(lease);
  await run("db", local);
  await run("lock");
  await cutOff();
  expect([r.where("lock"), showFence(r.world, "a1").needsPerson]).toEqual([["a2 running"], false]);
  expect(() => r.must("DeleteVolume", "db.0.data")).toThrow("may be using");
});

it("a proof by the lease says what may still run, and an operator's fence goes past the lease to a switch", async () => {
  setLevels(lease, bmc);
  await run("db", local);
  await run("lock");
  await cutOff();
  expect(showFence(r.world, "a1")).toMatchObject({ runsOn: ["db.0"], status: expect.stringContaining("db.0 may still run") });
  await r.order("RequestFence", "a1", { because: "it misbehaves" });
  await r.pass(60_000);
  expect([r.orders, showFence(r.world, "a1").runsOn]).toEqual([["a1 off"], undefined]);
});

it("a stray of a recovery may be one that runs on, so only a statement frees its instance", async () => {
  setLevels(lease);
  await run("lock");
  r.reportAgent("a1", { strays: ["placement/db.0.00000001"] });
  await cutOff();
  await run("db");
  expect(r.where("db")).toEqual([]);
  await r.order("ConfirmFence", "a1", { because: "unplugged" });
  await r.pass(20_000);
  expect(r.where("db")).toEqual(["a2 running"]);
});

it("the drill names what would stop without members, and what would keep it going", async () => {
  const stops = () => drillQuorum(r.world).stops.map(({ kind, name, next }) => `${kind} ${name}: ${next}`);
  await run("db", local);
  await run("lock");
  await r.run("web");
  r.apply([{ ...entranceSamples[0]!, id: "a1" }]);
  expect(stops()).toEqual(["instance lock.0: aether pool set default --when-cut-off run; aether workload restart lock"]);
  await setPool("run");
  expect(stops()).toEqual(["instance lock.0: aether workload restart lock"]);
  await r.order("RestartWorkload", "lock");
  expect(drillQuorum(r.world)).toEqual({ stops: [], schedules: [], needSecrets: [], goesOn: { entrances: 1, instances: 3 } });
});
