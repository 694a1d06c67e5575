import { expect, it } from "vitest";
import { MigrationBench, nodeNames } from "../../migration/vm/testing/migration-bench.ts";
import { newTarget } from "../../maintenance/operation/state.ts";
import { request } from "../../storage/backup/request.ts";
import { DrbdCopyAdopted, DrbdCopyMarked, DrbdCopyReported } from "../../storage/drbd/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import { memberOf } from "../../testing/rules-bench.ts";
import { VolumeBound, VolumeUsed } from "../../storage/volume/events.ts";
import { GiB, specOf } from "../../workloads/spec/testing/specs.ts";
import { replicationUpgrade } from "./kind.ts";
import { planUpgrade } from "./plan.ts";
import { defaultBackupPolicy } from "../../workloads/spec/backup.ts";
import { WorkloadDeclared } from "../../workloads/workload/events.ts";

/** An upgrade of till.0.data on a2 is planned. */
function planned(withoutRestic?: string) {
  const bench = new MigrationBench();
  const bind = (id: string): void =>
    bench.apply([VolumeBound.of(id, { node: "a2", driver: "drbd", sizeBytes: GiB, tenant: "shop" }), VolumeUsed.of(id, {})]);
  for (const name of nodeNames) {
    const stamp = { epoch: { generation: 1, index: 1 }, boot: "boot", sequence: 5_000 };
    const drbd = { address: `10.0.0.${name[1]}`, version: "8.4.11" };
    const state = {
      version: "0.8.0",
      level: 8,
      running: 0,
      strays: [],
      refused: [],
      obeys: null,
      drbd,
      ...(name === withoutRestic && { lacksRestic: true }),
    };
    bench.try({ type: "ReportAgent", id: name, stamp, state }, { name, role: "agent" });
  }
  bench.try({ type: "SetTenant", id: "shop", tenant: { vlan: null, quota: { diskBytes: 2 * GiB } } });
  bind("till.0.data");
  const plan = planUpgrade(bench.world, { copies: 2 });
  if ("rejected" in plan) throw new Error(plan.message);
  const context = { world: bench.world, now: bench.now, spec: plan.spec, target: newTarget("0000abcd", "a2", 0), isLate: false };
  const add = () => replicationUpgrade.steps.find(({ name }) => name === "add")?.begin?.(context);
  return { bench, bind, add, context };
}

it("adds no copy to a host that has joined under the primary's name since the snapshot", () => {
  const { bench, context } = planned();
  bench.apply([request(bench.world, "till.0.data.0000abcd", { kind: "snapshot", name: "upgrade-0000abcd" })]);
  bench.contact("a2", "lost");
  bench.try({ type: "ShutDownAgent", id: "a2", force: true, reason: "burnt" });
  const key = "5f".repeat(32);
  bench.try({ type: "CreateAgentToken", id: key.slice(0, 12), hash: key, name: "a2" });
  bench.try({ type: "JoinAgent", id: "a2", hash: key, key, address: "192.0.2.7" }, memberOf("n1"));
  const verdict = replicationUpgrade.steps.find(({ name }) => name === "add")?.observe(context);
  expect(verdict).toMatchObject({ is: "failed", why: "a2 is another host now" });
});

it("adds no copy beyond a quota that has filled since the plan", () => {
  const { bind, add } = planned();
  expect(add()?.is).toBe("beginning");
  bind("stock.0.data");
  expect(add()).toEqual({ is: "waiting", why: "till.0.data: tenant shop would hold 3 GiB of 2 GiB" });
});

it("refuses three copies on DRBD 8.4", () => {
  expect(planUpgrade(planned().bench.world, { copies: 3 })).toMatchObject({ message: expect.stringContaining("need DRBD 9") });
});

it.for([
  ["diverged", "lost", "failed"],
  ["outdated", "differs", "failed"],
  ["outdated", "lost", "waiting"],
] as const)("waits for an adopted copy only if it needs no person: %s and %s is %s", ([state, link, verdict]) => {
  const { bench, add, context } = planned();
  const id = "till.0.data";
  const begun = add();
  const node = context.spec.volumes[0]?.to[0] ?? "";
  if (begun?.is === "beginning") bench.apply(begun.events);
  bench.apply([DrbdCopyAdopted.of(id, { node }), DrbdCopyMarked.of(id, { node, state })]);
  const stamp = { epoch: { generation: 1, index: 1 }, boot: "boot", sequence: 6_000 };
  const own = { isPrimary: true, needsToBeAlone: false, disk: "usable", type: "device", fault: null } as const;
  const report = { ...own, index: bench.world.get(volumes, id)!.row.index, links: [{ node, state: link }] };
  bench.apply([DrbdCopyReported.of(id, { node: "a2", stamp, state: report })]);
  expect(replicationUpgrade.steps.at(-1)?.observe(context).is).toBe(verdict);
});

it("does not return to a volume that has got its new copy and lost another", () => {
  const { bench, add, context } = planned();
  const id = "till.0.data";
  const begun = add();
  const node = context.spec.volumes[0]?.to[0] ?? "";
  if (begun?.is === "beginning") bench.apply(begun.events);
  bench.apply([DrbdCopyAdopted.of(id, { node })]);
  // As if the plan had counted on a further copy, whose node has left since.
  context.spec = { ...context.spec, copies: 3 };
  expect(add()).toEqual({ is: "beginning", events: [] });
});

it("prefers a node that can back the volume up, and warns of a chosen one that cannot", () => {
  const { bench, context } = planned("a1");
  expect(context.spec.volumes).toMatchObject([{ to: ["a1"] }]);
  const backup = { ...defaultBackupPolicy, repository: { location: "/backups", password: "${secrets:restic}" } };
  bench.apply([WorkloadDeclared.of("till", { spec: specOf({ backup }) })]);
  expect(planUpgrade(bench.world, { copies: 2 })).toMatchObject({ spec: { volumes: [{ to: ["a3"] }] } });
  expect(planUpgrade(bench.world, { copies: 2, to: ["a1"] })).toMatchObject({
    notes: expect.arrayContaining([expect.stringContaining("a1 lacks restic")]),
  });
});
