/** An operation that waits for something which does not come by itself. */
import { expect, it } from "vitest";
import { PauseOperation, ResumeOperation } from "./commands.ts";
import { operationBlocked } from "./conditions.ts";
import { operations } from "./state.ts";
import { operationId as id } from "./testing/operation-bench.ts";
import { PatchBench } from "./testing/patch-kind.ts";

const rounds = (bench: PatchBench, count: number): void => Array.from({ length: count }).forEach(() => bench.round());
const alertOf = ({ world, now, catalog }: PatchBench) =>
  operationBlocked(catalog).check(world.get(operations, id)!.row, id, world, now);

it("raises an alert while a dead node holds it up, but not while nodes are changed or a person has paused it", () => {
  const bench = new PatchBench("a", "b");
  bench.contact("b", "lost");
  bench.patch({ waves: [], maxUnavailable: 2 });
  bench.until(() => bench.nodes()[0]?.startsWith("a boot") === true);
  expect(alertOf(bench)).toBeNull();
  rounds(bench, 20);
  expect(alertOf(bench)).toMatchObject({ summary: `patch ${id} does not go on: b cannot begin: its agent is lost` });
  bench.must(PauseOperation.of(id, {}));
  expect(alertOf(bench)).toBeNull();
});

it("raises none for a window, and is checked again when that opens", () => {
  const bench = new PatchBench("a");
  bench.patch({ windows: ["02:00-03:00"] });
  rounds(bench, 5);
  expect([bench.show().blocker?.until, alertOf(bench)]).toEqual([7_200_000, null]);
  const { world, catalog } = bench;
  expect(operationBlocked(catalog).dueTimes?.(world.get(operations, id)!.row, id, world)).toEqual([7_200_000]);
});

it("waits for a node that is lost while it is prepared, which gives its place to the next", () => {
  const bench = new PatchBench("a", "b");
  bench.ignored.add("a fetch");
  bench.patch({ prepareAtOnce: 1, maxUnavailable: 2, waves: [] });
  bench.round();
  bench.contact("a", "lost");
  rounds(bench, 90);
  expect([bench.show().state, bench.nodes()]).toEqual(["running", ["a pending on-duty", "b done on-duty"]]);
  bench.ignored.clear();
  bench.contact("a", "reachable");
  bench.until();
  expect(bench.show().state).toBe("completed");
});

it("lets a person skip a node whose download does not end", () => {
  const bench = new PatchBench("a", "b");
  bench.ignored.add("a fetch");
  bench.patch();
  bench.round();
  bench.must(ResumeOperation.of(id, { skip: ["a"] }));
  bench.until();
  expect(bench.nodes()).toEqual(["a skipped on-duty", "b done on-duty"]);
});
