import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { nodeNames, type NodeName } from "../../migration/vm/testing/migration-bench.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { placements } from "../../workloads/placement/state.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { planWorkload } from "../../scheduling/plan/plan.ts";
import { showWorkload } from "../../scheduling/workload/show.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { GiB } from "../../workloads/spec/testing/specs.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { showCatalog } from "../backup/show.ts";
import { VolumeDeleted } from "./events.ts";
import { volumeBackup } from "./restore.ts";
import { volumes } from "./state.ts";
import { AttachmentBench } from "./testing/attachment-bench.ts";

const sizeBytes = 10 * GiB;
const singleton = { singleton: true, whenCutOff: "run" } as const;

/** db.0 runs on a1, and has the volume `disk`. */
function attached(driver = "folder", template: Partial<Template> = {}): AttachmentBench {
  const bench = AttachmentBench.of(template);
  expect(bench.ask("CreateVolume", "disk", { sizeBytes, driver })).toBe("ok");
  expect(bench.ask("AttachVolume", "disk", { instance: "db.0" })).toBe("ok");
  bench.settle();
  expect(bench.writers()).toEqual(["a1 db.0"]);
  return bench;
}
const attachmentIn = (bench: AttachmentBench) => bench.show()?.standalone?.attachment;
const obstaclesIn = ({ world, now }: AttachmentBench) =>
  planWorkload(world, world.get(workloads, "db")!, now).obstacles.map(({ detail }) => detail);

