import { describe, expect, it } from "vitest";
import { memberOf } from "../../testing/rules-bench.ts";
import { GiB } from "../../workloads/spec/testing/specs.ts";
import { listSnapshots } from "../backup/target.ts";
import { volumeJobs } from "../job/state.ts";
import { volumeBackup } from "./restore.ts";
import { volumes } from "./state.ts";
import { AttachmentBench } from "./testing/attachment-bench.ts";

const from = { volume: "disk", snapshot: "one" };
const askJob = (bench: AttachmentBench, kind: string, name = "one") =>
  bench.ask("RequestVolumeJob", "disk", { task: { kind, name } });
const create = (bench: AttachmentBench, fields = {}) => bench.ask("CreateVolume", "copy", { sizeBytes: GiB, from, ...fields });
const attach = (bench: AttachmentBench, id = "copy") => bench.ask("AttachVolume", id, { instance: "db.0" });
const stateOf = (bench: AttachmentBench) => bench.show("copy")?.standalone?.origin?.state;

/** The leader takes its step, and a1 reports on the job that it then has. */
function report(bench: AttachmentBench, state: object): void {
  bench.ask("ReviewVolumeJobs", "disk", {}, memberOf("n1"));
  const [job] = bench.world.by(volumeJobs, "view", "a1");
  const stamp = { epoch: { generation: 1, index: 1 }, boot: "0".repeat(32), sequence: 1 };
  const fields = { stamp, state: { index: job?.row.order?.index, ...state } };
  expect(bench.ask("ReportVolumeJob", job?.id ?? "", fields, { name: "a1", role: "agent" })).toBe("ok");
}

/** `disk` is on a1, with the blank snapshot `empty` and the snapshot `one`. */
function withSnapshots(): AttachmentBench {
  const bench = AttachmentBench.of();
  bench.ask("CreateVolume", "disk", { sizeBytes: GiB, driver: "qcow2" });
  expect(askJob(bench, "snapshot", "empty")).toBe("ok");
  attach(bench, "disk");
  expect(askJob(bench, "snapshot")).toContain("has no data yet");
  bench.settle();
  askJob(bench, "snapshot");
  report(bench, { outcome: { snapshot: { name: "one", consistency: "snapshot" }, snapshots: ["one"] } });
  return bench;
}

describe("a volume from a snapshot", () => {
  it("is made on the snapshot's storage, and attached only when its job has ended", () => {
    const bench = withSnapshots();
    expect([create(bench), create(bench)]).toEqual(["ok", "unchanged"]);
    expect(bench.ask("CreateVolume", "copy", { sizeBytes: GiB, driver: "qcow2" })).toContain("from disk@one");
    expect(attach(bench)).toContain("does not hold its snapshot's data");
    bench.settle();
    expect([bench.show("copy")?.node, bench.show("copy")?.driver, stateOf(bench)]).toEqual(["a1", "qcow2", "copying"]);
    report(bench, { staged: true });
    bench.ask("ReviewVolumeJobs", "disk", {}, memberOf("n1"));
    expect([stateOf(bench), attach(bench)]).toEqual(["copying", "copy is being restored"]);
    expect(bench.writers()).toEqual(["a1 db.0"]);
    report(bench, { outcome: {} });
    expect([stateOf(bench), attach(bench)]).toEqual(["copied", "ok"]);
  });

  it("is never taken for an empty one after its copy has failed, or a restore has lost the job", () => {
    const bench = withSnapshots();
    create(bench);
    bench.settle();
    report(bench, { outcome: { fault: "the disk is full" } });
    expect(bench.show("copy")?.standalone?.origin).toMatchObject({ state: "failed", why: "the disk is full" });
    expect(bench.ask("RequestVolumeJob", "copy", { task: { kind: "snapshot" } })).toContain("has no data yet");
    const other = AttachmentBench.of();
    other.apply(volumeBackup.restore("copy", undefined, volumeBackup.wanted(bench.world.get(volumes, "copy")!.row)) as never);
    for (const each of [bench, other])
      expect([stateOf(each), attach(each)]).toEqual(["failed", expect.stringContaining("does not hold")]);
  });

  it("needs the size that the volume had then, its place, and its tenant", () => {
    const bench = withSnapshots();
    bench.ask("GrowVolume", "disk", { sizeBytes: 2 * GiB });
    bench.ask("SetTenant", "shop", { tenant: { vlan: null, quota: {} } });
    bench.settle();
    const wrong = [{ sizeBytes: GiB / 2 }, { driver: "folder" }, { node: "a2" }, { tenant: "shop" }];
    expect([...wrong, {}].map((fields) => create(bench, fields))).toEqual([
      "the snapshot has 1 GiB",
      "the snapshot is on qcow2",
      "the snapshot is on a1",
      "disk has no snapshot one",
      "ok",
    ]);
  });

  it("is empty, on any node, if the snapshot is blank", () => {
    const bench = withSnapshots();
    expect(create(bench, { from: { ...from, snapshot: "empty" }, node: "a2" })).toBe("ok");
    bench.settle();
    expect([bench.show("copy")?.node, stateOf(bench)]).toEqual(["a2", "copied"]);
    bench.ask("DetachVolume", "disk");
    bench.settle();
    expect([askJob(bench, "rollback", "empty"), askJob(bench, "remove-snapshot", "empty")]).toEqual([
      "disk had no data when empty was taken",
      "ok",
    ]);
    expect(listSnapshots(bench.world, "disk").map(({ name }) => name)).toEqual(["one"]);
  });
});
