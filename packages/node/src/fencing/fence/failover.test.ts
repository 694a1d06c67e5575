/** An application with `failover` on nodes without a fence level, from its blueprint to the return of the lost node. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { showFence } from "@aether/core/internal/fencing/fence/show";
import type { Condition } from "@aether/core/internal/kernel/condition";
import { replicaFailing, volumeWaits } from "@aether/core/internal/storage/volume/conditions";
import { VolumePromoted } from "@aether/core/internal/storage/volume/events";
import { failedOver, failoverUnready } from "@aether/core/internal/storage/volume/failover-conditions";
import type { VolumeRow } from "@aether/core/internal/storage/volume/row";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { describe, expect, it } from "vitest";
import { Site } from "../../delivery/deployments/testing/site.ts";
import { rehearseOn } from "../../monitoring/rehearsal/testing/rehearse-on.ts";
import { fenceController } from "./controller.ts";
import { formatStakes } from "@aether/core/internal/storage/consent/text";
import { findStakesOfDisk } from "@aether/core/internal/storage/consent/volume";
import { DatabaseFound, DatabaseReported } from "@aether/core/internal/storage/database/events";
import { standby } from "@aether/core/internal/storage/standby/standby";
import { standbys } from "@aether/core/internal/storage/standby/state";
import { fromPure } from "../../cluster/runner/controller.ts";

const id = "db.0.data";
const service = (name: string, more = ""): string => `[[services]]\nname = "${name}"\ncommand = ["run"]\ncpu = 0.1\n${more}\n`;
const withData = (more = ""): string => `volumes = [{ name = "data", path = "data", size = "1GiB"${more} }]\n`;
const failover = 'failover = "2m"\n';
const database = service("db", withData());
const uploads = '[[volumes]]\nname = "uploads"\nsize = "1GiB"\n';
const mount = '{ name = "uploads", path = "uploads" }';

class Servers extends Site {
  /** All runs on a1, and the replicas are on a2. */
  static async running(text = failover + database): Promise<Servers> {
    const servers = new Servers();
    await servers.contact("a2", "suspected");
    await servers.deploy(text);
    await servers.contact("a2", "reachable");
    await servers.pass(20_000);
    return servers;
  }

  protected override moreControllers() {
    const gateway = { barrier: () => Promise.resolve(this.world.index) };
    const fences = fenceController({ timers: this.clock, gateway, openSwitch: () => Promise.reject(new Error("no BMC")) });
    return [fences, fromPure(standby.controller!)];
  }

  async lose(node = "a1"): Promise<void> {
    await this.contact(node, "suspected");
    await this.pass(17_000);
    await this.contact(node, "lost");
  }

  async reportVolume(node: string, state: object, volume = id): Promise<void> {
    this.receipt(node, "ReportVolume", volume, { index: this.world.get(volumes, volume)?.row.index, leftovers: [], ...state });
    await this.pass(3_000);
  }

  async reportStandby(link: string, volume = id): Promise<void> {
    this.receipt("a1", "ReportStandby", volume, { round: this.world.get(standbys, volume)?.row.round, link, fault: null });
    await this.pass();
  }

  get promotions(): readonly string[] {
    return this.events("VolumePromotionOrdered").map((event) => event.id);
  }

  finding({ check }: Condition<VolumeRow>, volume = id) {
    return check(this.world.get(volumes, volume)!.row, volume, this.world, this.clock.now());
  }

  async rehearse() {
    return (await rehearseOn(this, ["a1"])).losses[0]?.outcomes[0];
  }
}

