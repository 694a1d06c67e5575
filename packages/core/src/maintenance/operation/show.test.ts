import { expect, it } from "vitest";
import { hideAnswer } from "../../api/viewer-filter.ts";
import { serveOperations } from "./show.ts";
import { operationId as id } from "./testing/operation-bench.ts";
import { PatchBench } from "./testing/patch-kind.ts";

it("only operators read the logs of a host", () => {
  const bench = new PatchBench("a");
  bench.failing.add("a fetch");
  bench.patch();
  bench.until();
  const route = serveOperations(bench.catalog).routes["target"];
  const answer = route?.read?.(bench.world, { params: { id, node: "a" }, now: bench.now, caller: { name: "eve" } } as never);
  expect(answer).toMatchObject({ evidence: [{ title: "log", text: "oops" }] });
  expect(hideAnswer(route?.success, answer)).toMatchObject({
    why: "fetch broke",
    evidence: [{ title: "log", text: "(hidden)" }],
  });
});

it("an operation names its steps, its commit point and its way back, so that a client can draw any kind", () => {
  const bench = new PatchBench("a");
  bench.patch();
  expect(bench.show()).toMatchObject({
    steps: ["fetch", "drain", "boot", "commit", "settle", "undrain"],
    commitPoint: "commit",
    wayBack: ["revert"],
  });
});
