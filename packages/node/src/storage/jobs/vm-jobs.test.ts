/** Snapshots, reverts and clones of machines: the real rules and controllers, with nodes that report what the test says. */
import { showSnapshot } from "@aether/core/internal/storage/backup/sets/machine/snapshot-routes";
import { vmSnapshots } from "@aether/core/internal/storage/vm-snapshot/state";
import { showJob } from "@aether/core/internal/storage/backup/show";
import { listSnapshots } from "@aether/core/internal/storage/backup/target";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { findUsers } from "@aether/core/internal/workloads/artifact/state";
import { imageUploaded, machineTemplate } from "@aether/core/internal/migration/vm/testing/machine";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { describe, expect, it } from "vitest";
import { MachineMarket } from "../../workloads/scheduler/testing/machines.ts";

const root = { name: "root", path: "/", sizeBytes: GiB, driver: "qcow2" } as const;
const data = { name: "data", path: "/data", sizeBytes: GiB, driver: "folder" } as const;
const disks = ["pc.0.root", "pc.0.data"];
const qemu = { engine: "qemu", machine: "q35", balloon: false } as const;
const more = { resources: { cpuMillis: 2_000, memoryBytes: GiB, diskBytes: 0 } };
const taken = { snapshot: { name: "one", consistency: "snapshot" }, capture: { consistency: "quiesced", pauseMs: 9 } };

async function running(spec: Partial<WorkloadSpec> = {}, template: Partial<Template> = {}): Promise<MachineMarket> {
  const m = new MachineMarket("a1");
  if (spec.tenant !== undefined) m.must("SetTenant", spec.tenant, { tenant: { vlan: null, quota: {} } });
  await m.runMachine("pc", spec, { volumes: [root, data], ...template });
  return m;
}

async function withSnapshot(...given: Parameters<typeof running>): Promise<MachineMarket> {
  const m = await running(...given);
  await m.order("TakeVmSnapshot", "pc.0.one");
  await report(m, { outcome: taken });
  return m;
}

const ordered = (m: MachineMarket) => m.world.by(volumeJobs, "view", "a1");
const lastJob = (m: MachineMarket) =>
  [...m.world.all(volumeJobs)].toSorted((a, b) => b.row.requested.index - a.row.requested.index)[0]!;
const namesOn = (m: MachineMarket) => disks.map((disk) => listSnapshots(m.world, disk).map(({ name }) => name));
const templateOf = (m: MachineMarket, name = "pc") => m.show(name).spec.template;

async function report(m: MachineMarket, state: object): Promise<void> {
  const [{ id, row }] = ordered(m) as [ReturnType<typeof lastJob>];
  m.receipt("a1", "ReportVolumeJob", id, { index: row.order?.index, ...state });
  await m.pass();
}

function refusal(m: MachineMarket, type: string, id: string, fields = {}, actor = operator): string {
  const answer = m.try({ type, id, ...fields }, actor);
  return answer.ok ? "ok" : `${answer.rejection.message}; ${answer.rejection.hint}`;
}

