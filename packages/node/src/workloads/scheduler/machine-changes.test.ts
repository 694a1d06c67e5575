/** Changes of a machine that runs, its further NICs and its replicated disks, under the real scheduler. */
import { beforeEach, describe, expect, it } from "vitest";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { imageUploaded, machineTemplate } from "@aether/core/internal/migration/vm/testing/machine";
import { nics } from "@aether/core/internal/workloads/network/state";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { MachineMarket } from "./testing/machines.ts";
import { memory, Market } from "./testing/market.ts";

const root = { name: "root", path: "/", sizeBytes: GiB, driver: "qcow2" } as const;
const machine = { ...machineTemplate, volumes: [root] };
const withRoot = (gib: number) => ({ volumes: [{ ...root, sizeBytes: gib * GiB }] });
let m: Market;

/** The nodes load at once what their successors need. */
async function run(changes: Partial<Template> = {}, fields: object = {}): Promise<void> {
  await m.order("DeclareWorkload", "db", { spec: specOf({}, { ...machine, ...changes }), ...fields });
  await loadSuccessors();
}

async function loadSuccessors(): Promise<void> {
  for (const { id, row } of Array.from(m.world.all(successors)))
    m.receipt(row.node, "ReportSuccessor", id, { index: row.chosen.index, fault: null });
  await m.pass();
}

const restarts = (): number => m.events("PlacementStopOrdered").length + m.events("PlacementRestartOrdered").length;
const rootBytes = () => m.world.get(volumes, "db.0.root")?.row.sizeBytes;

beforeEach(() => {
  m = new Market();
  expect(featureLevelOf(m.world)).toBeGreaterThanOrEqual(7);
  m.apply([imageUploaded]);
  m.join("a1");
});

describe("a machine that runs", () => {
  beforeEach(() => run());

  it("gets a larger disk and a longer grace without a restart", async () => {
    await run({ ...withRoot(5), stop: { signal: "SIGTERM", graceMs: 180_000 } });
    expect([restarts(), rootBytes(), m.world.count(successors)]).toEqual([0, 5 * GiB, 0]);
    expect(m.show("db")).toMatchObject({ state: "running", instances: [{ revision: 2 }] });
  });

  it("keeps its disk's size while its node has no room", async () => {
    await run(withRoot(500));
    expect([restarts(), rootBytes(), m.why("db")?.join()]).toEqual([0, GiB, expect.stringContaining("disk")]);
  });

  it("takes a deferred change at its next restart", async () => {
    await run(memory(2), { atNextRestart: true });
    await run(memory(3), { atNextRestart: true });
    expect([restarts(), m.show("db")]).toMatchObject([
      0,
      { state: "running", instances: [{ revision: 1, isUpdateDeferred: true }] },
    ]);
    await m.order("RestartWorkload", "db");
    await loadSuccessors();
    expect([restarts(), m.show("db").instances.map(({ revision, isUpdateDeferred }) => [revision, isUpdateDeferred])]).toEqual([
      1,
      [[3, undefined]],
    ]);
  });

  it("runs on when a deferred change is taken back, and then grows without a restart", async () => {
    await run(memory(2), { atNextRestart: true });
    await run();
    expect(m.show("db").instances[0]).not.toHaveProperty("isUpdateDeferred");
    await run(withRoot(2), { atNextRestart: true });
    expect([restarts(), rootBytes()]).toEqual([0, 2 * GiB]);
  });

  it("is restarted by a later change that is not deferred", async () => {
    await run(memory(2), { atNextRestart: true });
    await run({ ...memory(2), ...withRoot(2) });
    expect([restarts(), rootBytes()]).toEqual([1, 2 * GiB]);
  });

  it("is not ready while it is paused on a full disk", async () => {
    const [{ placement } = { placement: "" }] = m.show("db").instances;
    const state = { phase: "running", health: "unchecked", run: 1, restarts: 0, exit: null, message: "", host: "", ports: [] };
    m.receipt("a1", "ReportPlacement", placement, { ...state, unenforced: [], isPaused: true });
    expect(m.show("db")).toMatchObject({ state: "degraded", ready: 0 });
  });
});

it("a machine migrates with the revision that it runs, counts as ready on its arrival, and its change waits on", async () => {
  const site = new MachineMarket("a1");
  const placement = await site.runMachine("db", {}, machine);
  site.add("a2").lacks = { "machine-model:EPYC": "it is no EPYC" };
  const spec = specOf({}, { ...machine, ...memory(2), vm: { ...machine.vm!, cpuModel: "EPYC" } });
  await site.order("DeclareWorkload", "db", { spec, atNextRestart: true });
  const shown = new Set<string>();
  const { onEntry } = site;
  site.onEntry = () => void (onEntry(), shown.add(`${site.show("db").state} ${site.show("db").ready}`));
  await site.order("MigrateInstance", "0123abcd", { placement });
  await site.pass(5_000);
  expect(site.show("db").instances).toMatchObject([{ node: "a2", revision: 1, isUpdateDeferred: true }]);
  expect([...shown]).toEqual(["running 1"]);
});

