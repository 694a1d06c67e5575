/** Backups and restores of whole machines: the real rules and controllers, with nodes that report what the test says. */
import { ClusterConfigured } from "@aether/core/internal/cluster/cluster/events";
import { buildBidRequest } from "@aether/core/internal/storage/backup/dispatch";
import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { machineTemplate } from "@aether/core/internal/migration/vm/testing/machine";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import type { BackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { firmwareVolumes } from "@aether/core/internal/workloads/spec/firmware";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { describe, expect, it } from "vitest";
import { MachineMarket } from "../../workloads/scheduler/testing/machines.ts";
import { everyMinute, ordered, policy, refusal, report, repository } from "./testing/job-market.ts";

const root = { name: "root", path: "/", sizeBytes: GiB, driver: "qcow2" } as const;
const data = { name: "data", path: "/data", sizeBytes: GiB, driver: "folder" } as const;
const disks = ["pc.0.root", "pc.0.data"];
const backup = "b359aec7";
const made = (id: string) => ({ outcome: { backup: { id, bytes: 1, addedBytes: 1, consistency: "frozen" } } });
const more = { resources: { cpuMillis: 2_000, memoryBytes: GiB, diskBytes: 0 } };
const definition = specOf({ backup: policy }, { ...machineTemplate, volumes: [root, data] });

const cluster = (): MachineMarket => new MachineMarket("a1");

async function running(changes: Partial<BackupPolicy> = {}, spec: Partial<WorkloadSpec> = {}) {
  const m = cluster();
  if (spec.tenant !== undefined) m.must("SetTenant", spec.tenant, { tenant: { vlan: null, quota: {} } });
  await m.runMachine("pc", { ...spec, backup: { ...policy, ...changes } }, { volumes: [root, data] });
  return m;
}

const openJob = (m: MachineMarket, node = "a1") => ordered(m, node)[0]!;
const answer = (m: MachineMarket, state: object, node = "a1") => report(m, openJob(m, node).id, state);
const backupsOn = (m: MachineMarket) => disks.map((disk) => catalogOf(m.world, disk).backups.map(({ id }) => id));
const liveOn = (m: MachineMarket, name = "pc") =>
  m.show(name).instances.flatMap(({ node, state }) => (state === "running" ? node : []));

async function stage(m: MachineMarket, node = "a1"): Promise<void> {
  await answer(m, { staged: true }, node);
  await m.pass(2_000);
  expect(openJob(m, node).row.state).toBe("swapping");
}

it("a machine's restore that was agreed to for a dead node is refused once that node answers", async () => {
  const m = await running();
  const plannedVolumes = [{ volume: "pc.0.data", staysOn: "a1" }];
  expect(refusal(m, "RestoreVm", "pc.0", { backup, plannedVolumes })).toContain("pc.0.data is available again");
});

describe("a machine's backup", () => {
  it("has the disks and the definition that the machine runs with, while an update waits for its restart", async () => {
    const m = await running();
    const { spec } = m.show("pc");
    const next = { ...spec, template: { ...spec.template, ...more } };
    await m.order("DeclareWorkload", "pc", { spec: next, atNextRestart: true });
    await m.order("BackUpVm", "pc.0");
    expect([openJob(m).row.vm?.disks, openJob(m).row.order?.definition]).toEqual([disks, spec]);
  });

  it("is one job with the definition, is in each disk's catalog, and leaves them with its upkeep", async () => {
    const m = await running();
    await m.order("BackUpVm", "pc.0");
    const { row } = openJob(m);
    expect([row.vm?.disks, row.order?.definition]).toEqual([disks, m.show("pc").spec]);
    await answer(m, made("11111111"));
    expect(openJob(m).row).toMatchObject({ task: { kind: "verify", upkeep: true }, vm: { instance: "pc.0" } });
    await answer(m, { outcome: { verifiedPercent: 10 } });
    await m.order("BackUpVm", "pc.0");
    await answer(m, made("22222222"));
    expect(backupsOn(m)).toEqual(disks.map(() => ["11111111", "22222222"]));
    await answer(m, { outcome: { backups: [{ id: "22222222", at: 1, bytes: null, consistency: "frozen", machine: "pc.0" }] } });
    expect(backupsOn(m)).toEqual([["22222222"], ["22222222"]]);
  });

  it.for([
    ["all disks in one job", {}, [disks]],
    ["the disks that the file names", { volumes: ["data"] }, [["pc.0.data"]]],
  ] as const)("by a schedule has %s", async ([, changes, expected]) => {
    const m = await running({ schedule: everyMinute, ...changes });
    await m.pass(61_000);
    expect([...m.world.all(volumeJobs)].map(({ row }) => row.vm?.disks)).toEqual(expected);
  });

  it.for([
    ["root", ["root", "firmware"]],
    ["data", ["data"]],
  ] as const)("by a schedule for %s has the firmware's state only with the root disk", async ([name, expected]) => {
    const m = cluster();
    const machine = { vm: { ...machineTemplate.vm!, firmware: "uefi" }, volumes: [root, data] } as const;
    const template = { ...machine, volumes: [root, data, ...firmwareVolumes(machine)] };
    await m.runMachine("pc", { backup: { ...policy, schedule: everyMinute, volumes: [name] } }, template);
    await m.pass(61_000);
    expect([...m.world.all(volumeJobs)].map(({ row }) => row.vm?.names)).toEqual([expected]);
  });

  it("by a schedule goes on while an update that drops the first disk waits", async () => {
    const m = cluster();
    await m.runMachine("pc", { backup: { ...policy, schedule: everyMinute } }, { volumes: [data, root] });
    const { spec } = m.show("pc");
    const next = { ...spec, template: { ...spec.template, volumes: [root] } };
    await m.order("DeclareWorkload", "pc", { spec: next, atNextRestart: true, confirmVolumes: ["pc.0.data"] });
    await m.pass(61_000);
    expect(ordered(m).map(({ row }) => row.vm?.disks)).toEqual([disks]);
  });

  it("needs a repository and a machine", async () => {
    const m = await running();
    await m.runMachine("bare", {}, { volumes: [root] });
    await m.run("web");
    expect(refusal(m, "BackUpVm", "bare.0")).toContain("has no repository");
    expect(refusal(m, "BackUpVm", "web.0")).toContain("no virtual machine");
  });
});

describe("a restore in place", () => {
  it("stops the machine when all disks are staged, and starts it with the backup's definition", async () => {
    const m = await running();
    await m.order("RestoreVm", "pc.0", { backup, template: { ...definition.template, ...more, volumes: [root] } });
    expect([liveOn(m), m.show("pc").spec.template.resources.cpuMillis === 2_000]).toEqual([["a1"], false]);
    await stage(m);
    expect([liveOn(m), m.show("pc").spec.template]).toMatchObject([[], { ...more, volumes: [root, data] }]);
    await answer(m, { outcome: {} });
    await m.pass(2_000);
    expect(liveOn(m)).toEqual(["a1"]);
  });

  it("from an older backup shows in the catalog of each disk", async () => {
    const m = await running();
    await m.order("BackUpVm", "pc.0");
    await answer(m, made("11111111"));
    await answer(m, { outcome: {} });
    await m.order("RestoreVm", "pc.0", { backup });
    await stage(m);
    await answer(m, { outcome: {} });
    expect(disks.map((disk) => showCatalog(m.world, disk).restoredAt)).toEqual([expect.any(Number), expect.any(Number)]);
  });

  it("from an older backup ends with one backup of all disks", async () => {
    const m = await running();
    m.reportAgent("a1", { level: 9 });
    for (const id of [backup, "11111111"]) {
      await m.order("BackUpVm", "pc.0");
      await answer(m, made(id));
      await answer(m, { outcome: {} });
    }
    await m.order("RestoreVm", "pc.0", { backup });
    expect(openJob(m).row.order?.timeline).toEqual(disks.map((volume) => ({ volume, last: "11111111", newest: backup })));
    await stage(m);
    await answer(m, { outcome: {} });
    await m.pass(5_000);
    expect(openJob(m).row).toMatchObject({ task: { kind: "backup", afterRestore: true }, vm: { disks } });
    await answer(m, made("22222222"));
    expect([backupsOn(m).map((ids) => ids.at(-1)), ordered(m)]).toEqual([["22222222", "22222222"], []]);
  });

  it("takes all disks to another node", async () => {
    const m = await running();
    m.add("a2");
    m.reportAgent("a2", { level: 8 });
    await m.order("RestoreVm", "pc.0", { backup, node: "a2" });
    await m.pass(2_000);
    await stage(m, "a2");
    await answer(m, { outcome: {} }, "a2");
    await m.pass(2_000);
    expect([disks.map((disk) => m.world.get(volumes, disk)?.row.node), liveOn(m)]).toEqual([["a2", "a2"], ["a2"]]);
  });

  it("is refused on another node if the backup lacks a disk, because the machine could start on neither", async () => {
    const m = await running();
    m.add("a2");
    m.reportAgent("a2", { level: 8 });
    expect(refusal(m, "RestoreVm", "pc.0", { backup, names: ["root"], node: "a2" })).toContain("pc.0.data, which stays on a1");
    await m.order("RestoreVm", "pc.0", { backup, names: ["root"], node: "a1" });
    expect(openJob(m).row.vm?.names).toEqual(["root"]);
  });

  it.for(["restored again", "cancelled"])("that fails in the swap keeps the machine off until it is %s", async (way) => {
    const m = await running();
    await m.order("RestoreVm", "pc.0", { backup });
    await stage(m);
    const torn = openJob(m).id;
    await answer(m, { outcome: { fault: "the disk broke" } });
    await m.order("RestoreVm", "pc.0", { backup });
    await answer(m, { outcome: { fault: "the repository is away" } });
    await m.order("BackUpVm", "pc.0");
    await m.pass(5_000);
    expect([liveOn(m), ordered(m), JSON.stringify(m.show("pc"))]).toEqual([[], [], expect.stringContaining("two moments")]);

    if (way === "cancelled") await m.order("CancelVolumeJob", torn);
    else {
      await m.order("RestoreVm", "pc.0", { backup });
      await stage(m);
      await answer(m, { outcome: {} });
    }
    await m.pass(5_000);
    expect(liveOn(m)).toEqual(["a1"]);
  });

  it("is refused for a disk that the machine no longer has", async () => {
    const m = await running();
    expect(refusal(m, "RestoreVm", "pc.0", { backup, names: ["root", "logs"] })).toContain("no longer has the volume logs");
  });
});

describe("a restore as a new workload", () => {
  const request = { from: "pc.0", backup, definition };

  it("starts it only when all disks are back, without the first image that the cluster lacks", async () => {
    const m = cluster();
    const image = { digest: `sha256:${"f".repeat(64)}`, name: "gone.raw" };
    await m.order("RestoreVmAs", "pc", {
      ...request,
      definition: { ...definition, template: { ...definition.template, image } },
    });
    await m.pass(2_000);
    expect(openJob(m).row.order).toMatchObject({ policy: { repository }, disks: disks.map((volume) => ({ volume })) });
    await stage(m);
    expect([liveOn(m), m.show("pc").spec.template.image]).toEqual([[], undefined]);
    await answer(m, { outcome: {} });
    await m.pass(2_000);
    expect(liveOn(m)).toEqual(["a1"]);
  });

  it("reads the source's repository below the cluster's address, and backs up into its own", async () => {
    const m = cluster();
    m.reportAgent("a1", { level: 9 });
    const section = { repository: "/default", password: repository.password };
    m.apply([ClusterConfigured.of("home", { configuration: { volume_backup: section } })]);
    const names = () => openJob(m).row.order?.storage?.repositories.map(({ name }) => name);
    await m.runMachine("pc", {}, { volumes: [root, data] });
    await m.order("BackUpVm", "pc.0");
    await answer(m, made(backup));
    await answer(m, { outcome: {} });
    await m.order("RestoreVmAs", "copy", { ...request, definition: m.show("pc").spec });
    await m.pass(2_000);
    expect(names()).toEqual(["workload.pc"]);
    await stage(m);
    await answer(m, { outcome: {} });
    await m.order("BackUpVm", "copy.0");
    expect(names()).toEqual(["workload.copy"]);
  });

  it("asks no node for a file in place of a secret that the cluster has", async () => {
    const m = cluster();
    m.must("SetSecret", "token", { sealed: sealedSample("A") });
    const template = { ...definition.template, environment: { TOKEN: "${secrets:token}" } };
    await m.order("RestoreVmAs", "pc", { ...request, definition: { ...definition, template } });
    const [job] = m.world.all(volumeJobs);
    expect(buildBidRequest(m.world, job!).needs).not.toContain("secret:token");
  });

  it("says why it has failed, never starts it, and leaves no workload when it is cancelled", async () => {
    const m = await running();
    await m.order("RestoreVmAs", "copy", request);
    await m.pass(2_000);
    const { id } = openJob(m);
    await answer(m, { outcome: { fault: "the backup is damaged" } });
    await m.pass(5_000);
    expect([liveOn(m, "copy"), JSON.stringify(m.show("copy"))]).toEqual([[], expect.stringContaining("the backup is damaged")]);
    await m.order("CancelVolumeJob", id);
    await m.pass(2_000);
    expect([m.world.get(workloads, "copy"), liveOn(m)]).toEqual([undefined, ["a1"]]);
    expect(refusal(m, "RestoreVmAs", "pc", request)).toContain("is taken");
  });

  it("gives a tenant's people only their own machines, and no repository of their choice", async () => {
    const m = await running({}, { tenant: "acme" });
    m.must("SetTenant", "other", { tenant: { vlan: null, quota: {} } });
    const stranger = { name: "eve@other", role: "operator" } as const;
    expect(refusal(m, "RestoreVmAs", "stolen", request, stranger)).toContain("no repository is known");
    expect(refusal(m, "RestoreVm", "pc.0", { backup }, stranger)).toContain("not_found");
    expect(refusal(m, "OpenVmRepository", "reader", { repository }, stranger)).toContain("forbidden");
  });

  it("can read a repository that no workload names, and runs nothing for that", async () => {
    const m = cluster();
    await m.order("OpenVmRepository", "reader", { repository });
    await m.order("RequestVolumeJob", "reader.0.none", { task: { kind: "list", from: "pc.0.all-disks" } });
    await m.pass(2_000);
    expect([openJob(m).row.order?.policy.repository, liveOn(m, "reader"), m.world.count(volumes)]).toEqual([repository, [], 0]);
  });
});
