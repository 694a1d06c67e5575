import { expect, it } from "vitest";
import { agents } from "../../cluster/agent/state.ts";
import { reportedEndpoint } from "../../delivery/discovery/state.ts";
import { servingInstances } from "../../delivery/routing/instances.ts";
import { planDispatch } from "../../storage/backup/dispatch.ts";
import { VolumeSnapshotsListed } from "../../storage/backup/events.ts";
import { listSnapshots } from "../../storage/backup/target.ts";
import { VolumeJobRequested } from "../../storage/job/events.ts";
import { volumeJobs, type VolumeJob } from "../../storage/job/state.ts";
import { VolumeCopied, VolumeDeletionOrdered, VolumeReplicaAssigned } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { incomingAt, migrationPeer, migrations } from "./state.ts";
import { disklessTemplate, imageUploaded, localVolume, machineTemplate } from "./testing/machine.ts";
import { placements } from "../../workloads/placement/state.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { GiB, specOf } from "../../workloads/spec/testing/specs.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { MigrationBench } from "./testing/migration-bench.ts";
import { backupBegun, backupEnded } from "./testing/running-backup.ts";
import { findLot } from "./choose.ts";
import { memberOf } from "../../testing/rules-bench.ts";

/** a2 has everything, and has not said so yet. */
function handedOver(template = {}) {
  const bench = new MigrationBench({ volumes: [localVolume], ...template });
  const id = bench.migrate("a2");
  bench.settle("transfer");
  bench.transfer();
  return { bench, id, row: () => bench.world.get(migrations, id)?.row };
}

it("the target holds room for the machine and its volumes, and after the commit the source does until it has cleaned up", () => {
  const { bench } = handedOver();
  const disks = () => ["a1", "a2"].map((node) => sumAccount(bench.world, "node", node).reserved.diskBytes / GiB);
  expect(disks()).toEqual([11, 11]);
  bench.report("a2");
  expect(disks()).toEqual([11, 11]);
  bench.settle();
  expect(disks()).toEqual([0, 11]);
});

it("a machine with a new key asks for the same level of agent on its target", () => {
  const bench = new MigrationBench();
  bench.try({ type: "DeclareWorkload", id: "db", spec: specOf({}, { ...disklessTemplate, cloudMetadata: true }) });
  bench.settle();
  bench.migrate("a2");
  bench.settle("transfer");
  bench.transfer();
  bench.settle();
  expect(bench.world.by(placements, "node", "a2").map(({ row }) => row.level)).toEqual([9]);
});

it("the second machine that leaves a node waits for a busy target beyond the auction's deadline", () => {
  const bench = new MigrationBench();
  bench.addMachine("mail", "a1");
  bench.addMachine("wiki", "a2");
  bench.migrate("a3", "mail");
  bench.migrate("a3", "wiki");
  bench.settle("transfer");
  const id = bench.migrate("a3");
  for (let pass = 0; pass < 20; pass++) {
    bench.now += 10_000;
    bench.settle("transfer");
  }
  expect(bench.world.get(migrations, id)).toBeUndefined();
  bench.settle();
  expect(bench.guests).toEqual(["a3 running", "a3 running", "a3 running"]);
});

it("a migration that waits for its auction outlasts a long backup", () => {
  const bench = new MigrationBench({ volumes: [localVolume] });
  const id = bench.migrate("a2");
  for (let pass = 0; pass < 3; pass++) bench.try({ type: "AdvanceOperation", id }, memberOf("n1"));
  expect(findLot(bench.world, id)).toBeDefined();
  bench.apply(backupBegun);
  bench.now += 3_600_000;
  bench.settle();
  expect(bench.guests).toEqual(["a1 running"]);
  bench.apply(backupEnded);
  bench.settle();
  expect(bench.guests).toEqual(["a2 running"]);
});

it("a cancellation wins over a later receipt, also before any controller has run", () => {
  const { bench, id, row } = handedOver();
  bench.try({ type: "CancelOperation", id });
  bench.report("a2");
  expect(row()).toMatchObject({ phase: "aborted", why: "ops has cancelled it" });
  bench.settle();
  expect([bench.guests, bench.world.get(operations, id)?.row.ended?.as]).toEqual([["a1 running"], "cancelled"]);
});

it("a committed migration cannot be cancelled", () => {
  const { bench, id } = handedOver();
  bench.report("a2");
  expect(bench.try({ type: "CancelOperation", id })).toMatchObject({
    message: expect.stringContaining("has moved to a2 already"),
  });
});

