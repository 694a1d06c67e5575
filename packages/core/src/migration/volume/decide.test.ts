import { describe, expect, it } from "vitest";
import { AgentRevoked } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import type { Command } from "../../kernel/command.ts";
import { buildBidRequest } from "../../storage/backup/dispatch.ts";
import { VolumeSnapshotsListed } from "../../storage/backup/events.ts";
import { listSnapshots } from "../../storage/backup/target.ts";
import { keptByRestore } from "../../storage/backup/testing/kept-data.ts";
import { volumeJobs } from "../../storage/job/state.ts";
import type { MoveRequest } from "./commands.ts";
import type { MoveRole, SideReceipt } from "./protocol.ts";
import { volumeMigrations } from "./state.ts";
import { VolumeBound, VolumeCreated, VolumeLeftoversReported } from "../../storage/volume/events.ts";
import { VolumeMoved, VolumeReleased, VolumeReplicaAssigned, VolumeUsed } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { volumeView } from "../../storage/volume/view.ts";
import { memberOf, operator } from "../../testing/rules-bench.ts";
import { bidVersion, uncheckedLack } from "../../workloads/bid/protocol.ts";
import { localVolume, machineTemplate } from "../vm/testing/machine.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { placements } from "../../workloads/placement/state.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { planWorkload } from "../../scheduling/plan/plan.ts";
import { defaultBackupPolicy } from "../../workloads/spec/backup.ts";
import type { Template, WorkloadSpec } from "../../workloads/spec/spec.ts";
import { GiB, specOf } from "../../workloads/spec/testing/specs.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { MigrationBench, nodeNames } from "../vm/testing/migration-bench.ts";
import { holderOfThing, operations } from "../../maintenance/operation/state.ts";
import { findMoveLot } from "./choose.ts";
import { describeMove } from "./kind.ts";
import { volumeMigrationRoutes } from "./routes.ts";
import { backupBegun, backupEnded } from "../vm/testing/running-backup.ts";

const id = "0000aaaa";
const volume = "db.0.data";
const leader = memberOf("n1");
const digest = "1".repeat(64);
const other = "2".repeat(64);
const supply = { total: 100 * GiB, outside: 0 };
const offer = { cpuMillis: supply, memoryBytes: supply, diskBytes: supply, thermalMargin: "unknown", wear: "unknown" };

/** The machine `db` runs on a1 with one volume. The test speaks for the two sides. */
class Bench extends MigrationBench {
  #sequence = 1_000_000;

  constructor(template: Partial<Template> = {}) {
    super({ volumes: [localVolume], ...template });
  }

  get move() {
    return this.world.get(volumeMigrations, id)?.row;
  }

  get volume() {
    return this.world.get(volumes, volume)?.row;
  }

  get plan() {
    return planWorkload(this.world, this.world.get(workloads, "db")!, this.now);
  }

  rejectionOf(command: Command): string {
    const decision = this.try(command);
    return "rejected" in decision ? `${decision.message}; ${decision.hint}` : "";
  }

  redeclare(template: Partial<Template>, spec: Partial<WorkloadSpec> = {}): string {
    const next = specOf(spec, { ...this.world.get(workloads, "db")?.row.spec.template, ...template });
    return this.rejectionOf({ type: "DeclareWorkload", id: "db", spec: next });
  }

  /** Makes a volume that has data. */
  bind(name: string, node: string, driver: "folder" | "zfs" = "folder"): void {
    this.apply([VolumeBound.of(name, { node, driver, sizeBytes: localVolume.sizeBytes, tenant: null }), VolumeUsed.of(name, {})]);
  }

  /** The refusal, or "". */
  request(fields: Partial<MoveRequest>, lacks: Record<string, string> = {}, lacking: readonly string[] = nodeNames): string {
    const refusal = this.rejectionOf({ type: "MigrateVolume", id, volume, ...fields });
    this.step();
    const answers = Object.fromEntries(
      nodeNames.map((name) => [name, { v: bidVersion, offer, bids: [], lacks: lacking.includes(name) ? lacks : {} }]),
    );
    const selection = { nodes: nodeNames, others: [] };
    const needs = findMoveLot(this.world, id)?.needs ?? [];
    this.try({ type: "ChooseVolumeTarget", id, selection, needs, answers }, leader);
    return refusal;
  }

