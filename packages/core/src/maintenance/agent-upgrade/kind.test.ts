import { expect, it } from "vitest";
import { lostMs, suspectedMs } from "../../cluster/agent-protocol/times.ts";
import { StartUpgrade } from "../../cluster/upgrade/commands.ts";
import { ReviewFences, StartFenceLevel } from "../../fencing/fence/commands.ts";
import { fences } from "../../fencing/fence/state.ts";
import { FencingSet } from "../../fencing/levels/events.ts";
import { memberOf } from "../../testing/rules-bench.ts";
import { ArtifactTagged } from "../../workloads/artifact/events.ts";
import { samples as placementSamples } from "../../workloads/placement/testing/samples.ts";
import { CancelOperation } from "../operation/commands.ts";
import { OperationBench, operationId } from "../operation/testing/operation-bench.ts";
import { UpgradeAgents } from "./commands.ts";
import { mayReadBundle } from "./kind.ts";

const release = "0.9.0+bbbbbbbbbbbb";
const digest = `sha256:${"ab".repeat(32)}`;
const tag = { name: "aether", version: "1", file: "1", temporary: true, uploaded: 1, by: "operator", bytes: 9 };

function fleet(nodes: readonly string[], level = 8) {
  const bench = new OperationBench(nodes);
  for (const node of nodes) bench.report(node, { level });
  bench.apply([ArtifactTagged.of(digest, tag)]);
  const order = { release, bundles: [{ platform: "linux-x64", digest }], allowOlder: false, withinMs: 60_000, nodes };
  return { bench, start: (changes = {}) => bench.try(UpgradeAgents.of(operationId, { ...order, ...changes })) };
}

it("agents restart in waves and stay on duty: a canary, at most 100 at once, and the members' last", () => {
  const { bench, start } = fleet([...Array.from({ length: 200 }, (_, at) => `a${at}`), "n1", "n2"]);
  const atOnce: number[] = [];
  const seen = new Set<string>();
  // Trials take longer than staging.
  bench.answer = (_node, { step }) => (step === "stage" || bench.now % 10_000 === 0 ? { outcome: "done" } : null);
  start();
  bench.until(() => {
    const onTrial = bench.nodes().filter((line) => line.includes(" trial "));
    atOnce.push(onTrial.length);
    for (const line of onTrial) seen.add(line);
    return bench.show().endedAt !== null;
  });
  expect(bench.show().state).toBe("completed");
  expect([atOnce.find((count) => count > 0), Math.max(...atOnce)]).toEqual([1, 100]);
  expect([...seen].slice(-2).toSorted()).toEqual(["n1 trial on-duty", "n2 trial on-duty"]);
});

/** The groups of nodes that were on trial together, in their order. */
function groupsOnTrial(bench: OperationBench): readonly string[] {
  const groups = new Set<string>();
  bench.answer = (_node, { step }) => (step === "stage" || bench.now % 10_000 === 0 ? { outcome: "done" } : null);
  bench.until(() => {
    const onTrial = bench.show().targets.filter(({ state }) => state === "active");
    if (onTrial.length > 0) groups.add(onTrial.map(({ node }) => node).join(" "));
    return bench.show().endedAt !== null;
  });
  return [...groups];
}

it("the members' agents go together once one of them has passed, which a plain agent does not prove", () => {
  const { bench, start } = fleet(["a1", "n1", "n2", "n3"]);
  start();
  expect(groupsOnTrial(bench)).toEqual(["a1", "n1", "n2 n3"]);
});

function placeSingleton(bench: OperationBench, node: string): void {
  const { incarnation } = bench.agent(node);
  const singleton = { id: `db-${node}.0.5f3a9c1e`, node, incarnation, workloadType: "service", exclusive: true };
  bench.world.apply([{ ...placementSamples[0]!, ...singleton }]);
}

it("the agents of members with singletons go one at a time, and so do those of an earlier release", () => {
  const withSingleton = fleet(["n1", "n2", "n3"]);
  for (const node of ["n2", "n3"]) placeSingleton(withSingleton.bench, node);
  withSingleton.start();
  expect(groupsOnTrial(withSingleton.bench)).toEqual(["n1", "n2", "n3"]);
  const earlier = fleet(["n1", "n2", "n3"], 7);
  earlier.start();
  expect(groupsOnTrial(earlier.bench)).toEqual(["n1", "n2", "n3"]);
});

/** An instance that could run elsewhere, so that a fence is requested when its node is silent. */
function placeMovable(bench: OperationBench, node: string): void {
  const placement = { id: `web-${node}.0.5f3a9c1e`, node, incarnation: bench.agent(node).incarnation };
  bench.world.apply([{ ...placementSamples[0]!, ...placement }]);
}

it("the agents of members with movable work go together, because a fence switches off only what the quorum can spare", () => {
  const { bench, start } = fleet(["n1", "n2", "n3"]);
  for (const node of ["n1", "n2", "n3"]) placeMovable(bench, node);
  start();
  expect(groupsOnTrial(bench)).toEqual(["n1", "n2 n3"]);
});