it("a target that has everything takes over from a source that has fallen silent", () => {
  const { bench } = handedOver();
  bench.contact("a1", "suspected");
  bench.settle();
  expect(bench.guests).toEqual(["a1 handed", "a2 running"]);
  expect(bench.migrate("a1")).toMatch(/^[0-9a-f]{8}$/);
});

it("a node that has not deleted its copy gets no new one", () => {
  const { bench } = handedOver();
  bench.contact("a1", "suspected");
  bench.settle();
  bench.contact("a1", "reachable");
  const id = bench.migrate("a1");
  bench.advance();
  bench.advance();
  expect(bench.world.get(operations, id)?.row.stopped?.why).toContain("a1 has not yet deleted its copy");
});

it("a recovery that has lost the commit makes it again, because the target runs the guest", () => {
  const { bench, row } = handedOver();
  bench.contact("a1", "suspected");
  const before = bench.log.length - 1;
  bench.settle();
  bench.recover(bench.log.length - before);
  bench.contact("a1", "reachable");
  bench.settle();
  expect([row()?.phase, bench.guests]).toEqual(["committed", ["a2 running"]]);
});

it("after a recovery the target's receipt `resumed` commits, and at no other time", () => {
  const { bench, row } = handedOver();
  for (const attempt of bench.nodes.a2.attempts.values()) attempt.receipt = { state: "resumed" };
  bench.report("a2");
  expect(row()?.phase).toBe("transferring");
  bench.recover(0);
  bench.deliver("a2");
  bench.report("a2");
  expect(row()?.phase).toBe("committed");
});

it("a recovery may have lost an abort, so a target that has everything does not get the machine", () => {
  const { bench, row } = handedOver();
  bench.recover(0);
  bench.deliver("a2");
  bench.report("a2");
  expect(row()?.phase).toBe("transferring");
});

it("a recovery aborts nothing before the target has reported", () => {
  const { bench, row } = handedOver();
  bench.recover(0);
  bench.cutOff.add("a2");
  bench.now += 86_400_000 * 3;
  bench.settle();
  expect(row()?.phase).toBe("transferring");
  bench.cutOff.clear();
  bench.settle();
  expect([row()?.phase, bench.guests]).toEqual(["aborted", ["a1 running"]]);
});

it("an instance has one migration at a time, and jobs on its volumes wait for it", () => {
  const { bench, id } = handedOver();
  expect(bench.migrate()).toBe(`instance db.0 is part of operation ${id}`);
  const job = "db.0.data.0000000a";
  bench.apply([VolumeJobRequested.of(job, { task: { kind: "snapshot", name: "s" }, tenant: null, dueAt: null })]);
  const dispatch = () => planDispatch(bench.world, bench.world.get(volumeJobs, job) as VolumeJob);
  expect(dispatch()).toEqual({ waits: `migration ${id} comes first` });
  bench.settle();
  expect(dispatch()).toEqual({ node: "a2" });
});

it("only its two nodes speak for a migration, and the target may read the machine's files only while it is open", () => {
  const { bench, id } = handedOver();
  const stamp = { epoch: { generation: 1, index: 9_999 }, boot: "boot", sequence: 1 };
  const received = { type: "ReportMigration", id, stamp, state: { state: "received" } };
  expect(bench.try(received, { name: "a3", role: "agent" })).toMatchObject({ reason: "forbidden" });
  bench.try(received, { name: "a1", role: "agent" });
  const access = () => [
    ...["a1", "a2", "a3"].map((node) => incomingAt(bench.world, node).length),
    migrationPeer(bench.world, "a1", id),
  ];
  expect(access()).toEqual([0, 1, 0, "a2"]);
  bench.try({ type: "CancelOperation", id });
  bench.review();
  expect(access()).toEqual([0, 0, 0, undefined]);
});

it.each([
  ["a bridged machine stays in its routes and names", { network: { name: "lan" } }, ["a2"]],
  ["any other has none until the target reports", {}, []],
])("at the commit %s", (_name, network, nodes) => {
  const ports = [{ name: "http", protocol: "http", to: 80 }];
  const { bench, row } = handedOver({ ports, vm: { ...disklessTemplate.vm, ...network } });
  const ids = () => [row()?.source.placement ?? "", row()?.target.placement ?? ""];
  const named = () => ids().flatMap((id) => reportedEndpoint(bench.world, id)?.node ?? []);
  const routed = () => servingInstances(bench.world, "db").map(({ id }) => bench.world.get(placements, id)?.row.node);
  expect([named(), routed()]).toEqual([["a1"], ["a1"]]);
  bench.report("a2");
  expect([named(), routed()]).toEqual([nodes, nodes]);
  bench.settle();
  expect([named(), routed()]).toEqual([["a2"], ["a2"]]);
});