  sendReceipt(role: MoveRole, receipt: SideReceipt): void {
    const epoch = { generation: currentGeneration(this.world)?.generation, index: 1 };
    const stamp = { epoch, boot: "boot", sequence: ++this.#sequence };
    this.try(
      { type: "ReportVolumeMigration", id, stamp, state: { [role]: receipt } },
      { name: this.move?.[role].node ?? "", role: "agent" },
    );
  }

  step(): void {
    for (let round = 0; round < 6; round++)
      for (const type of ["AdvanceOperation", "ReviewVolumeMigration"]) this.try({ type, id }, leader);
  }

  /** From the request until both sides have sealed. */
  seal(fields: Partial<MoveRequest>, targetsDigest = digest): void {
    expect(this.request(fields)).toBe("");
    this.sendReceipt("source", { state: "copied" });
    this.deliver("a1");
    this.report("a1");
    this.step();
    this.sendReceipt("source", { state: "sealed", digest });
    this.sendReceipt("target", { state: "sealed", digest: targetsDigest });
  }

  verify(): void {
    for (const role of ["source", "target"] as const) this.sendReceipt(role, { state: "verified", digest });
    this.sendReceipt("target", { state: "released" });
    this.step();
  }
}

describe("a volume's migration", () => {
  it("seals only when the instance has ended, and keeps it from starting until the one entry that binds the copy", () => {
    const bench = new Bench();
    bench.request({ to: "a2", cold: true });
    expect(sumAccount(bench.world, "node", "a2").reserved).toMatchObject({ memoryBytes: 2 * GiB, diskBytes: 11 * GiB });
    bench.sendReceipt("source", { state: "copied" });
    bench.step();
    expect(bench.move?.phase).toBe("stopping");
    bench.deliver("a1");
    bench.report("a1");
    bench.step();
    bench.sendReceipt("source", { state: "sealed", digest });
    expect([bench.move?.phase, bench.volume?.node, bench.plan.obstacles]).toMatchObject([
      "sealing",
      "a1",
      [{ reason: "volume" }],
    ]);
    bench.sendReceipt("target", { state: "sealed", digest });
    expect([bench.volume?.node, bench.plan.vacancies]).toMatchObject(["a2", [{ node: "a2" }]]);
    expect(bench.rejectionOf({ type: "CancelOperation", id })).toContain("has moved already");
  });

  it("names what a restore has kept, which the source keeps for a day and the volume no longer lists", () => {
    const bench = new Bench();
    const request = { params: { id: volume }, query: { driver: "zfs" }, caller: operator };
    const readPlan = () => volumeMigrationRoutes.routes.plan.read?.(bench.world, request as never);
    expect(readPlan()).not.toHaveProperty("leftBehind");
    bench.apply([keptByRestore(volume, "a1")]);
    expect(readPlan()).toMatchObject({ leftBehind: [{ volume, snapshot: "before-restore-0000000a" }] });
    bench.seal({ storage: { driver: "zfs" }, cold: true, keepMs: 0 });
    expect(bench.move).toMatchObject({ phase: "committed", keepMs: 86_400_000 });
    expect(listSnapshots(bench.world, volume)).toEqual([]);
  });

  it("converts a stopped machine's disk to qcow2, with its snapshots", () => {
    const bench = new Bench();
    const storage = { driver: "qcow2" } as const;
    const snapshots = [{ name: "s", at: 1, consistency: "none", scheduled: false }] as const;
    bench.apply([VolumeSnapshotsListed.of(volume, { node: "a1", snapshots })]);
    expect(bench.request({ storage })).toContain("add --cold");
    expect(bench.request({ storage: { driver: "zfs" } })).toContain("its snapshots get another driver only while it is stopped");
    bench.seal({ storage, cold: true });
    expect([bench.volume?.driver, listSnapshots(bench.world, volume)]).toEqual(["qcow2", snapshots]);
  });

  it("mirrors a running machine's qcow2 image to another driver", () => {
    const bench = new Bench({ volumes: [{ ...localVolume, driver: "qcow2" }] });
    expect(bench.request({ storage: { driver: "qcow2", location: "/mnt/ssd" } })).toContain("add --cold");
    bench.seal({ storage: { driver: "zfs" } });
    expect(bench.volume?.driver).toBe("zfs");
  });

  it("lists an image's snapshots on its new node, also what a restore has kept", () => {
    const bench = new Bench({ volumes: [{ ...localVolume, driver: "qcow2" }] });
    bench.apply([keptByRestore(volume, "a1")]);
    expect(bench.request({ storage: { driver: "folder" }, cold: true })).toContain("would lie in the folder of the image");
    bench.seal({ to: "a2", cold: true });
    expect([bench.volume?.node, listSnapshots(bench.world, volume)]).toMatchObject(["a2", [{ name: "before-restore-0000000a" }]]);
  });

  it("aborts on different checksums, and lets go of its holds and its room", () => {
    const bench = new Bench();
    bench.seal({ to: "a2", cold: true }, other);
    bench.step();
    for (const role of ["source", "target"] as const) bench.sendReceipt(role, { state: "released" });
    bench.step();
    expect([bench.volume?.node, bench.plan.vacancies]).toMatchObject(["a1", [{ node: "a1" }]]);
    expect([holderOfThing(bench.world, `volume/${volume}`), sumAccount(bench.world, "node", "a2").reserved.diskBytes]).toEqual([
      undefined,
      0,
    ]);
  });

  it("keeps the source until both sides have verified, its time is over, and the new node answers", () => {
    const bench = new Bench();
    bench.seal({ to: "a2", cold: true, keepMs: 1_000 });
    const phaseAfter = (act: () => unknown) => [act(), (bench.now += 600), bench.step(), bench.move?.phase][3];
    expect(phaseAfter(() => bench.sendReceipt("source", { state: "verified", digest }))).toBe("committed");
    expect(phaseAfter(() => bench.sendReceipt("target", { state: "verified", digest }))).toBe("verified");
    expect(phaseAfter(() => bench.contact("a2", "suspected"))).toBe("verified");
    expect(phaseAfter(() => bench.contact("a2", "reachable"))).toBe("discarding");
  });

  it("keeps the source beyond its time if another host has taken the new node's name", () => {
    const bench = new Bench();
    bench.seal({ to: "a2", cold: true, keepMs: 1_000 });
    bench.verify();
    bench.apply([AgentRevoked.of("a2", { reason: "its disk has died" })]);
    bench.try({ type: "CreateAgentToken", id: other.slice(0, 12), hash: other, name: "a2" });
    bench.try({ type: "JoinAgent", id: "a2", hash: other, key: other, address: "192.0.2.7" }, leader);
    bench.report("a2");
    bench.now += 2_000;
    bench.step();
    expect([bench.world.get(agents, "a2")?.row.key, bench.move?.phase]).toEqual([other, "verified"]);
  });

  it("does not delete the kept copy for a request to go back, which may come because the new data is gone", () => {
    const bench = new Bench();
    bench.seal({ to: "a2", cold: true });
    bench.verify();
    const refusal = bench.rejectionOf({ type: "MigrateVolume", id: "0000bbbb", volume, to: "a1" });
    expect([refusal, bench.move?.phase]).toEqual([expect.stringContaining(`volume remove ${volume} --kept-copy`), "verified"]);
  });

  it("keeps the source for a person if the full verification finds other data", () => {
    const bench = new Bench();
    bench.seal({ to: "a2", cold: true, keepMs: 0 });
    bench.sendReceipt("target", { state: "verified", digest: other });
    bench.now += 86_400_000;
    bench.step();
    expect([bench.move?.phase, bench.world.get(operations, id)?.row.ended?.as]).toEqual(["disputed", "needs-operator"]);
    bench.try({ type: "DiscardVolumeSource", id });
    expect(bench.move?.phase).toBe("discarding");
  });

  it.for(["disputed", "revoked", "intact"])(
    "asks for the name of each kept copy that may be the last: the target is %s",
    (target) => {
      const bench = new Bench();
      bench.redeclare({ volumes: [localVolume, { ...localVolume, name: "wal", path: "/wal" }] });
      bench.bind("db.0.wal", "a1");
      bench.seal({ to: "a2", cold: true });
      if (target === "disputed") bench.sendReceipt("target", { state: "verified", digest: other });
      else bench.verify();
      if (target === "revoked") bench.apply([AgentRevoked.of("a2", { reason: "its disk has died" })]);
      const discard = (...confirmVolumes: string[]) => bench.rejectionOf({ type: "DiscardVolumeSource", id, confirmVolumes });
      expect(discard(volume)).toMatch(target === "intact" ? /^$/ : /--confirm-volume db\.0\.wal /);
      expect([discard(volume, "db.0.wal"), bench.move?.phase]).toEqual(["", "discarding"]);
    },
  );

  it.for([
    ["adopted", "committed", "a2"],
    ["working", "aborted", "a1"],
  ] as const)("whose commit a recovery has lost follows a target that says %s", ([state, phase, node]) => {
    const bench = new Bench();
    bench.seal({ to: "a2", cold: true });
    bench.recover(1);
    bench.round();
    bench.review();
    bench.step();
    expect(bench.move?.phase).toBe("sealing");
    bench.sendReceipt("target", { state, digest });
    expect([bench.move?.phase, bench.volume?.node]).toEqual([phase, node]);
  });

  it("to another driver leaves a machine running, and its file valid with either driver", () => {
    const bench = new Bench();
    bench.seal({ storage: { driver: "zfs" } });
    const [machine] = bench.world.by(placements, "node", "a1");
    expect([bench.move?.mode, machine?.row.stop, templateOf(bench.world, machine!.row)?.volumes[0]?.driver]).toEqual([
      "mirror",
      null,
      "zfs",
    ]);
    const declare = (driver: "folder" | "zfs" | "lvm") => bench.redeclare({ volumes: [{ ...localVolume, driver }] });
    expect([declare("folder"), declare("zfs")]).toEqual(["", ""]);
    expect(declare("lvm")).toContain("aether volume migrate db.0.data --driver lvm");
  });

  it("to another driver leaves its backups restorable while the file names the former one", () => {
    const bench = new Bench();
    const repository = { location: "/mnt/backups", password: "${secrets:backup/password}" };
    bench.seal({ storage: { driver: "zfs" } });
    expect(bench.redeclare({}, { backup: { ...defaultBackupPolicy, repository } })).toBe("");
    bench.try({ type: "RequestVolumeJob", id: volume, task: { kind: "restore", from: volume, backup: "b359aec7" } });
    for (let round = 0; round < 2; round++) bench.try({ type: "ReviewVolumeJobs", id: volume }, leader);
    const [job] = bench.world.by(volumeJobs, "volume", volume);
    expect([job?.row.state, job?.row.order?.driver]).toEqual(["running", "zfs"]);
    expect(buildBidRequest(bench.world, job!).needs.filter((need) => need.startsWith("driver:"))).toEqual(["driver:zfs"]);
  });

  it("to shared storage shows the volume to no node that would set it aside", () => {
    const bench = new Bench({ singleton: true });
    bench.apply([VolumeLeftoversReported.of(volume, { node: "a3", folders: ["/old"] })]);
    expect(bench.request({ storage: { driver: "shared" } })).toContain("a3 has set earlier data");
    bench.apply([AgentRevoked.of("a3", { reason: "its disk has died" })]);
    bench.seal({ storage: { driver: "shared" } });
    expect([bench.volume?.driver, bench.world.by(volumes, "view", "a3")]).toEqual(["shared", []]);
  });

  it.for(["stopping", "sealing"] as const)(
    "from shared storage aborts when its source is lost in %s, and another node may open the data",
    (phase) => {
      const bench = new Bench({ singleton: true, volumes: [{ ...localVolume, driver: "shared" }] });
      expect(bench.request({ to: "a2", storage: { driver: "folder" }, cold: true })).toBe("");
      bench.sendReceipt("source", { state: "copied" });
      if (phase === "sealing") for (const step of ["deliver", "report"] as const) bench[step]("a1");
      bench.contact("a1", "suspected");
      bench.step();
      expect(bench.move?.phase).toBe(phase);
      bench.contact("a1", "lost");
      bench.step();
      expect([bench.move?.phase, bench.move?.why]).toEqual(["aborted", "a1 is lost"]);
      if (phase !== "sealing") return;
      expect([bench.plan.vacancies, bench.volume?.reopened]).toMatchObject([[{ node: undefined }], [id]]);
      expect(volumeView.render(bench.volume!, 8, bench.world)).toMatchObject({ reopened: [id] });
    },
  );

  it("leaves a node that has set earlier data aside, and that data stays listed", () => {
    const bench = new Bench();
    bench.apply([VolumeLeftoversReported.of(volume, { node: "a1", folders: ["/old"] })]);
    bench.seal({ to: "a2", cold: true });
    bench.step();
    expect(bench.volume).toMatchObject({ node: "a2", leftovers: [{ node: "a1", folders: ["/old"] }] });
  });

  it("to another driver aborts if the volume gets a replica meanwhile", () => {
    const bench = new Bench({ singleton: true });
    bench.request({ storage: { driver: "shared" }, cold: true });
    bench.apply([VolumeReplicaAssigned.of(volume, { node: "a3", incarnation: 1 })]);
    bench.step();
    expect([bench.move?.phase, bench.move?.why]).toEqual(["aborted", expect.stringContaining("is replicated")]);
  });

  it("does not part a root disk from its UEFI variables", () => {
    const bench = new Bench({ vm: { ...machineTemplate.vm!, firmware: "uefi" }, volumes: [{ ...localVolume, path: "/" }] });
    expect(bench.request({ storage: { driver: "zfs" }, cold: true })).toContain("UEFI's variables");
    expect(bench.request({ storage: { driver: "folder", location: "/mnt/ssd" }, cold: true })).toBe("");
  });

  it("takes a root disk to a folder, but not to shared storage, if its UEFI variables have a volume of their own", () => {
    const root = { ...localVolume, path: "/", driver: "zfs" } as const;
    const firmware = { ...localVolume, name: "firmware", path: "firmware" };
    const bench = new Bench({ ...machineTemplate, vm: { ...machineTemplate.vm!, firmware: "uefi" }, volumes: [root, firmware] });
    expect(bench.request({ storage: { driver: "shared" }, cold: true })).toContain("UEFI's variables");
    expect(bench.request({ storage: { driver: "folder", location: "/mnt/ssd" }, cold: true })).toBe("");
  });

  it("aborts if the instance gets a further volume, which would stay behind", () => {
    const bench = new Bench();
    bench.request({ to: "a2", cold: true });
    bench.redeclare({ volumes: [localVolume, { ...localVolume, name: "logs", path: "/logs" }] });
    bench.bind("db.0.logs", "a1");
    bench.step();
    expect([bench.move?.phase, bench.move?.why]).toEqual(["aborted", expect.stringContaining("db.0.logs")]);
  });

  it("joins the volumes of an instance that are on two nodes", () => {
    const bench = new Bench();
    bench.redeclare({ volumes: [localVolume, { ...localVolume, name: "logs", path: "/logs" }] });
    bench.bind("db.0.logs", "a2");
    bench.seal({ to: "a2", cold: true });
    expect(bench.volume?.node).toBe("a2");
  });

  it("stops no machine without --cold: neither one that has just arrived, nor one that lacks the named volume", () => {
    const bench = new Bench();
    bench.migrate("a2");
    for (let round = 0; round < 20 && bench.volume?.node === "a1"; round++) bench.round();
    expect(bench.request({ to: "a3" })).toContain("add --cold");
    bench.settle();
    bench.redeclare({ volumes: [localVolume, { ...localVolume, name: "logs", path: "/logs" }] });
    bench.bind("db.0.logs", "a2");
    expect(bench.request({ volume: "db.0.logs", to: "a3" })).toContain("add --cold");
  });

  it("takes the volume of a purged workload for a machine's, so that a device can become a file", () => {
    const bench = new Bench();
    bench.bind("gone.0.data", "a1", "zfs");
    bench.request({ volume: "gone.0.data", storage: { driver: "folder" } });
    expect(bench.move?.volumes).toMatchObject([{ isMachine: true }]);
  });

  it("moves a volume that no workload has, whose name is taken while the source has its copy", () => {
    const bench = new Bench();
    const created = VolumeCreated.of("scratch", { driver: "folder", sizeBytes: GiB, tenant: null, requestedNode: "a1" });
    bench.apply([created, VolumeMoved.of("scratch", { node: "a1" }), VolumeUsed.of("scratch", {})]);
    bench.seal({ volume: "scratch", to: "a3" });
    expect([bench.world.get(volumes, "scratch")?.row.node, bench.guests]).toEqual(["a3", ["a1 running"]]);
    bench.apply([VolumeReleased.of("scratch", {})]);
    const again = { type: "CreateVolume", id: "scratch", sizeBytes: GiB };
    expect(bench.rejectionOf(again)).toContain("the name scratch is taken");
  });

  it("waits for a node that is still checking a need", () => {
    const bench = new Bench();
    bench.request({ to: "a2", cold: true }, { [`no-volume:folder:${volume}`]: uncheckedLack });
    expect(findMoveLot(bench.world, id)).toBeDefined();
  });

  it("waits as long as a node's trial may take", () => {
    const bench = new Bench();
    const askTryingNodes = () => bench.request({ to: "a2", cold: true }, { "driver:folder": uncheckedLack });
    askTryingNodes();
    bench.now += 60_000;
    askTryingNodes();
    expect(findMoveLot(bench.world, id)).toBeDefined();
    bench.now += 11_000;
    askTryingNodes();
    expect(findMoveLot(bench.world, id)).toBeUndefined();
  });

  it("is refused by name, and changes nothing", () => {
    const bench = new Bench();
    expect(bench.request({ to: "a1" })).toContain("is on a1 already");
    expect(bench.request({ storage: { driver: "shared" } })).toContain("needs singleton = true");
    expect(bench.request({ storage: { driver: "nfs" } })).toContain("needs its export");
    expect(bench.request({ to: "a2", storage: { driver: "zfs" } })).toContain("add --cold");
    bench.apply([VolumeReplicaAssigned.of(volume, { node: "a3", incarnation: 1 })]);
    expect(bench.request({ to: "a3", cold: true })).toContain("it has the replica");
    bench.request({ to: "a2", cold: true }, { "driver:folder": "its disk is gone" });
    bench.step();
    expect([bench.world.get(operations, id)?.row.stopped?.why, bench.move]).toEqual([
      expect.stringContaining("its disk is gone"),
      undefined,
    ]);
  });
});

it.each([
  [["a2"], undefined],
  [nodeNames, "a2"],
])("a volume with backups moves to a node without restic only from another such node: %s", (lacking, target) => {
  const bench = new Bench();
  bench.redeclare(
    {},
    { backup: { ...defaultBackupPolicy, repository: { location: "/backups", password: "${secrets:restic}" } } },
  );
  expect(bench.request({ to: "a2", cold: true }, { "program:restic": "restic is not installed" }, lacking)).toBe("");
  expect(bench.move?.target.node).toBe(target);
});

it.each([
  ["StopWorkload", undefined],
  ["RemoveWorkload", "a2"],
])("only the volume of a removed workload moves to a node that lacks the workload's secret: %s", (type, target) => {
  const bench = new Bench();
  expect(bench.redeclare({ environment: { KEY: "${secrets:key}" } })).toBe("");
  expect(bench.rejectionOf({ type, id: "db" })).toBe("");
  expect(bench.request({ to: "a2", cold: true }, { "secret:key": "there is no such secret" })).toBe("");
  expect(bench.move?.target.node).toBe(target);
});

it("a migration that waits for its auction outlasts a long backup", () => {
  const bench = new Bench();
  bench.try({ type: "MigrateVolume", id, volume, to: "a2", cold: true });
  bench.step();
  expect(findMoveLot(bench.world, id)).toBeDefined();
  bench.apply(backupBegun);
  bench.now += 3_600_000;
  bench.step();
  bench.apply(backupEnded);
  bench.step();
  expect(findMoveLot(bench.world, id)).toBeDefined();
});

it("a pass that has found nothing to send shows no sizes", () => {
  const bench = new Bench();
  bench.request({ to: "a2", cold: true });
  const progress = { stage: "copy", pass: 2, remainingBytes: 0, totalBytes: 0, bytesPerSecond: 4 } as const;
  const move = bench.move!;
  const source = { ...move.source, report: { ...move.source.report!, progress } };
  expect(describeMove(bench.world, { ...move, source })).toMatch(/^pass 2 to a\d: looking for changes$/);
});