describe("a lost node", () => {
  it("is left without a proof or a person, and its data is named when it returns", async () => {
    const servers = await Servers.running();
    await servers.contact("a1", "suspected");
    await servers.pass(17_000);
    expect(showFence(servers.world, "a1")).toMatchObject({ state: "unproven", needsPerson: false });
    expect(servers.promotions).toEqual([]);
    await servers.contact("a1", "lost");
    await servers.reportVolume("a2", { unpacked: true });
    expect([servers.where("db"), servers.events("FenceProven")]).toEqual([["a2 running"], []]);

    await servers.contact("a1", "reachable");
    const folder = `/volumes/${id}@aside-20270102T070000.000Z`;
    await servers.reportVolume("a1", { leftovers: [folder] });
    expect(servers.finding(failedOver)).toMatchObject({ summary: expect.stringContaining(folder) });
    await servers.reportVolume("a1", {});
    expect([servers.where("db"), servers.finding(failedOver)]).toEqual([["a2 running"], null]);
  });

  it("has the last writes at stake until a person deletes them, also if the file drops the setting", async () => {
    const servers = await Servers.running();
    const listStakes = () => formatStakes(findStakesOfDisk(servers.world, "a1"));
    const lastWrites = [`the last writes to volume shop/${id} before its failover are deleted; only a1 has them`];
    await servers.lose();
    await servers.reportVolume("a2", { unpacked: true });
    await servers.deploy(database);
    expect(listStakes()).toEqual(lastWrites);
    await servers.contact("a1", "reachable");
    await servers.reportVolume("a1", { leftovers: [`/volumes/${id}@aside-20270102T070000.000Z`] });
    expect(listStakes()).toEqual(lastWrites);
    await servers.reportVolume("a1", { leftovers: [`/volumes/${id}@replica`] });
    expect(listStakes()).toEqual([]);
  });

  it("keeps the work that has not chosen failover", async () => {
    const careful = service("ledger", `failover = false\n${withData(', max_loss = "1h"')}`);
    const servers = await Servers.running(failover + database + careful + service("clock", "singleton = true"));
    await servers.lose();
    expect([servers.promotions, servers.where("clock")]).toEqual([[id], ["a2 running"]]);
    expect(showFence(servers.world, "a1")).toMatchObject({ needsPerson: true, instances: ["ledger.0"] });
  });

  it("keeps an instance that began before its file had failover", async () => {
    const replicated = service("db", withData(', replicate_every = "15s", max_loss = "2m"'));
    const servers = await Servers.running(replicated);
    await servers.lose();
    await servers.deploy(failover + replicated);
    expect([servers.promotions, servers.where("db")]).toEqual([[], ["a1 unknown"]]);
  });

  it("is left although a workload that stays holds its fence", async () => {
    const servers = await Servers.running();
    servers.declare("probe", { type: "daemon" }, { stay: true });
    await servers.pass(3_000);
    expect(await servers.rehearse()).toMatchObject({ application: "shop", availability: "returns" });
    await servers.lose();
    expect([servers.promotions, showFence(servers.world, "a1").hold?.hold]).toEqual([[], "stay"]);
    await servers.pass(6_000);
    expect(servers.promotions).toEqual([id]);
  });

  it("gets the time that its software watchdog needs, anew after each return", async () => {
    const servers = await Servers.running();
    servers.reportAgent("a1", { level: 8, watchdog: { timeoutMs: 15_000, virtual: true } });
    for (const count of [0, 1]) {
      await servers.lose();
      await servers.pass(9_000);
      expect(servers.promotions).toHaveLength(count);
      await servers.pass(2_000);
      expect(servers.promotions).toHaveLength(count + 1);
      // The node is back before the replica has unpacked, so nothing is lost.
      await servers.contact("a1", "reachable");
      await servers.pass(3_000);
      expect(servers.where("db")).toEqual(["a1 running"]);
    }
  });

  it("is not left on a wait that began at an earlier loss", async () => {
    const servers = await Servers.running();
    servers.reportAgent("a1", { level: 8, watchdog: { timeoutMs: 15_000, virtual: true } });
    await servers.lose();
    const lostIndex = servers.world.get(agents, "a1")?.row.contactIndex;
    await servers.contact("a1", "reachable");
    await servers.lose();
    servers.must("AllowFailover", "a1", { lostIndex, waitedMs: 60_000 }, { name: "n1", role: "member" });
    expect(servers.events("AgentFailoverAllowed")).toEqual([]);
  });

  it.each(["LockFencing", "CancelFence"])("is not left after %s", async (command) => {
    const servers = await Servers.running();
    await servers.contact("a1", "suspected");
    await servers.order(command, "a1", { because: "it only reboots" });
    await servers.lose();
    expect([servers.promotions, showFence(servers.world, "a1").instances]).toEqual([[], ["db.0"]]);
  });

  it("waits for a person if more would be lost than was accepted, which an alert has said before", async () => {
    const servers = await Servers.running();
    expect(servers.finding(failoverUnready)).toBeNull();
    servers.copy = () => Promise.reject(new Error("no room"));
    await servers.pass(110_000);
    expect(servers.finding(failoverUnready)).toMatchObject({ summary: expect.stringContaining("too far behind: no room") });
    expect(await servers.rehearse()).toMatchObject({ availability: "waits" });
    await servers.lose();
    expect([servers.promotions, servers.why("db")?.join()]).toEqual([[], expect.stringContaining("aether volume promote")]);
  });
});