describe("a snapshot", () => {
  it("of a machine whose update waits for its restart has the disks and the template that it runs with", async () => {
    const m = await running();
    const { spec } = m.show("pc");
    const next = {
      ...spec,
      template: { ...spec.template, ...more, volumes: [root, data, { ...data, name: "log", path: "/log" }] },
    };
    await m.order("DeclareWorkload", "pc", { spec: next, atNextRestart: true });
    await m.order("TakeVmSnapshot", "pc.0.one");
    await report(m, { outcome: taken });
    expect(m.world.get(vmSnapshots, "pc.0.one")?.row).toMatchObject({ disks, template: spec.template });
  });

  it("is one job that holds all disks", async () => {
    const m = await running();
    await m.order("TakeVmSnapshot", "pc.0.one");
    await m.order("RequestVolumeJob", "pc.0.data", { task: { kind: "snapshot", name: "alone" } });
    expect(ordered(m).map(({ row }) => row.order?.disks?.map(({ volume }) => volume))).toEqual([disks]);
    await report(m, { outcome: taken });
    expect([namesOn(m), m.world.get(vmSnapshots, "pc.0.one")?.row.template]).toEqual([[["one"], ["one"]], templateOf(m)]);
    expect(refusal(m, "TakeVmSnapshot", "pc.0.alone")).toContain("pc.0.data has a snapshot alone already");
  });

  it("waits for a migration, also of a machine on shared storage", async () => {
    const m = await running({}, { singleton: true, volumes: [{ ...root, driver: "shared" }] });
    m.add("a2");
    m.arrival = { state: "prepared" };
    await m.order("MigrateInstance", "0000000a", { placement: m.show("pc").instances[0]?.placement });
    await m.order("TakeVmSnapshot", "pc.0.one");
    expect(showJob(m.world, lastJob(m)).waiting).toMatch(/^migration .* comes first$/);
  });

  it("is refused where it would not hold the whole machine", async () => {
    const m = await running({}, { volumes: [data] });
    await m.run("web");
    expect(refusal(m, "TakeVmSnapshot", "pc.0.one")).toMatch(/root disk of pc is no volume.*path = "\/"/);
    expect(refusal(m, "TakeVmSnapshot", "web.0.one")).toContain("no virtual machine");
    const spec = specOf({}, { ...machineTemplate, volumes: [root, data] });
    m.must("DeclareWorkload", "pc", { spec, confirmVolumes: ["pc.0.root"] });
    expect(refusal(m, "TakeVmSnapshot", "pc.0.one")).toContain("being updated");
    await m.pass();
    expect(refusal(m, "TakeVmSnapshot", "pc.7.one")).toContain("has not run with the volume pc.7.root");
  });

  it("gets no definition that has changed meanwhile, and its disks' snapshots can still be removed", async () => {
    const m = await running();
    await m.order("TakeVmSnapshot", "pc.0.one");
    await m.runMachine("pc", {}, { volumes: [root, data], ...more });
    await report(m, { outcome: taken });
    expect([lastJob(m).row.state, m.world.count(vmSnapshots), namesOn(m)]).toEqual(["failed", 0, [["one"], ["one"]]]);
  });

  it("is removed only from all disks, needs no image, and ends with its workload", async () => {
    const m = await withSnapshot();
    const removal = { task: { kind: "remove-snapshot", name: "one" } };
    expect(refusal(m, "RequestVolumeJob", "pc.0.data", removal)).toContain("aether workload snapshot remove pc.0 one");
    expect(findUsers(m.world, imageUploaded.id)).toEqual([]);
    await m.order("RemoveVmSnapshot", "pc.0.one");
    expect(refusal(m, "RevertVm", "pc.0.one")).toContain("comes first");
    await report(m, { outcome: {} });
    expect([namesOn(m), m.world.count(vmSnapshots)]).toEqual([[[], []], 0]);
    await m.order("TakeVmSnapshot", "pc.0.one");
    await report(m, { outcome: taken });
    await m.order("RemoveWorkload", "pc", { purge: true, volumes: true });
    expect(showSnapshot(m.world, m.world.get(vmSnapshots, "pc.0.one")!, templateOf(m)).unusable).toBe(
      "pc.0.root no longer has it",
    );
    for (const id of disks) m.receipt("a1", "ReportVolume", id, { deleted: m.world.get(volumes, id)?.row.index });
    await m.pass();
    expect([m.world.count(workloads), m.world.count(vmSnapshots)]).toEqual([0, 0]);
  });
});

