import { expect, it } from "vitest";
import { PauseOperation } from "./commands.ts";
import { advance } from "./runner.ts";
import { findOperation, type Operation } from "./operation.ts";
import { OperationBench, operationId as id } from "./testing/operation-bench.ts";
import { patch, PatchBench } from "./testing/patch-kind.ts";

it("a pass asks no step about the nodes that work on their orders and have not changed", () => {
  const names = ["a", "b", "c", "d"];
  const bench = new PatchBench(...names);
  for (const name of names) bench.ignored.add(`${name} boot`);
  bench.patch({ waves: [], maxUnavailable: 4 });
  bench.until(() => bench.nodes().every((line) => line.includes(" boot ")));
  const askedFor = (nodes?: readonly string[]): readonly string[] => {
    const asked = new Array<string>();
    const operation = findOperation(bench.world, bench.catalog, id) as Operation;
    const steps = operation.kind.steps.map((step): typeof step => ({
      ...step,
      observe: (context) => (asked.push(context.target.node), step.observe(context)),
    }));
    advance({ world: bench.world, operation: { ...operation, kind: { ...operation.kind, steps } }, now: bench.now, nodes });
    return asked;
  };
  expect([askedFor(["c"]), askedFor()]).toEqual([["c"], names]);
});

it("the receipt of a node that was changed shares its entry with the next step", () => {
  const bench = new PatchBench("a");
  const entries = new Array<string>();
  bench.onEntry = (events) =>
    entries.push(events.map((event) => `${event.type} ${(event["step"] as string | undefined) ?? ""}`.trim()).join(", "));
  bench.patch();
  bench.until();
  expect(entries).toContain("TargetReported, TargetStepBegun settle");
});

/** The entries in which a step of `b` begins, when `a` goes before it. `meddle` runs after each entry. */
function entriesOfSecond(meddle: (bench: OperationBench, entry: string) => void = () => undefined): readonly string[] {
  const kind = { ...patch, steps: patch.steps.filter(({ name }) => name !== "settle" && name !== "boot") };
  const bench = new OperationBench(["a", "b"], [kind]);
  const entries = new Array<string>();
  bench.onEntry = (events) => {
    entries.push(events.map((event) => `${event.type} ${event.id.at(-1)}`).join(", "));
    meddle(bench, entries.at(-1) ?? "");
  };
  bench.start(kind, { spec: { to: "v2" }, policy: { waves: [] } });
  for (let left = 20; left > 0; left--) bench.round();
  return entries.filter((entry) => /AgentDrain(?:Started|ed) b/.test(entry));
}

it("the end of one node begins the next, and the end of its drain the step after that, each in the receipt's entry", () => {
  expect(entriesOfSecond()).toEqual([
    "TargetReported a, TargetEnded a, AgentDrainCancelled a, TargetStepBegun b, AgentDrainStarted b",
    "AgentReported b, AgentDrained b, TargetStepBegun b",
  ]);
});

it("a pause holds for those entries too", () => {
  const pauseAfter = (wanted: string) =>
    entriesOfSecond((bench, entry) => void (entry.includes(wanted) && bench.must(PauseOperation.of(id, {}))));
  expect(pauseAfter("AgentDrained a")).toEqual([]);
  const afterDrain = entriesOfSecond((bench, entry) => {
    if (!entry.includes("AgentDrainStarted b")) return;
    bench.must(PauseOperation.of(id, {}));
    bench.report("b");
  });
  expect(afterDrain.at(-1)).toBe("AgentReported b, AgentDrained b");
});
