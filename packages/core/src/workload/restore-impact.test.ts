import { expect, it } from "vitest";
import { readyCluster } from "../testing/rules-bench.ts";
import { specOf } from "../workload-spec/testing/specs.ts";
import { DeclareWorkload, StopWorkload } from "./commands.ts";
import { disruptedWorkloads } from "./restore-impact.ts";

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
