import { expect, it } from "vitest";
import type { Change } from "@aether/core/internal/sources/apply/shapes";
import { ApplyBench, blueprintText } from "@aether/core/internal/sources/testing/apply-bench";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { planLines } from "./plan-text.ts";

const spec = (replicas: number) => toSpec({ replicas }, {});
const added = (count: number): Change[] =>
  Array.from({ length: count }, (_, n) => ({ kind: "workload", name: `w${n}`, action: "add", before: null, after: spec(2) }));
const changed: Change = { kind: "workload", name: "db", action: "change", before: spec(2), after: spec(3) };

it("lists more than 50 new objects without their keys, and still shows the keys of a change", () => {
  expect(planLines({ changes: added(50) }).slice(0, 2)).toEqual(["+ workload w0", "    replicas = 2"]);
  expect(planLines({ changes: [...added(51), changed] }).slice(50)).toEqual([
    "+ workload w50",
    "~ workload db",
    "    replicas: 2 -> 3",
    "-o json has the keys of the new objects",
  ]);
});

it("names a service as its file does, also if another application has taken that id", () => {
  const files = { "blog.toml": blueprintText("blog", "", "web"), "shop.toml": blueprintText("shop", "", "web") };
  const { plan } = new ApplyBench().planned(files);
  expect(plan.changes.flatMap(({ deployments }) => deployments)).toEqual(["web.1", "shop-web.1"]);
  expect(planLines(plan).filter((line) => line.startsWith("+"))).toEqual([
    "+ application blog: deploys release 1 of web",
    "+ application shop: deploys release 1 of web",
  ]);
});