it("when two members' agents fall silent on trial, only one machine may be switched off", () => {
  const { bench, start } = fleet(["n1", "n2", "n3"]);
  const silent = ["n2", "n3"];
  for (const node of silent) placeMovable(bench, node);
  bench.answer = (node, { step }) => (step === "trial" && silent.includes(node) ? null : { outcome: "done" });
  start();
  bench.until(() => silent.every((node) => bench.nodes().includes(`${node} trial on-duty`)));
  for (const node of silent) bench.contact(node, "suspected");
  bench.must(ReviewFences.of("n2", { names: silent }), memberOf("n1"));
  const dueAt = bench.now + lostMs;
  bench.until(() => bench.now >= dueAt);
  for (const node of silent) bench.must(StartFenceLevel.of(node, {}), memberOf("n1"));
  const [first, second] = silent.map((node) => bench.world.get(fences, node)?.row);
  expect([first?.state, second?.hold?.hold]).toEqual(["acting", "quorum"]);
});

it("the agent of a member goes alone if a fence could switch its machine off while a watchdog resets another", () => {
  const { bench, start } = fleet(["n1", "n2", "n3"]);
  for (const node of ["n1", "n2"]) placeMovable(bench, node);
  placeSingleton(bench, "n3");
  start();
  expect(groupsOnTrial(bench).map((group) => group.split(" ").length)).toEqual([1, 1, 1]);
});

it("the one member at risk does not wait for a member that cannot go down", () => {
  const { bench, start } = fleet(["n1", "n2", "n3"]);
  placeSingleton(bench, "n1");
  placeMovable(bench, "n3");
  start();
  expect(groupsOnTrial(bench).slice(0, 3)).toEqual(["n1", "n2", "n2 n3"]);
});

it("the agents of members whose fences have no power switch go together", () => {
  const { bench, start } = fleet(["n1", "n2", "n3"]);
  placeSingleton(bench, "n1");
  for (const node of ["n2", "n3"]) {
    placeMovable(bench, node);
    const levels = [{ type: "lease", by: "epochs" }] as const;
    bench.apply([FencingSet.of(node, { fencing: { levels, key: bench.agent(node).key, lock: null } })]);
  }
  start();
  expect(groupsOnTrial(bench).map((group) => group.split(" ").length)).toEqual([1, 2]);
});

it.each([
  ["trial", 8, lostMs - suspectedMs],
  ["stage", 8, 5_000],
  ["trial", 7, lostMs - suspectedMs],
])("the fence of a node that falls silent in the step %s, at level %i, waits %i ms", (silentStep, level, waitMs) => {
  const { bench, start } = fleet(["a1"], level);
  placeMovable(bench, "a1");
  bench.answer = (_node, { step }) => (step === silentStep ? null : { outcome: "done" });
  start();
  bench.until(() => bench.nodes().includes(`a1 ${silentStep} on-duty`));
  bench.contact("a1", "suspected");
  bench.round();
  bench.must(ReviewFences.of("a1", { names: ["a1"] }), memberOf("n1"));
  expect(bench.world.get(fences, "a1")?.row.notBefore).toBe(bench.now + waitMs);
});

it("all agents stage the release while the members are upgraded, and none restarts", () => {
  const { bench, start } = fleet(["a1", "n1", "n2", "n3"]);
  const steps = new Set<string>();
  bench.answer = (node, { step }) => (steps.add(`${node} ${step}`), { outcome: "done" });
  bench.must(StartUpgrade.of("home", { to: release, back: false }));
  start({ stageOnly: true });
  bench.until();
  expect([bench.show().state, ...[...steps].toSorted()]).toEqual(["completed", "a1 stage", "n1 stage", "n2 stage", "n3 stage"]);
});

it("drained nodes take nothing from its budget, and add nothing to it", () => {
  const names = Array.from({ length: 101 }, (_, at) => `a${at}`);
  const { bench, start } = fleet(names);
  for (const id of names.slice(1)) bench.must({ type: "DrainAgent", id, reason: "spare" });
  start();
  bench.until();
  expect(bench.show()).toMatchObject({ state: "completed", policy: { maxUnavailable: 100 } });
});

it("an agent that has returned to its old release stops the others", () => {
  const { bench, start } = fleet(["a1", "a2"]);
  bench.answer = (_node, { step }) => (step === "trial" ? { outcome: "failed", why: "it crashed" } : { outcome: "done" });
  start();
  bench.until();
  expect([bench.show().state, ...bench.nodes()]).toEqual(["rolled-back", "a1 rolled-back on-duty", "a2 queued on-duty"]);
});

it("only an agent that has the order may fetch the bundle", () => {
  const { bench, start } = fleet(["a1", "a2"]);
  const readers = () => ["a1", "a2"].filter((node) => mayReadBundle(bench.world, node, digest));
  bench.answer = () => null;
  start({ nodes: ["a1"] });
  bench.round();
  expect([readers(), mayReadBundle(bench.world, "a1", `sha256:${"cd".repeat(32)}`)]).toEqual([["a1"], false]);
  bench.must(CancelOperation.of(operationId, {}));
  bench.until();
  expect(readers()).toEqual([]);
});

it("an older release needs a person's word, and a bundle must be there", () => {
  const { start } = fleet(["a1"]);
  expect(start({ release: "0.5.9" })).toMatchObject({ hint: expect.stringContaining("--back") });
  expect(start({ bundles: [{ platform: "linux-x64", digest: `sha256:${"cd".repeat(32)}` }] })).toMatchObject({
    reason: "not_found",
  });
  expect(start({ release: "0.5.9", allowOlder: true })).toHaveProperty("events");
});