describe("a standalone volume", () => {
  it("is made once, and takes room on the node of its first user", () => {
    const bench = AttachmentBench.of();
    const reserved = () => sumAccount(bench.world, "node", "a1").reserved.diskBytes;
    const before = reserved();
    expect([1, 1, 2].map((n) => bench.ask("CreateVolume", "disk", { sizeBytes: n * sizeBytes }))).toEqual([
      "ok",
      "unchanged",
      expect.stringContaining("exists, and differs"),
    ]);
    expect([1, 2].map(() => bench.ask("AttachVolume", "disk", { instance: "db.0" }))).toEqual(["ok", "unchanged"]);
    bench.settle();
    expect([bench.show()?.node, reserved() - before, attachmentIn(bench)?.state]).toEqual(["a1", sizeBytes, "attached"]);
  });

  it("does not lower the level that a machine with a new key asks of its agent", () => {
    const bench = AttachmentBench.of();
    const runningLevels = () =>
      bench.world.by(placements, "workload", "db").flatMap(({ row }) => (row.ended === null ? [row.level] : []));
    expect(bench.redeclare({ cloudMetadata: true }, { replicas: 1 })).toBe("ok");
    bench.settle();
    bench.ask("CreateVolume", "disk", { sizeBytes });
    bench.ask("AttachVolume", "disk", { instance: "db.0" });
    bench.settle();
    expect([bench.writers(), runningLevels()]).toEqual([["a1 db.0"], [9]]);
    for (const order of ["StopWorkload", "StartWorkload"]) {
      bench.ask(order, "db");
      bench.settle();
    }
    expect([bench.writers(), runningLevels()]).toEqual([["a1 db.0"], [9]]);
  });

  it("says why its node has no room, and goes at once while it has no node", () => {
    const bench = AttachmentBench.of();
    bench.ask("CreateVolume", "disk", { sizeBytes: 200 * GiB, node: "a2" });
    bench.settle();
    expect(bench.show()).toMatchObject({ node: "", standalone: { delay: "a2: it has no room (disk)" } });
    bench.ask("DeleteVolume", "disk");
    expect(bench.show()).toBeUndefined();
  });

  it.for([{}, { node: "a1" }])("is refused by a machine whose node lacks its driver (%j)", (fields) => {
    const bench = AttachmentBench.of();
    const attach = () => [bench.ask("AttachVolume", "disk", { instance: "db.0" }), bench.settle()];
    bench.lacks = { "driver:zfs": "zfs is not installed" };
    bench.ask("CreateVolume", "disk", { sizeBytes, driver: "zfs", ...fields });
    attach();
    expect(bench.show()?.standalone).toMatchObject({
      attachment: null,
      refusal: "db.0 cannot take it: a1: zfs is not installed",
    });
    bench.lacks = {};
    attach();
    expect(bench.show()?.standalone).toMatchObject({ attachment: { state: "attached" }, refusal: null });
  });

  it("counts for its tenant, who alone sees it", () => {
    const bench = AttachmentBench.of();
    const shop = { name: "ann@shop", role: "operator" } as const;
    const blog = { name: "bob@blog", role: "operator" } as const;
    for (const id of ["shop", "blog"]) bench.ask("SetTenant", id, { tenant: { quota: { diskBytes: 15 * GiB }, vlan: null } });
    expect(bench.ask("CreateVolume", "disk", { sizeBytes }, shop)).toBe("ok");
    expect(bench.ask("CreateVolume", "more", { sizeBytes }, shop)).toMatch(/tenant shop would hold 20 GiB of 15 GiB/);
    expect(bench.ask("CreateVolume", "more", { sizeBytes: GiB, location: "/etc" }, shop)).toMatch(
      /may not use a volume's location/,
    );
    expect(bench.ask("CreateVolume", "more", { sizeBytes: GiB, tenant: "blog" }, shop)).toMatch(/may not act for tenant blog/);
    for (const name of ["disk", "db"]) expect(bench.ask("CreateVolume", name, { sizeBytes }, blog)).toMatch(/is taken/);
    for (const type of ["DetachVolume", "DeleteVolume"])
      expect(bench.ask(type, "disk", {}, blog)).toBe("there is no volume disk");
    expect(bench.ask("AttachVolume", "disk", { instance: "db.0" }, shop)).toBe("there is no workload db");
    expect(bench.ask("AttachVolume", "disk", { instance: "db.0" })).toMatch(/different tenants/);
    expect(bench.ask("RemoveTenant", "shop")).toBe("tenant shop has volumes");
  });

  it("can be named in a file, once it is detached, and outlives that workload", () => {
    const bench = attached();
    const named = { volumes: [{ name: "data", path: "/data", sizeBytes, driver: "folder", volume: "disk" }] } as const;
    expect(bench.redeclare(named)).toMatch(/only a workload with one instance/);
    expect(bench.redeclare(named, { replicas: 1 })).toMatch(/disk is attached to db.0, and the new spec names it too/);
    bench.ask("DetachVolume", "disk");
    bench.redeclare(named, { replicas: 1 });
    bench.settle();
    expect(bench.show()).toMatchObject({ inUse: true, workload: "db", standalone: { attachment: null } });
    expect(bench.ask("AttachVolume", "disk", { instance: "db.0" })).toBe("the file of db names disk");
    expect(bench.ask("RemoveWorkload", "db", { purge: true, volumes: true })).toBe("ok");
    bench.settle();
    expect([bench.world.get(workloads, "db"), bench.show()]).toMatchObject([undefined, { deleting: false, workload: "" }]);
  });

  it("has snapshots without a workload, and is not rolled back under a machine", () => {
    const bench = attached();
    const ask = (task: object) => bench.ask("RequestVolumeJob", "disk", { task });
    expect(ask({ kind: "rollback", name: "s" })).toBe("disk is attached to db.0");
    bench.ask("RemoveWorkload", "db", { purge: true });
    bench.settle();
    expect([ask({ kind: "snapshot", name: "s" }), ask({ kind: "backup" })]).toEqual([
      "ok",
      "disk has no workload, and so no repository",
    ]);
    bench.ask("ReviewVolumeJobs", "disk", {}, { name: "n1", role: "member" });
    expect(showCatalog(bench.world, "disk").jobs).toMatchObject([{ state: "running", node: "a1" }]);
  });

  it("comes back from a backup of the log with its attachment", () => {
    const bench = attached();
    const wanted = volumeBackup.wanted(bench.world.get(volumes, "disk")!.row);
    bench.apply([VolumeDeleted.of("disk", {})]);
    bench.apply(volumeBackup.restore("disk", undefined, wanted) as []);
    expect(volumeBackup.wanted(bench.world.get(volumes, "disk")!.row)).toEqual(wanted);
    expect(wanted).toMatchObject({ attachedTo: "db.0", node: "a1", used: true });
  });
});

