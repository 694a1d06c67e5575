import { expect, it } from "vitest";
import { MigrationBench } from "../../migration/vm/testing/migration-bench.ts";
import { VolumeBound, VolumeUsed } from "../../storage/volume/events.ts";
import { readyCluster } from "../../testing/rules-bench.ts";
import { specOf } from "../spec/testing/specs.ts";
import { DeclareWorkload, StopWorkload } from "./commands.ts";
import { disruptedWorkloads, missingVolumes } from "./restore-impact.ts";

it.each([
  ["stopped", undefined],
  ["stopped", { state: "stopped", spec: specOf() }],
  ["replaced", { state: "running", spec: specOf({}, { command: ["true"] }) }],
  ["reduced", { state: "running", spec: specOf({ replicas: 0 }) }],
  ["moved", { state: "running", spec: specOf({ constraints: { ...specOf().constraints, nodes: ["a1"] } }) }],
  [undefined, { state: "running", spec: specOf({ replicas: 2 }) }],
])("a restore's effect on a running workload is %s, and none on a stopped one", (expected, wanted) => {
  const bench = readyCluster(1);
  const effect = () => disruptedWorkloads(bench.world, [{ noun: "workload", id: "web", wanted }])[0]?.effect;
  bench.try(DeclareWorkload.of("web", { spec: specOf() }));
  expect(effect()).toBe(expected);
  bench.try(StopWorkload.of("web", {}));
  expect(effect()).toBeUndefined();
});

it("a restore stops a scheduled job between its runs too, but replaces no instance of it", () => {
  const bench = readyCluster(1);
  const restart = { ...specOf().template.restart, when: "never" } as const;
  const spec = specOf({ type: "job", schedule: { cron: "0 2 * * *", timeZone: "UTC" } }, { restart });
  bench.try(DeclareWorkload.of("nightly", { spec }));
  const effects = (wanted: unknown) => disruptedWorkloads(bench.world, [{ noun: "workload", id: "nightly", wanted }]);
  expect(effects(undefined)).toEqual([{ name: "nightly", effect: "stopped" }]);
  expect(effects({ state: "running", spec: { ...spec, template: specOf().template } })).toEqual([]);
});

it("a restore misses the data of the volumes that it brings back, if they had any and the cluster has none", () => {
  const things = [true, false].map((used, slot) => ({ noun: "volume", id: `db.${slot}.data`, wanted: { used } }));
  const bench = new MigrationBench({ volumes: [] });
  expect(missingVolumes(bench.world, things)).toEqual(["db.0.data"]);
  bench.apply([
    VolumeBound.of("db.0.data", { node: "a1", driver: "folder", sizeBytes: 2 ** 30, tenant: null }),
    VolumeUsed.of("db.0.data", {}),
  ]);
  expect(missingVolumes(bench.world, things)).toEqual([]);
});