describe("a revert", () => {
  it("stops the machine only when its copies are ready, and commits disks and definition in one entry", async () => {
    const m = await withSnapshot();
    const before = templateOf(m);
    await m.runMachine("pc", {}, { volumes: [root, { ...data, sizeBytes: 2 * GiB }], ...more });
    await m.order("RevertVm", "pc.0.one");
    expect([m.where("pc"), templateOf(m).resources]).toEqual([["a1 running"], more.resources]);
    await report(m, { staged: true });
    expect(m.entries.find((entry) => entry.some(({ type }) => type === "VolumeJobSwapOrdered"))?.map(({ type }) => type)).toEqual(
      ["VolumeRestored", "VolumeRestored", "VmRevertBegun", "WorkloadDeclared", "VolumeJobSwapOrdered"],
    );
    expect(m.why("pc")?.join()).toContain("being restored");
    await report(m, { outcome: {} });
    expect([m.where("pc"), templateOf(m)]).toEqual([
      ["a1 running"],
      { ...before, volumes: [root, { ...data, sizeBytes: 2 * GiB }] },
    ]);
  });

  it("that fails before its commit changes nothing; after it the machine stays off until a revert is complete", async () => {
    const m = await withSnapshot();
    await m.order("RevertVm", "pc.0.one");
    await report(m, { outcome: { fault: "no room" } });
    expect([m.where("pc"), m.events("PlacementMade").length]).toEqual([["a1 running"], 1]);
    await m.order("RevertVm", "pc.0.one");
    await report(m, { staged: true });
    await report(m, { outcome: { fault: "the disk is broken" } });
    expect([m.events("PlacementMade").length, m.why("pc")?.join()]).toEqual([
      1,
      expect.stringContaining("restore pc.0 --snapshot one"),
    ]);
    expect(refusal(m, "TakeVmSnapshot", "pc.0.two")).toContain("being reverted");
    await m.order("RevertVm", "pc.0.one");
    await report(m, { staged: true });
    await report(m, { outcome: {} });
    expect(m.where("pc")).toEqual(["a1 running"]);
  });

  it("changes no definition that other instances share", async () => {
    const m = await withSnapshot();
    await m.runMachine("pc", { replicas: 2 }, { volumes: [root, data], ...more });
    expect(refusal(m, "RevertVm", "pc.0.one")).toContain("--keep-definition");
    await m.order("RevertVm", "pc.0.one", { keepDefinition: true });
    await report(m, { staged: true });
    expect([lastJob(m).row.state, templateOf(m).resources]).toEqual(["swapping", more.resources]);
  });
});