describe("an attached volume", () => {
  it("goes to another machine only when the guest has released it, and with a higher epoch", () => {
    const bench = attached("shared", singleton);
    const first = attachmentIn(bench)?.epoch;
    bench.isMounted = true;
    expect(bench.ask("AttachVolume", "disk", { instance: "db.1" })).toBe("disk is attached to db.0");
    expect([{ instance: "db.1" }, {}, {}].map((fields) => bench.ask("DetachVolume", "disk", fields))).toEqual([
      "unchanged",
      "ok",
      "unchanged",
    ]);
    bench.settle();
    expect(attachmentIn(bench)).toMatchObject({ state: "detaching", why: "mounted" });
    expect(bench.ask("AttachVolume", "disk", { instance: "db.1" })).toBe("db.0 on a1 may still have disk open");
    expect(bench.ask("DeleteVolume", "disk")).toBe("volume disk is attached to db.0");
    bench.ask("DetachVolume", "disk", { force: true });
    bench.settle();
    bench.ask("AttachVolume", "disk", { instance: "db.1" });
    bench.settle();
    expect(bench.writers()).toEqual(["a3 db.1"]);
    expect(Number(attachmentIn(bench)?.epoch?.slice(2))).toBeGreaterThan(Number(first?.slice(2)));
  });

  it("stays with a silent node until its fence is proven", () => {
    const bench = attached("shared", singleton);
    bench.contact("a1", "lost");
    bench.ask("DetachVolume", "disk", { force: true });
    bench.settle();
    expect(attachmentIn(bench)).toMatchObject({ state: "detaching", why: "a1 does not answer" });
    bench.fence("a1");
    bench.settle();
    expect(bench.ask("AttachVolume", "disk", { instance: "db.1" })).toBe("ok");
  });

  it("is shown with its machine, though not among the volumes that a purge deletes", () => {
    const bench = attached();
    const shown = () => showWorkload(bench.world, bench.world.get(workloads, "db")!, bench.now);
    expect(shown()).toMatchObject({ volumes: [], attachedVolumes: [{ id: "disk", instance: "db.0" }] });
    bench.ask("DetachVolume", "disk");
    bench.settle();
    expect(shown()).not.toHaveProperty("attachedVolumes");
  });

  it("says how it gets to the node of its machine", () => {
    const bench = attached();
    bench.ask("DetachVolume", "disk");
    bench.ask("CreateVolume", "empty", { sizeBytes, node: "a2" });
    bench.settle();
    const attach = (id: string) => bench.try({ type: "AttachVolume", id, instance: "db.1" });
    expect(["disk", "empty"].map(attach)).toMatchObject([
      { hint: "move the volume: aether volume migrate disk --to a3" },
      { hint: "it has no data yet: remove it, and create it with --node a3" },
    ]);
  });

  it("needs a singleton if it is shared, and the machine's node if it is not", () => {
    const bench = attached();
    bench.ask("CreateVolume", "far", { sizeBytes, driver: "shared" });
    expect(bench.ask("AttachVolume", "far", { instance: "db.0" })).toMatch(/^db is no singleton/);
    bench.ask("DetachVolume", "disk");
    bench.settle();
    expect(bench.ask("AttachVolume", "disk", { instance: "db.1" })).toBe("disk is on a1, and db.1 on a3");
    expect(bench.ask("AttachVolume", "disk", { instance: "db.2" })).toBe("there is no instance db.2");
  });

  it("is there again after a stop and an update, and ties its machine to its node", () => {
    const bench = attached();
    bench.ask("StopWorkload", "db");
    bench.settle();
    expect([bench.writers(), attachmentIn(bench)?.state]).toEqual([[], "reserved"]);
    bench.ask("DrainAgent", "a1");
    bench.redeclare({ environment: { N: "1" } });
    bench.settle();
    expect(obstaclesIn(bench)).toEqual([expect.stringContaining("disk is on a1, which is not on duty")]);
    bench.ask("UndrainAgent", "a1");
    bench.settle();
    expect([bench.writers(), attachmentIn(bench)?.state]).toEqual([["a1 db.0"], "attached"]);
  });

  it.each(["folder", "shared"])("on %s storage migrates with its machine, and is not detached meanwhile", (driver) => {
    const bench = attached(driver, singleton);
    const operation = bench.migrate("a3");
    expect(bench.ask("DetachVolume", "disk")).toBe(`operation ${operation} holds the instance db.0`);
    bench.settle();
    expect([bench.writers(), bench.show()?.node, attachmentIn(bench)?.state]).toEqual([["a3 db.0"], "a3", "attached"]);
  });

  it("does not stand in the way of its own machine's successor", () => {
    const bench = attached();
    bench.declare({ environment: { RELEASE: "2" } });
    bench.settle();
    const { instances } = showWorkload(bench.world, bench.world.get(workloads, "db")!, bench.now);
    expect([instances.map(({ revision }) => revision), bench.writers()]).toEqual([[2], ["a1 db.0"]]);
  });

  it("no longer keeps its machine from leaving a lost node once it is detached", () => {
    const bench = attached();
    bench.ask("DetachVolume", "disk");
    bench.settle();
    bench.contact("a1", "lost");
    bench.settle();
    expect(bench.guests).toContain("a2 running");
  });

  it("holds up a migration while it is being detached", () => {
    const bench = attached();
    bench.isMounted = true;
    bench.ask("DetachVolume", "disk");
    bench.migrate("a2");
    bench.settle();
    expect(bench.guests).not.toContain("a2 running");
    bench.isMounted = false;
    bench.settle();
    expect([bench.guests, bench.show()?.node]).toEqual([expect.arrayContaining(["a2 running"]), "a1"]);
  });

  it("counts as open in a machine that reports it, after a recovery has lost the order", () => {
    const bench = AttachmentBench.of(singleton);
    bench.ask("CreateVolume", "disk", { sizeBytes, driver: "shared" });
    const entries = bench.log.length;
    bench.ask("AttachVolume", "disk", { instance: "db.0" });
    bench.settle();
    bench.isMounted = true;
    bench.recover(bench.log.length - entries);
    bench.settle();
    expect(bench.ask("AttachVolume", "disk", { instance: "db.1" })).toBe("db.0 on a1 may still have disk open");
  });
});

