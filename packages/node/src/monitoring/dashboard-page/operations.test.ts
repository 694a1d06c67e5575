/** The page's picture of an operation and its buttons, held against the real runner with a kind that the page has never heard of. */
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import { PatchBench } from "@aether/core/internal/maintenance/operation/testing/patch-kind";
import { expect, it } from "vitest";
import { steeringOf, stepsOf } from "../../../page/text/operations.ts";

const strip = (operation: OperationAnswer): string =>
  stepsOf(operation)
    .map(({ name, isDone, running, failed }) => `${name}${isDone ? "+" : ""}${">".repeat(running)}${"!".repeat(failed)}`)
    .join(" ");

const offered = (operation: OperationAnswer) =>
  Object.fromEntries(Object.entries(steeringOf(operation)).filter(([, value]) => value));

it("an operation that waits for an approval has begun no step, and its gate is the button", () => {
  const bench = new PatchBench("a", "b");
  bench.patch({ approval: true });
  expect(strip(bench.show())).toBe("fetch drain boot commit settle undrain");
  expect(offered(bench.show())).toEqual({ approve: true, cancel: true });
});

it("a step is done when every node is past it", () => {
  const bench = new PatchBench("a", "b");
  bench.patch({ waves: [1] });
  const seen = new Set<string>();
  bench.until(() => {
    seen.add(strip(bench.show()));
    return bench.show().state === "completed";
  });
  expect([...seen]).toEqual(
    expect.arrayContaining(["fetch drain boot commit settle> undrain", "fetch+ drain+ boot+ commit+ settle> undrain"]),
  );
  expect(strip(bench.show())).toBe("fetch+ drain+ boot+ commit+ settle+ undrain+");
  expect(offered(bench.show())).toEqual({});
});

it("no step counts as done while the answer leaves out nodes that are not", () => {
  const bench = new PatchBench("a", "b");
  bench.patch({ approval: true });
  expect(strip({ ...bench.show(), targets: [] })).not.toContain("+");
});

it("a failure marks its step, and offers to retry, skip or cancel", () => {
  const bench = new PatchBench("a");
  bench.failing.add("a fetch");
  bench.patch();
  bench.until();
  expect(strip(bench.show())).toBe("fetch! drain boot commit settle undrain");
  expect(offered(bench.show())).toEqual({ retry: true, cancel: true });
});

it("a failure offers no retry once a newer operation has taken its node", () => {
  const bench = new PatchBench("a");
  bench.failing.add("a fetch");
  bench.patch();
  bench.until();
  bench.patch({}, "0000abce");
  expect(offered(bench.show())).toEqual({ cancel: true, command: "aether operation cancel 0000abcd --detach" });
});

it.each([
  ["aether operation resume ID --skip box7", { skip: "box7" }],
  ["aether operation resume ID --max-unavailable 3", { budget: 3 }],
  ["aether operation cancel ID", {}],
  ["aether bundle sign FILE", { command: "aether bundle sign FILE" }],
  ["aether operation resume 11111111 --retry", { command: "aether operation resume 11111111 --retry" }],
])("a wait that %j ends gets its button, or else the command", (command, expected) => {
  const bench = new PatchBench("a", "b");
  bench.patch();
  const operation = bench.show();
  const blocker = { why: "", until: null, command: command.replace("ID", operation.id) };
  expect(offered({ ...operation, blocker })).toEqual({ pause: true, cancel: true, ...expected });
});