describe("the volumes of a group", () => {
  const other = "shop._app.uploads";
  const own = '{ name = "data", path = "data", size = "1GiB" }';
  const group = failover + uploads + service("db", `volumes = [${own}, ${mount}]`) + service("worker", `volumes = [${mount}]`);
  const nodesOf = (servers: Servers) => [id, other].map((each) => servers.world.get(volumes, each)?.row.node);

  /** The node is lost, `other` is unpacked, and the database's own volume finds no room. */
  async function halfUnpacked(): Promise<Servers> {
    const servers = await Servers.running(group);
    await servers.lose();
    await servers.reportVolume("a2", { unpacked: true }, other);
    await servers.reportVolume("a2", { unpacked: { fault: "there is no room" } });
    return servers;
  }

  it("stay together if one cannot be unpacked, and run on their node when it returns", async () => {
    const servers = await halfUnpacked();
    expect([nodesOf(servers), servers.promotions.length]).toEqual([["a1", "a1"], 2]);
    expect(servers.why("worker")?.join()).toContain("there is no room");
    expect(servers.finding(volumeWaits)).toMatchObject({
      summary: "volume shop/db.0.data cannot fail over from a1 to a2: there is no room",
      next: { when: expect.stringContaining("start a1 again") },
      alternatives: [{ command: "aether volume promote shop/db.0.data" }],
    });
    await servers.contact("a1", "reachable");
    await servers.pass(5_000);
    expect([servers.where("db"), servers.where("worker")]).toEqual([["a1 running"], ["a1 running"]]);
    expect(servers.events("VolumePromoted")).toEqual([]);
  });

  it.each([id, other])("are promoted in one entry when a person tries %s again", async (volume) => {
    const servers = await halfUnpacked();
    await servers.order("PromoteVolume", volume, { maxLossMs: 600_000 });
    await servers.reportVolume("a2", { unpacked: true });
    expect(servers.entries.filter((entry) => entry.some(({ type }) => type === "VolumePromoted"))).toHaveLength(1);
    expect([servers.where("db"), servers.where("worker")]).toEqual([["a2 running"], ["a2 running"]]);
  });

  it("that an earlier release has split are brought back to the node that has all their data", async () => {
    const servers = await halfUnpacked();
    servers.apply([VolumePromoted.of(other, { isFailover: true })]);
    await servers.contact("a1", "reachable");
    await servers.reportVolume("a1", { leftovers: [`/volumes/${other}@aside-20270101T000000.000Z`] }, other);
    expect(servers.finding(volumeWaits)).toMatchObject({
      next: { command: "aether volume restore shop/uploads --aside a1/20270101T000000.000Z" },
    });
    expect(servers.finding(failedOver, other)).toBeNull();
  });

  it("are not promised to fail over while the replicas' node lacks the room to unpack one", async () => {
    const servers = await Servers.running(group);
    await servers.reportVolume("a2", { lacksRoom: true });
    expect(servers.finding(failoverUnready)).toMatchObject({ summary: expect.stringContaining("a2 has no room to unpack") });
    expect(await servers.rehearse()).toMatchObject({
      availability: "waits",
      improvement: expect.stringContaining("node disk a2"),
    });
    await servers.reportVolume("a2", { lacksRoom: false });
    expect([servers.finding(failoverUnready), await servers.rehearse()]).toMatchObject([null, { availability: "returns" }]);
  });
});

it("without failover, an alert names why the copies of a replica fail", async () => {
  const servers = await Servers.running(service("db", withData(', replicate_every = "10s"')));
  expect(servers.finding(replicaFailing)).toBeNull();
  servers.copy = () => Promise.reject(new Error("it has too many files"));
  await servers.pass(20_000);
  expect(servers.finding(replicaFailing)).toMatchObject({
    summary: "volume shop/db.0.data is not copied: it has too many files",
  });
});

it("an alert names a forgotten lock", async () => {
  const servers = await Servers.running();
  await servers.order("LockFencing", "a1", { because: "it only reboots" });
  expect(servers.finding(failoverUnready)).toMatchObject({ summary: expect.stringContaining("a1 is locked") });
});

it("a rehearsal suggests failover, and then predicts it", async () => {
  const servers = await Servers.running(service("db", withData(', max_loss = "1h"')));
  expect(await servers.rehearse()).toMatchObject({
    availability: "waits",
    improvement: expect.stringContaining("shop failover"),
  });
  await servers.deploy(failover + database);
  await servers.pass(20_000);
  expect(await servers.rehearse()).toMatchObject({ verdict: "loses-data", availability: "returns", afterMs: 40_000 });
  servers.reportAgent("a1", { level: 8, watchdog: { timeoutMs: 15_000, virtual: true } });
  expect(await servers.rehearse()).toMatchObject({ afterMs: 50_000 });
});

