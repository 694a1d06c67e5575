import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import { VolumeBackedUp, VolumeScheduleAdvanced } from "@aether/core/internal/storage/backup/events";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { nextDueTime } from "@aether/core/internal/workloads/spec/schedule";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it } from "vitest";
import { servingSite } from "../../delivery/deployments/testing/site.ts";
import { Rack } from "../../fencing/fence/testing/rack.ts";
import { planRebalance } from "../../workloads/scheduler/rebalance.ts";
import { Market, memory } from "../../workloads/scheduler/testing/market.ts";
import { serving, withDatabase } from "../alerts/testing/watched-site.ts";
import { rehearseOn } from "./testing/rehearse-on.ts";

/** By application. */
async function without(market: Market, ...selectors: string[]) {
  const [loss] = (await rehearseOn(market, selectors)).losses;
  return Object.fromEntries(loss?.outcomes.map((each) => [each.application, { ...each, cause: each.causes.join("; ") }]) ?? []);
}

const saying = (verdict: string, cause: string) => ({ verdict, cause: expect.stringContaining(cause) });
const on = (...nodes: string[]) => ({ constraints: { ...specOf().constraints, nodes } });
const data = { name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const;

it("an outcome says that its service is down before any loss", async () => {
  const site = await servingSite();
  site.reportOf = () => ({ phase: "restarting" });
  site.report("web-r1", { phase: "restarting" });
  const { outcomes } = (await rehearseOn(site, ["a1"])).losses[0]!;
  expect(outcomes).toMatchObject([{ availability: "unknown", isDownAlready: true }]);
});

describe("the instances of a service without spread", () => {
  it("go to different nodes, although one node bids most for each", async () => {
    const market = new Market("a1", "a2", "a3");
    for (const node of ["a1", "a2"]) await market.run(`on-${node}`, on(node), memory(3));
    await market.run("web", { replicas: 3 });
    expect(market.where("web")).toEqual(["a1 running", "a2 running", "a3 running"]);
    expect(await without(market, "a3")).toEqual({});
  });

  it("are advised to be two unless they would have to share data", async () => {
    const market = new Market("a1");
    await market.run("cache");
    market.join("a2");
    await market.pass(60_000);
    const improvement = "run two instances of cache, unless it keeps data that both would need";
    expect(await without(market, "a1")).toMatchObject({ cache: { improvement } });
  });

  it("stay on their one node, until the rebalance that a rehearsal advises", async () => {
    const market = new Market("a1");
    await market.run("web", { replicas: 2 });
    market.join("a2");
    await market.pass(60_000);
    const { index } = market.world;
    const improvement = expect.stringContaining("aether workload rebalance");
    expect(await without(market, "a1")).toMatchObject({ web: { verdict: "returns", afterMs: 40_000, improvement } });
    expect(market.world.index).toBe(index);
    const movesOf = async (options: object) =>
      (await planRebalance(market.world, async (asked) => market.bidsOf(asked.names, asked), market.clock.now(), options)).moves;
    expect(await movesOf({ spread: "all" })).toMatchObject([{ to: "a2", reason: "spread" }]);
    expect(await movesOf({})).toEqual([]);
  });
});

describe("a rehearsal", () => {
  it("tries each node, or all nodes of a label together, and refuses what matches none", async () => {
    const market = new Market("a1");
    for (const node of ["a2", "a3"]) market.join(node, {}, { labels: { rack: "r1" } });
    const { losses } = await rehearseOn(market, []);
    expect(losses.map(({ nodes, keepsQuorum }) => `${nodes.join()} ${keepsQuorum}`)).toEqual([
      "n1 false",
      "a1 true",
      "a2 true",
      "a3 true",
    ]);
    expect((await rehearseOn(market, ["rack=r1", "a2"])).losses).toMatchObject([{ nodes: ["a2", "a3"] }]);
    await expect(rehearseOn(market, ["a1", "a9"])).rejects.toThrow("there is no node a9");
    await expect(rehearseOn(market, ["rack=r2"])).rejects.toThrow("no node has the label rack=r2");
  });

  it("promises the last room to nobody, and says unknown while a node does not bid", async () => {
    const market = new Market("a1");
    for (const name of ["one", "two", "three"]) await market.run(name, {}, memory(3));
    market.join("a2", { memoryBytes: { total: 8 * GiB, outside: 0 } });
    const verdicts = async () => Object.values(await without(market, "a1")).map(({ verdict }) => verdict);
    expect(await verdicts()).toEqual(["waits", "waits", "waits"]);
    market.box("a2").silent = true;
    expect(await verdicts()).toEqual(["unknown", "unknown", "unknown"]);
    market.join("a3");
    expect(await verdicts()).toEqual(["returns", "returns", "returns"]);
  });

  it("says unknown where its effort ends", async () => {
    const market = new Market("a0");
    await market.run("web", { replicas: 200 }, memory(1 / 64));
    for (let n = 1; n <= 220; n++) market.join(`a${n}`);
    expect(await without(market, "a0")).toMatchObject({ web: saying("unknown", "limit") });
  });

  it("names the victim of a preemption", async () => {
    const market = new Market("a1");
    await market.order("SetPool", "default", { pool: { ...defaultPool, preemption: true } });
    await market.run("urgent", { priority: 90 }, memory(6));
    market.join("a2");
    await market.run("filler", {}, memory(6));
    expect(await without(market, "a1")).toMatchObject({ urgent: { verdict: "returns" }, filler: saying("waits", "memory") });
  });

  it("lets a singleton return only after a fence that no guard holds", async () => {
    const rack = await Rack.withDatabase(6);
    expect(await without(rack, "a1")).toMatchObject({ db: saying("returns", "after a fence") });
    expect(await without(rack, "a1", "a2", "a3")).toMatchObject({ db: saying("waits", "3 of 6 nodes") });
    expect(await without(rack, "n1")).toMatchObject({ db: saying("waits", "stops without a quorum") });
    await rack.order("SetFenceLevels", "a1", { levels: [] });
    expect(await without(rack, "a1")).toMatchObject({ db: saying("waits", "no fence level") });
  });

  it.each([
    ["StopService", {}],
    ["ScaleService", { total: 0, floor: 0, cause: "a test" }],
  ])("still waits for a person to bring data back after %s", async (type, fields) => {
    const site = await serving(withDatabase);
    const home = site.world.get(volumes, "db.0.data")?.row.node ?? "";
    expect(await without(site, home)).toMatchObject({ shop: { availability: "waits" } });
    await site.order(type, "db", fields);
    await site.pass(30_000);
    expect(await without(site, home)).toMatchObject({
      shop: { availability: "waits", cause: expect.stringContaining(`shop/db needs its data on ${home}`) },
    });
  });

  it("follows uses from a lost volume to all that needs it", async () => {
    const market = new Market("a1", "a2");
    const ports = [{ name: "http", protocol: "http" }] as const;
    await market.run("db", on("a1"), { volumes: [data], ports });
    await market.run("api", on("a2"), { uses: ["db"], ports });
    await market.run("web", on("a2"), { uses: ["api"] });
    expect(await without(market, "a1")).toMatchObject({
      db: { ...saying("loses-data", "no backup"), availability: "waits", dataSince: null },
      api: saying("waits", "api needs db"),
      web: saying("waits", "web needs api; db needs its data on a1"),
    });
  });

  it("leaves out the volume that a removed workload has left", async () => {
    const market = new Market("a1", "a2");
    await market.run("db", on("a1"), { volumes: [data] });
    await market.order("RemoveWorkload", "db", { purge: false, volumes: false });
    await market.pass(10_000);
    expect(await without(market, "a1")).toEqual({});
  });

  it("says what the schedule of backups can cost, however new the last backup is", async () => {
    const market = new Market("a1", "a2");
    const policy = { ...defaultBackupPolicy, repository: { location: "/mnt/backups", password: "${secrets:backup/password}" } };
    await market.run("db", { ...on("a1"), backup: { ...policy, volumes: [] } }, { volumes: [data] });
    const at = market.clock.now();
    const backup = { id: "b359aec7", at, bytes: 4_096, consistency: "hook" } as const;
    market.apply([VolumeBackedUp.of("db.0.data", { location: policy.repository.location, backup })]);
    expect(await without(market, "a1")).toMatchObject({ db: saying("loses-data", "no further backup is scheduled") });
    const schedule = { cron: "30 2 * * *", timeZone: "UTC" };
    const next = { schedule, at: nextDueTime(schedule, at) ?? 0 };
    market.apply([VolumeScheduleAdvanced.of("db.0.data", { kind: "backup", next })]);
    expect(await without(market, "a1")).toMatchObject({ db: { ...saying("loses-data", "can cost 24h"), dataSince: at } });
  });

  it.each([
    [300_000, "returns"],
    // The time of the fence counts as lost too.
    [70_000, "waits"],
  ])("with a max_loss of %d ms, the user of a replicated volume %s", async (maxLossMs, availability) => {
    const rack = new Rack("a1");
    await rack.run(
      "db",
      {},
      { singleton: true, volumes: [{ ...data, replication: { everyMs: 60_000, maxPauseMs: 1_000, maxLossMs } }] },
    );
    rack.join("a2");
    rack.wire("a1");
    await rack.pass(130_000);
    const outcome = { ...saying("loses-data", "replica on a2"), availability, dataSince: expect.any(Number) };
    expect(await without(rack, "a1")).toMatchObject({ db: outcome });
    expect(await without(rack, "a1", "a2")).toMatchObject({ db: { availability: "waits", dataSince: null } });
  });

  it("wants a majority of peers, and time for a new primary", async () => {
    const market = new Market("a1", "a2", "a3");
    market.box("a1").reports = { roles: ["primary"] };
    await market.run("db", { replicas: 3 }, { peers: { start: "together", hookTimeoutMs: 30_000 }, volumes: [data] });
    expect(await without(market, "a2")).toMatchObject({ db: saying("serves", "2 of 3") });
    expect(await without(market, "a1")).toMatchObject({ db: saying("returns", "primary") });
    expect(await without(market, "a2", "a3")).toMatchObject({ db: saying("waits", "majority") });
  });

  it("counts the entrances of an application with routes", async () => {
    const site = await servingSite();
    const serve = (node: string) =>
      site.receipt(node, "ReportEntrance", node, { phase: "serving", proxy: "builtin", host: "192.0.2.7", message: "" });
    serve("edge");
    expect(await without(site, "edge")).toMatchObject({ shop: saying("waits", "no entrance is left") });
    site.reportAgent("a1", { level: 4 });
    site.must("OpenEntrance", "a1", { settings: defaultSettings });
    serve("a1");
    expect((await rehearseOn(site, ["edge"])).losses).toMatchObject([{ outcomes: [], notes: [expect.stringContaining("DNS")] }]);
  });
});
