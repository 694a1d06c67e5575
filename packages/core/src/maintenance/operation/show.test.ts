import { expect, it } from "vitest";
import { serveOperations } from "./show.ts";
import { operationId as id } from "./testing/operation-bench.ts";
import { PatchBench } from "./testing/patch-kind.ts";

it("only operators read the logs of a host", () => {
  const bench = new PatchBench("a");
  bench.failing.add("a fetch");
  bench.patch();
  bench.until();
  const readAs = (role: string): string => {
    const request = { params: { id, node: "a" }, now: bench.now, caller: { name: "eve", role } };
    return JSON.stringify(serveOperations(bench.catalog).routes["target"]?.read?.(bench.world, request as never));
  };
  expect(readAs("operator")).toContain("oops");
  expect(readAs("viewer")).toContain("fetch broke");
  expect(readAs("viewer")).not.toContain("oops");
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