describe('a database with failover = "0s"', () => {
  const noLoss = 'failover = "0s"\n';

  /** Its standby on a2 is in sync. */
  async function withStandby(text: string, volumeOf: (servers: Servers) => string = () => id): Promise<Servers> {
    const servers = new Servers();
    for (const node of ["a1", "a2"]) servers.reportAgent(node, { level: 9 });
    await servers.contact("a2", "suspected");
    await servers.deploy(text);
    const volume = volumeOf(servers);
    const postgres = { engine: "postgresql", version: "17", path: "" } as const;
    const state = {
      database: postgres,
      workload: "db",
      obstacle: null,
      log: { kind: "off" },
      needsBase: null,
      spans: [],
    } as const;
    const stamp = { epoch: { generation: 1, index: 1 }, boot: "boot", sequence: 1 };
    servers.apply([DatabaseFound.of(volume, { database: postgres }), DatabaseReported.of(volume, { stamp, state })]);
    await servers.contact("a2", "reachable");
    await servers.pass(20_000);
    for (const link of ["caught-up", "confirmed"]) await servers.reportStandby(link, volume);
    return servers;
  }

  it("is rehearsed without a loss while its standby is in sync, and with the rows since its release", async () => {
    const servers = await withStandby(noLoss + database);
    const rehearse = async (node: string) => (await rehearseOn(servers, [node])).losses[0];
    expect(await rehearse("a1")).toMatchObject({
      outcomes: [{ verdict: "returns", afterMs: 40_000 }],
      notes: expect.arrayContaining([expect.stringContaining("loses no row: its standby on a2")]),
    });
    expect((await rehearse("a2"))?.outcomes).toMatchObject([{ verdict: "returns", afterMs: 5_000 }]);
    await servers.reportStandby("lost");
    await servers.pass(120_000);
    expect(await rehearse("a1")).toMatchObject({
      outcomes: [{ verdict: "loses-data", availability: "waits" }],
      notes: expect.arrayContaining([expect.stringContaining("loses the rows of up to the last 2m")]),
    });
  });

  it("takes along a service that shares its volume, and that service's own volume", async () => {
    const own = '{ name = "dumps", path = "dumps", size = "1GiB" }';
    const text = noLoss + uploads + service("archiver", `volumes = [${mount}, ${own}]`) + service("db", `volumes = [${mount}]`);
    const sharedOf = (servers: Servers) => servers.world.by(volumes, "shortName", "uploads")[0]!.id;
    const servers = await withStandby(text, sharedOf);
    expect(servers.world.get(standbys, sharedOf(servers))?.row).toMatchObject({
      state: "promotable",
      instance: { workload: "db" },
    });
    await servers.order("SwitchToStandby", sharedOf(servers));
    await servers.pass(62_000);
    for (const volume of servers.promotions) await servers.reportVolume("a2", { unpacked: true }, volume);
    expect([servers.promotions.length, servers.where("db"), servers.where("archiver")]).toEqual([
      2,
      ["a2 running"],
      ["a2 running"],
    ]);
  });
});

describe("the setting", () => {
  it("makes the instance stop with its lease whatever the pool says, and leaves a service without data as it is", async () => {
    const servers = await Servers.running(database + service("web"));
    await servers.order("SetPool", "default", { pool: { ...defaultPool, whenCutOff: "run" } });
    const listWebPlacements = () => servers.events("PlacementMade").filter((event) => event.id.startsWith("web"));
    await servers.deploy(failover + database + service("web"));
    expect(servers.show("db").instances).toMatchObject([{ whenCutOff: "stop", state: "running" }]);
    expect(listWebPlacements()).toHaveLength(1);
  });

  it.each([
    ['failover = "30s"\n' + database, "or a time from 2m"],
    ['failover = "0s"\n' + service("db", withData(', max_loss = "1h"')), "above the loss that failover accepts"],
    [failover + service("db", withData(', driver = "shared"')), "only after a proven fence"],
    [failover + service("db", withData(', replicate_every = "90s"')), "does not cover replicate_every"],
    [failover + service("db", withData(', max_loss = "1h"')), "above the loss that failover accepts"],
    [
      '[[services]]\nname = "router"\nfailover = "2m"\nkind = "vm"\nimage = "/images/router.raw"\nnetwork = { name = "lan" }',
      "a bridged machine",
    ],
    [failover + service("db", 'singleton = true\nwhen_cut_off = "run"'), "failover = false"],
    [failover + service("db", withData('}, { name = "wal", path = "wal", size = "1GiB", driver = "zfs"')), "failover = false"],
    [uploads + service("db", `${failover}volumes = [${mount}]`) + service("web", `volumes = [${mount}]`), "fail over together"],
  ])("is refused where it could not keep its promise: %#", (text, why) => expect(() => new Servers().command(text)).toThrow(why));
});
