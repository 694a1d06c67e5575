/** The leader's side of the data that restores keep, and of the drain before a restore. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import { planRestore } from "@aether/core/internal/storage/backup/replaced-data";
import { listSnapshots } from "@aether/core/internal/storage/backup/target";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { VolumeRebound } from "@aether/core/internal/storage/volume/events";
import { describe, expect, it } from "vitest";
import { serviceText, servingSite } from "../../delivery/deployments/testing/site.ts";
import { MachineMarket } from "../../workloads/scheduler/testing/machines.ts";
import type { Market } from "../../workloads/scheduler/testing/market.ts";
import { ask, id, ordered, plain, policy, refusal, report, restore, running, shown, yearly } from "./testing/job-market.ts";

const hourMs = 3_600_000;
const keepAsOf = (m: Market, job: string) => m.world.get(volumeJobs, job)?.row.order?.keepAs;
const tasks = (m: Market) => ordered(m).map(({ row }) => row.task);

/** Resolves with the name of the kept snapshot. */
async function finish(m: Market, job: string, volumes = [id]): Promise<string> {
  const name = keepAsOf(m, job) ?? expect.unreachable();
  await report(m, job, { staged: true });
  await report(m, job, { outcome: { kept: { name, volumes } } });
  return name;
}

async function restored(volume: object = {}) {
  const m = await running({ schedule: yearly }, volume);
  return { m, name: await finish(m, await ask(m, restore)) };
}

describe("the data that a restore replaces", () => {
  it("is a snapshot for a day, and a removal that fails is tried again after an hour", async () => {
    const { m, name } = await restored();
    expect(listSnapshots(m.world, id)).toMatchObject([{ name, keptUntil: expect.any(Number) }]);
    await m.pass(24 * hourMs - 60_000);
    expect(tasks(m)).toEqual([]);
    await m.pass(120_000);
    expect(tasks(m)).toEqual([{ kind: "remove-snapshot", name }]);
    await report(m, ordered(m)[0]!.id, { outcome: { fault: "busy", snapshots: [name] } });
    expect(tasks(m)).toEqual([]);
    await m.pass(hourMs);
    await report(m, ordered(m)[0]!.id, { outcome: { snapshots: [] } });
    expect(listSnapshots(m.world, id)).toEqual([]);
  });

  it("stays when it is rolled back to, which keeps its own", async () => {
    const { m, name } = await restored();
    const second = await finish(m, await ask(m, { kind: "rollback", name }));
    expect(listSnapshots(m.world, id).map((snapshot) => snapshot.name)).toEqual([name, second]);
  });

  it.each([
    ["folder", { warnings: [{ name: "disk-full", why: "no space" }] }],
    ["zfs", { poolFaults: [{ key: "zfs", name: "tank", isLow: true, lostSnapshots: [] }] }],
  ])("on %s gives way when room runs short", async (driver, state) => {
    const { m, name } = await restored({ driver });
    m.reportAgent("a1", { ...state });
    await m.pass(5_000);
    expect(tasks(m)).toEqual([{ kind: "remove-snapshot", name }]);
  });

  it("holds up no migration", async () => {
    const migrate = (m: Market) => refusal(m, "MigrateVolume", "0000000a", { volume: id, to: "a2" });
    expect(migrate((await restored()).m)).toBe("ok");
    const m = new MachineMarket("a1");
    await m.runMachine("db", { backup: policy }, { volumes: [{ ...plain, path: "/", driver: "qcow2" }] });
    m.add("a2");
    await finish(m, await ask(m, restore));
    await m.order("StopWorkload", "db");
    expect(migrate(m)).toBe("ok");
  });

  it("is named by the plan", async () => {
    const m = await running();
    expect(planRestore(m.world, id)).toEqual({ replaces: "1 GiB on a1, no backup", whyNotKept: null });
  });

  it("must be kept, unless the plan has said that the last attempt lacked the room", async () => {
    const m = await running({ schedule: yearly }, {}, 9);
    m.apply([FeatureLevelRaised.of("home", { from: featureLevelOf(m.world), level: 9 })]);
    const mustKeep = (job: string) => m.world.get(volumeJobs, job)?.row.order?.mustKeep;
    const first = await ask(m, restore);
    expect(mustKeep(first)).toBe(true);
    const kept = { name: keepAsOf(m, first) ?? "", volumes: [], whyNot: "no room" };
    await report(m, first, { outcome: { fault: "no room", kept } });
    expect(planRestore(m.world, id)?.whyNotKept).toBe("a1 had no room for it at the last attempt");
    const second = await ask(m, restore);
    expect(mustKeep(second)).toBeUndefined();
    await finish(m, second);
    expect(planRestore(m.world, id)?.whyNotKept).toBeNull();
  });

  it("is kept on DRBD too", async () => {
    const m = await running();
    m.apply([VolumeRebound.of(id, { storage: { driver: "drbd" } })]);
    expect(planRestore(m.world, id)?.whyNotKept).toBeNull();
  });

  it("is not taken from what another node has left over", async () => {
    const m = await running();
    const job = await ask(m, { ...restore, node: "a2" });
    expect([shown(m, job).node, keepAsOf(m, job)]).toEqual(["a2", undefined]);
  });

  it("is kept on each disk of a reverted machine", async () => {
    const m = new MachineMarket("a1");
    const disks = ["pc.0.root", "pc.0.data"];
    await m.runMachine(
      "pc",
      {},
      {
        volumes: [
          { ...plain, name: "root", path: "/" },
          { ...plain, path: "/data" },
        ],
      },
    );
    await m.order("TakeVmSnapshot", "pc.0.one");
    const outcome = { snapshot: { name: "one", consistency: "snapshot" }, capture: { consistency: "quiesced", pauseMs: 9 } };
    await report(m, ordered(m)[0]!.id, { outcome });
    await m.order("RevertVm", "pc.0.one");
    const name = await finish(m, ordered(m)[0]!.id, disks);
    for (const disk of disks) expect(listSnapshots(m.world, disk).map((snapshot) => snapshot.name)).toEqual(["one", name]);
  });
});

it("a restore stops a service's only instance when it is drained, and a cancellation puts it back", async () => {
  const volumes = 'volumes = [{ name = "data", path = "data", size = "1GiB" }]';
  const backup = 'backup = { repository = "/backups", password = "${secrets:restic}" }';
  const site = await servingSite(serviceText(1, `${volumes}\n${backup}`).replace("instances = 4", "instances = 1"));
  site.busy.add(site.routing()!.sides[0]!.instances[0]!.id);
  async function stage(): Promise<string> {
    const job = await ask(site, { ...restore, from: "web.0.data" }, "web.0.data");
    await report(site, job, { staged: true });
    await site.pass(1_000);
    expect([site.routing()?.sides.flatMap(({ instances }) => instances), site.events("PlacementStopOrdered")]).toEqual([[], []]);
    return job;
  }
  const cancelled = await stage();
  await site.order("CancelVolumeJob", cancelled);
  await report(site, cancelled, { outcome: { fault: "it was cancelled" } });
  await site.pass(1_000);
  expect(site.split()).toBe("web 100% ×1");
  const job = await stage();
  site.busy.clear();
  await site.pass(2_000);
  expect(shown(site, job).state).toBe("swapping");
});