describe("further NICs", () => {
  const withNics = (...further: { network: string; mac?: string }[]) => ({
    vm: { ...machineTemplate.vm!, network: { name: "lan" }, nics: further },
  });
  const macs = () =>
    m.show("db").instances.flatMap(({ nic, furtherNics = [] }) => [nic, ...furtherNics].map((each) => each?.mac));

  beforeEach(async () => {
    m.must("SetVmNetwork", "lan", { network: { interface: "br0", subnet: "192.0.2.0/24" } });
    m.must("SetVmNetwork", "dmz", { network: { interface: "br1", subnet: "198.51.100.0/24" } });
    await run(withNics({ network: "dmz" }, { network: "dmz", mac: "02:00:00:00:00:03" }));
  });

  it("keep their own MAC addresses through a stop, and give them up when they leave the file", async () => {
    const before = macs();
    expect([new Set(before).size, before[2]]).toEqual([3, "02:00:00:00:00:03"]);
    await m.order("StopWorkload", "db");
    await m.order("StartWorkload", "db");
    expect(macs()).toEqual(before);
    await run(withNics({ network: "dmz" }));
    expect([macs(), m.world.count(nics)]).toEqual([before.slice(0, 2), 2]);
  });

  it("hold their MAC addresses and their network, which their node must have", () => {
    const declare =
      (...further: Parameters<typeof withNics>) =>
      () =>
        m.declare("other", {}, { ...machine, ...withNics(...further) });
    expect(declare({ network: "lan", mac: "02:00:00:00:00:03" })).toThrow("another instance has");
    expect(declare({ network: "wan" })).toThrow("there is no network wan");
    expect(() => m.must("RemoveVmNetwork", "dmz")).toThrow("db.0 is in network dmz");
    expect(() => m.must("SetVmNetwork", "dmz", { network: { interface: "br2", subnet: "198.51.100.0/24" } })).toThrow(
      "db runs in",
    );
    expect(JSON.stringify(m.questions)).toContain("network:br1:");
  });
});

describe("replicated disks", () => {
  const replication = { everyMs: 60_000, maxPauseMs: 5_000 };
  const data = { ...root, name: "data", path: "" };
  const disks = [root, data].map((disk) => ({ ...disk, replication }));
  const ids = ["db.0.root", "db.0.data"];
  const rows = () => ids.map((id) => m.world.get(volumes, id)!.row);

  async function unpack(id: string): Promise<void> {
    m.receipt("a2", "ReportVolume", id, { index: m.world.get(volumes, id)?.row.index, leftovers: [], unpacked: true });
    await m.pass();
  }

  async function loseNode(): Promise<void> {
    await m.contact("a1", "lost");
    await m.order("ConfirmFence", "a1", { because: "unplugged" });
  }

  beforeEach(async () => {
    await run({ singleton: true, volumes: disks });
    for (const node of ["a2", "a3"]) m.join(node);
    await m.pass(20_000);
  });

  it("are all or none of a machine's", async () => {
    await expect(run({ singleton: true, volumes: [disks[0]!, data] })).rejects.toThrow("replicated together");
  });

  it("go to one node, and are copied as one moment or not at all", async () => {
    const [first, second] = rows().map(({ replica }) => replica);
    expect([first?.node, first?.copy?.asOf]).toEqual([second?.node, expect.any(Number)]);
    expect(first?.copy).toEqual(second?.copy);
    let calls = 0;
    m.copy = () => (calls++ % 2 === 0 ? Promise.resolve({ afterMs: 0, bytes: 1 }) : Promise.reject(new Error("no room")));
    await m.pass(70_000);
    expect(rows().map(({ replica, fault }) => [replica?.copy, fault])).toEqual(ids.map(() => [first?.copy, "no room"]));
  });

  it("all stay on their node if that returns halfway through their promotion", async () => {
    await loseNode();
    await m.order("PromoteVolume", "db.0.data", { maxLossMs: 1e9 });
    await unpack("db.0.root");
    await m.contact("a1", "reachable");
    m.must("ReviewFences", "a1", { names: ["a1"] }, memberOf("n1"));
    await m.pass();
    expect([m.where("db"), rows().map(({ node }) => node)]).toEqual([["a1 running"], ["a1", "a1"]]);
    expect(rows().map(({ promotion }) => promotion)).toEqual([null, null]);
  });

  it("are not promoted while a new disk has no copy", async () => {
    m.copy = () => Promise.reject(new Error("no room"));
    await run({ singleton: true, volumes: [...disks, { ...data, name: "log", replication }] });
    await loseNode();
    expect(() => m.must("PromoteVolume", "db.0.root", { maxLossMs: 1e9 })).toThrow("no copy of db.0.log");
  });
});