type Act = (bench: AttachmentBench, node: NodeName, n: number) => unknown;
const acts: Readonly<Record<string, Act>> = {
  attach: (bench, _node, n) => bench.ask("AttachVolume", "disk", { instance: `db.${n % 2}` }),
  detach: (bench, _node, n) => bench.ask("DetachVolume", "disk", { force: n === 0 }),
  swap: (bench, node, n) => ["detach", "round", "attach", "review"].map((act) => acts[act]?.(bench, node, n)),
  mount: (bench, _node, n) => (bench.isMounted = n % 2 === 0),
  round: (bench) => bench.round(),
  settle: (bench) => bench.settle(),
  lead: (bench) => [bench.schedule(), bench.advance(), bench.review()],
  review: (bench) => bench.review(),
  deliver: (bench, node) => bench.deliver(node),
  report: (bench, node) => bench.report(node),
  cutOff: (bench, node) => bench.contact(node, "lost"),
  fence: (bench, node) => bench.fence(node),
  bringBack: (bench, node) => bench.bringBack(node),
  migrate: (bench, node) => bench.migrate(node),
  drain: (bench, node, n) => bench.ask(n % 2 === 0 ? "DrainAgent" : "UndrainAgent", node),
  order: (bench, _node, n) => bench.ask(["StopWorkload", "StartWorkload", "RestartWorkload"][n % 3] ?? "", "db"),
};

it.each([
  ["shared", singleton],
  ["folder", {}],
])("a %s disk is never open in two machines, and is free in the end", async (driver, template) => {
  const act = fc.tuple(fc.constantFrom(...Object.keys(acts)), fc.constantFrom(...nodeNames), fc.nat(5));
  const property = fc.property(fc.array(act, { minLength: 15, maxLength: 40 }), (story) => {
    const bench = attached(driver, template);
    bench.onStep = () => {
      const holders = bench.world.by(placements, "disk", "disk");
      if (bench.writers().length > 1 || holders.length > 1) throw new Error(`it is open in ${bench.writers().join(" and ")}`);
      if (holders.some(({ row }) => row.node !== bench.show()?.node)) throw new Error("it is open on another node than its own");
    };
    for (const [name, node, n] of story) acts[name]?.(bench, node, n);
    bench.isMounted = false;
    for (const node of nodeNames) bench.bringBack(node);
    bench.settle();
    for (const { id } of bench.world.by(operations, "is", "open")) bench.ask("CancelOperation", id);
    bench.settle();
    bench.ask("DetachVolume", "disk");
    bench.settle();
    expect([bench.writers(), attachmentIn(bench)]).toEqual([[], null]);
  });
  await fc.assert(property, { seed: 29, numRuns: Number(process.env["AETHER_STORIES"] ?? 12) });
});