it("an instance that is not under QEMU points to its volume", () => {
  const vm = { engine: "firecracker", machine: "q35", balloon: false, kernel: { digest: imageUploaded.id, name: "k" } } as const;
  const bench = new MigrationBench({ ...machineTemplate, vm, volumes: [localVolume] });
  const source = bench.world.by(placements, "workload", "db").find(({ row }) => row.ended === null);
  expect(bench.try({ type: "MigrateInstance", id: "0000000a", placement: source?.id ?? "" })).toMatchObject({
    hint: "it follows its volumes: aether volume migrate db.0.data",
  });
});

it("a machine avoids the node of its replica, and keeps that copy, whose promotion then needs the new host to be off", () => {
  const bench = new MigrationBench({ volumes: [localVolume] });
  const incarnationOf = (node: string) => bench.world.get(agents, node)?.row.incarnation;
  const first = incarnationOf("a1") ?? 0;
  const second = incarnationOf("a2") ?? 0;
  const third = incarnationOf("a3");
  const copy = { asOf: bench.now, bytes: 1, source: first };
  bench.apply([VolumeReplicaAssigned.of("db.0.data", { node: "a2", incarnation: second }), VolumeCopied.of("db.0.data", copy)]);
  const row = () => bench.world.get(volumes, "db.0.data")?.row;
  const index = row()?.index;
  bench.migrate();
  bench.settle();
  // A copy that the former host was sending does not count.
  bench.try({ type: "RecordVolumeCopy", id: "db.0.data", index, outcome: { ...copy, bytes: 2 } });
  expect(row()).toMatchObject({ node: "a3", replica: { node: "a2", copy: { ...copy, source: third } }, leftovers: [] });
  expect(third).not.toBe(first);
});

it("a source keeps its disks until the target has acted on the commit", () => {
  const { bench, id, row } = handedOver();
  bench.report("a2");
  bench.contact("a2", "suspected");
  bench.settle();
  expect([row()?.source.isReleased, bench.world.get(operations, id)?.row.ended?.as]).toEqual([false, "completed"]);
  bench.contact("a2", "reachable");
  bench.settle();
  expect(row()?.source.isReleased).toBe(true);
});

it("a source keeps the last copy of a volume whose target is gone, until that volume is given up", () => {
  const { bench, row } = handedOver();
  bench.report("a2");
  bench.contact("a2", "lost");
  bench.try({ type: "ShutDownAgent", id: "a2", force: true, reason: "gone" });
  bench.now += 60_000;
  bench.try({ type: "ExpireAgent", id: "a2" });
  bench.settle();
  expect(row()?.source.isReleased).toBe(false);
  bench.apply([VolumeDeletionOrdered.of("db.0.data", {})]);
  bench.settle();
  expect(row()?.source.isReleased).toBe(true);
});

it.each([{}, { network: { name: "lan" } }])(
  "a lost commit is made again after the source has reported its guest's end",
  (nic) => {
    const { bench, row } = handedOver({ vm: { ...disklessTemplate.vm, ...nic } });
    bench.report("a2");
    for (const node of ["a1", "a2"] as const) bench.deliver(node);
    bench.recover(1);
    bench.deliver("a1");
    bench.report("a1");
    expect(bench.world.get(placements, row()?.source.placement ?? "")?.row.ended).toBe("stopped");
    for (const attempt of bench.nodes.a2.attempts.values()) attempt.receipt = { state: "resumed" };
    bench.deliver("a2");
    bench.report("a2");
    expect([row()?.phase, bench.world.get(placements, row()?.target.placement ?? "")?.row.ended]).toEqual(["committed", null]);
  },
);

it("snapshots go along, and what a restore has kept does not", () => {
  const bench = new MigrationBench({ volumes: [localVolume] });
  const hourly = { name: "hourly", at: 1, consistency: "none", scheduled: true } as const;
  const kept = { ...hourly, name: "before-restore-0000000a", keptUntil: 2 ** 40 };
  bench.apply([VolumeSnapshotsListed.of("db.0.data", { node: "a1", snapshots: [hourly, kept] })]);
  bench.migrate("a3");
  bench.settle();
  expect([bench.world.get(volumes, "db.0.data")?.row.node, listSnapshots(bench.world, "db.0.data")]).toEqual(["a3", [hourly]]);
});