describe("a clone", () => {
  it("starts with its own volumes when they are complete, without its source's port, while the source runs on", async () => {
    const vm = { ...qemu, networkConfig: "version: 2" };
    const m = await withSnapshot({}, { vm, ports: [{ name: "ssh", protocol: "tcp", host: 2222 }] });
    await m.order("CloneVm", "pc.0.one", { workload: "copy" });
    await report(m, { staged: true });
    expect([m.where("pc"), m.where("copy")]).toEqual([["a1 running"], []]);
    await report(m, { outcome: {} });
    expect([m.where("copy"), m.events("PlacementStopOrdered")]).toEqual([["a1 running"], []]);
    expect(m.world.get(volumes, "copy.0.root")?.row).toMatchObject({ used: true, driver: "qcow2" });
    expect([templateOf(m, "copy").ports, templateOf(m, "copy").vm]).toEqual([[{ name: "ssh", protocol: "tcp", to: 2222 }], qemu]);
    expect(refusal(m, "CloneVm", "pc.0.one", { workload: "copy" })).toContain("is taken");
  });

  it("of a template is linked unless it is to be full, and needs no image", async () => {
    const m = await running();
    m.reportAgent("a1", { level: 8 });
    await m.order("TakeVmSnapshot", "pc.0.one", { isTemplate: true });
    await report(m, { outcome: taken });
    expect(m.world.get(vmSnapshots, "pc.0.one")?.row.isTemplate).toBe(true);
    await m.order("DeleteArtifact", imageUploaded.id);
    await m.order("CloneVm", "pc.0.one", { workload: "copy" });
    expect(lastJob(m).row.vm).toMatchObject({ isTemplate: true, clone: { isLinked: true } });
    await report(m, { staged: true });
    await report(m, { outcome: {} });
    expect(m.where("copy")).toEqual(["a1 running"]);
    await m.order("CloneVm", "pc.0.one", { workload: "full", full: true });
    expect(lastJob(m).row.vm?.clone).not.toHaveProperty("isLinked");
  });

  it("has a copy of a standalone volume that its source's file names", async () => {
    const m = new MachineMarket("a1");
    await m.order("CreateVolume", "shelf", { sizeBytes: GiB, driver: "folder" });
    await m.runMachine("pc", {}, { volumes: [{ ...data, volume: "shelf" }, root] });
    await m.order("TakeVmSnapshot", "pc.0.one");
    await report(m, { outcome: taken });
    await m.order("CloneVm", "pc.0.one", { workload: "copy" });
    expect(lastJob(m).row.vm).toMatchObject({ disks: ["shelf", "pc.0.root"], clone: { disks: ["copy.0.data", "copy.0.root"] } });
    await report(m, { staged: true });
    await report(m, { outcome: {} });
    expect([m.where("pc"), m.where("copy")]).toEqual([["a1 running"], ["a1 running"]]);
  });

  it("that fails, or finds no room, leaves no workload", async () => {
    const m = await withSnapshot();
    await m.order("CloneVm", "pc.0.one", { workload: "copy" });
    await report(m, { outcome: { fault: "no" } });
    m.box("a1").offer = { ...m.box("a1").offer, diskBytes: { total: 4 * GiB, outside: 0 } };
    await m.order("CloneVm", "pc.0.one", { workload: "copy" });
    expect([lastJob(m).row.outcome.fault, m.world.get(workloads, "copy")]).toEqual([
      expect.stringContaining("no room"),
      undefined,
    ]);
    expect(m.events("PlacementMade")).toHaveLength(1);
  });
});

it("a tenant's machines are its own, and their snapshots and clones count against its quota", async () => {
  const m = await withSnapshot({ tenant: "shop" });
  const stranger = { ...operator, name: "eve@other" };
  for (const type of ["TakeVmSnapshot", "RevertVm", "RemoveVmSnapshot", "CloneVm"])
    expect(refusal(m, type, "pc.0.one", type === "CloneVm" ? { workload: "copy" } : {}, stranger)).toContain("no workload pc");
  m.must("SetTenant", "shop", { tenant: { vlan: null, quota: { diskBytes: 6.5 * GiB } } });
  expect(refusal(m, "TakeVmSnapshot", "pc.0.two")).toContain("would hold 7");
  m.must("SetTenant", "shop", { tenant: { vlan: null, quota: { diskBytes: 4.5 * GiB } } });
  expect(refusal(m, "CloneVm", "pc.0.one", { workload: "copy" })).toContain("would hold 5");
});

it.each([{}, { volume: "shelf" }])(
  "the key of a stored TPM is neither replaced nor removed by mistake: %j",
  async (standalone) => {
    const m = new MachineMarket("a1");
    m.must("SetSecret", "pc/tpm", { sealed: sealedSample("A") });
    if (standalone.volume !== undefined) await m.order("CreateVolume", standalone.volume, { sizeBytes: GiB });
    const vm = { ...qemu, tpm: true, tpmKey: "${secrets:pc/tpm}" } as const;
    await m.runMachine("pc", {}, { vm, volumes: [{ ...data, path: "/", ...standalone }] });
    await m.order("RemoveWorkload", "pc");
    const other = { sealed: sealedSample("B") };
    expect(refusal(m, "SetSecret", "pc/tpm", other)).toContain("is the tpm_key");
    expect(refusal(m, "RemoveSecret", "pc/tpm", { force: false })).toContain("is the tpm_key");
    m.must("RemoveSecret", "pc/tpm", { force: true });
    m.must("SetSecret", "pc/tpm", other);
  },
);
