import { describe, expect, it } from "vitest";
import { disruptionOf } from "../../cluster/disruption/state.ts";
import { memberOf } from "../../testing/rules-bench.ts";
import { PlacementReported } from "../../workloads/placement/events.ts";
import { samples as placementSamples } from "../../workloads/placement/testing/samples.ts";
import { ApproveOperation, CancelOperation, PauseOperation, ReportTarget, ResumeOperation } from "./commands.ts";
import { operationStopped } from "./conditions.ts";
import type { StepContext } from "./kind.ts";
import { planOperation } from "./wave-plan.ts";
import { holderOf, operations, targets } from "./state.ts";
import { orderStep } from "./steps.ts";
import { OperationBench, operationId as id } from "./testing/operation-bench.ts";
import { patch, PatchBench } from "./testing/patch-kind.ts";
import { ordersFor } from "./view.ts";

const rounds = (bench: OperationBench, count: number): void => Array.from({ length: count }).forEach(() => bench.round());
const reaches = (bench: OperationBench, line: string): void =>
  bench.until(() => bench.nodes().some((one) => one.startsWith(line)));
const alertOf = ({ world, now }: OperationBench) => operationStopped.check(world.get(operations, id)!.row, id, world, now);
const resume = (fields: Parameters<typeof ResumeOperation.of>[1] = {}) => ResumeOperation.of(id, fields);

/** The nodes in the order in which they began this step. */
function watchStep(bench: OperationBench, step: string): string[] {
  const begun: string[] = [];
  bench.onEntry = (events) => begun.push(...events.filter((event) => event["step"] === step).map((event) => event.id.slice(9)));
  return begun;
}

describe("a plan", () => {
  const names = Array.from({ length: 40 }, (_, at) => `box${at + 10}`);
  const request = (nodes: readonly string[]) => ({ spec: { to: "v2" }, targets: nodes.map((node) => ({ node })) });

  it("has a canary, growing shares, the rest, and the members", () => {
    const bench = new PatchBench(...names, "n1", "n2");
    bench.patch();
    expect(bench.show().waves.map(({ total }) => total)).toEqual([1, 2, 10, 27, 2]);
  });

  it("starts only as the person has seen it, and then needs no approval", () => {
    const bench = new PatchBench("a", "b");
    const policy = { approval: true };
    const { digest } = planOperation(bench.world, patch, { ...request(["b", "a"]), policy }) as { digest: string };
    expect(bench.start(patch, { ...request(["a"]), policy, digest })).toMatchObject({ reason: "stale" });
    bench.start(patch, { ...request(["a", "b"]), policy, digest });
    expect(bench.show().state).toBe("running");
  });

  it("refuses an older agent by name, and a node that is held", () => {
    const bench = new PatchBench("a", "b");
    bench.report("b", { level: 5 });
    expect(bench.patch()).toMatchObject({
      message: "node b cannot take part in the patch: its agent is too old, and must be upgraded first",
    });
    bench.start(patch, request(["a"]));
    expect(bench.start(patch, request(["a"]), "0000eeee")).toMatchObject({ message: `node a is part of operation ${id}` });
    expect(bench.try({ type: "RequestReboot", id: "0000eeee", nodes: ["a"] })).toMatchObject({ reason: "conflict" });
    bench.report("b");
    bench.must({ type: "RequestReboot", id: "0000ffff", nodes: ["b"] });
    expect(bench.start(patch, request(["b"]), "0000eeee")).toMatchObject({ message: "node b is part of operation 0000ffff" });
  });
});

describe("an operation", () => {
  it("changes every node once, frees it, and is forgotten after a week", () => {
    const bench = new PatchBench("a", "b", "c");
    bench.must({ type: "DrainAgent", id: "b", reason: "disk" });
    bench.patch({ maxUnavailable: 2 });
    bench.until();
    expect([bench.show().state, bench.nodes()]).toEqual([
      "completed",
      ["a done on-duty", "b done decommissioned", "c done on-duty"],
    ]);
    expect([...bench.boots.values(), holderOf(bench.world, "a")]).toEqual([1, 1, 1, undefined]);
    bench.round(8 * 86_400_000);
    expect([bench.world.count(operations), bench.world.count(targets)]).toEqual([0, 0]);
  });

  it("does nothing before its digest is approved", () => {
    const bench = new PatchBench("a");
    bench.patch({ approval: true });
    rounds(bench, 3);
    const { digest, blocker } = bench.show();
    expect([bench.nodes(), blocker?.command]).toEqual([["a pending on-duty"], `aether operation approve ${id} ${digest}`]);
    expect(bench.try(ApproveOperation.of(id, { digest: "0".repeat(16) }))).toMatchObject({ reason: "stale" });
    bench.must(ApproveOperation.of(id, { digest }));
    bench.until();
    expect(bench.show().state).toBe("completed");
  });

  it("prepares a few at a time outside its window, wakes when that opens, and gives a drain back when it closes", () => {
    const bench = new PatchBench("a", "b", "c");
    bench.stuck.add("a");
    bench.patch({ windows: ["02:00-02:01"], prepareAtOnce: 2 });
    bench.round();
    expect(bench.nodes()).toEqual(["a fetch on-duty", "b fetch on-duty", "c pending on-duty"]);
    rounds(bench, 6);
    expect([bench.show().counts.queued, bench.show().blocker?.until, bench.world.nextDue()]).toEqual([3, 7_200_000, 7_200_000]);
    bench.now = 7_230_000;
    reaches(bench, "a drain");
    reaches(bench, "a queued on-duty");
    expect([bench.show().blocker?.until, bench.boots.get("a")]).toEqual([7_200_000 + 86_400_000, 0]);
  });

  it("soaks between waves, and stops when the canary is lost meanwhile", () => {
    const bench = new PatchBench("a", "b");
    bench.patch({ soakMs: 30_000 });
    reaches(bench, "a done");
    rounds(bench, 20);
    expect([bench.nodes()[1], bench.show().blocker?.why]).toEqual(["b queued on-duty", "wave 1 soaks"]);
    bench.contact("a", "lost");
    bench.until();
    expect(bench.show()).toMatchObject({ state: "needs-operator", why: "a: after the soak: its agent is lost" });
  });

  it("takes one failure domain after the other", () => {
    const bench = new PatchBench();
    for (const [name, rack] of Object.entries({ a: "r2", b: "r1", c: "r2", d: "r1" })) bench.join(name, { rack });
    bench.patch({ waves: [], failureDomain: "rack", maxUnavailable: 3 });
    reaches(bench, "b drain");
    expect(bench.nodes()).toEqual(["b drain draining", "d drain draining", "a queued on-duty", "c queued on-duty"]);
  });

  it("counts a node that is down for another reason, and says how to go on", () => {
    const bench = new PatchBench("a", "b");
    bench.contact("b", "lost");
    bench.patch();
    rounds(bench, 8);
    expect([bench.nodes(), bench.show().blocker]).toMatchObject([
      ["a queued on-duty", "b pending on-duty"],
      { why: "at most 1 may be unavailable, and these are silent or off duty: b" },
    ]);
    bench.must(resume({ maxUnavailable: 2 }));
    reaches(bench, "a done");
    rounds(bench, 3);
    expect(bench.show().blocker).toMatchObject({
      why: "b cannot begin: its agent is lost",
      command: `aether operation resume ${id} --skip b`,
    });
    bench.must(resume({ skip: ["b"] }));
    bench.until();
    expect([bench.show().state, bench.nodes()[1]]).toEqual(["completed", "b skipped on-duty"]);
  });

  it("takes members last, each under the disruption budget, and the leader at the very end", () => {
    const bench = new PatchBench("n1", "n2", "n3", "z");
    bench.must({ type: "RecordLeader", id: "home", node: "n1", member: 1, term: 2 }, memberOf("n1"));
    const begun = watchStep(bench, "boot");
    bench.patch({ maxUnavailable: 4 });
    reaches(bench, "n2 boot");
    expect(disruptionOf(bench.world)).toMatchObject({ node: "n2", purpose: "operation" });
    bench.until();
    expect([begun, disruptionOf(bench.world)]).toEqual([["z", "n2", "n3", "n1"], undefined]);
  });

  it("takes a node with a primary after the other agents, and after the other members with the leader", () => {
    const bench = new PatchBench("n1", "n2", "n3", "a", "z");
    bench.must({ type: "RecordLeader", id: "home", node: "n1", member: 1, term: 2 }, memberOf("n1"));
    const reported = placementSamples[1] as typeof PlacementReported.Type;
    const made = placementSamples[0]!;
    for (const node of ["a", "n2"]) {
      const placement = `db-${node}.0.5f3a9c1e`;
      const state = { ...reported.state, phase: "running", roles: ["primary"] } as const;
      bench.apply([{ ...made, id: placement, node }, PlacementReported.of(placement, { stamp: reported.stamp, state })]);
    }
    const begun = watchStep(bench, "boot");
    bench.patch();
    bench.until();
    expect(begun).toEqual(["z", "a", "n3", "n1", "n2"]);
  });

  it("gives orders to a member that has no agent, and takes its receipts only", () => {
    const step = orderStep({ name: "restart", effect: "change", deadlineMs: () => 9_000, order: () => null });
    const restart = { ...patch, name: "member-patch", executor: "member", steps: [step] } as const;
    const bench = new OperationBench([], [restart]);
    bench.start(restart, { spec: { to: "" }, targets: [{ node: "n1" }, { node: "n2" }] });
    reaches(bench, "n1 restart");
    const report = ReportTarget.of(`${id}/n1`, {
      stamp: bench.stamp("n1"),
      state: { operation: id, step: "restart", attempt: 1, outcome: "failed" },
    });
    for (const actor of [{ name: "n1", role: "agent" }, memberOf("n2")] as const)
      expect(bench.try(report, actor)).toMatchObject({ reason: "forbidden" });
    bench.until();
    expect(bench.nodes()).toEqual(["n1 done -", "n2 done -"]);
  });

  it("waits with its member while another operation has one under way, also where nothing is drained", () => {
    const step = orderStep({ name: "switch", effect: "change", deadlineMs: () => 60_000, order: () => null });
    const kind = { ...patch, name: "switch", steps: [step] };
    const bench = new OperationBench(["n2", "n3"], [kind]);
    bench.answer = () => null;
    bench.start(kind, { spec: { to: "" }, targets: [{ node: "n2" }] });
    bench.start(kind, { spec: { to: "" }, targets: [{ node: "n3" }] }, "0000eeee");
    rounds(bench, 5);
    expect([bench.nodes("0000eeee"), bench.show("0000eeee").blocker?.why]).toEqual([
      ["n3 queued on-duty"],
      "member n2 is under way in another operation",
    ]);
  });

  it("skips a node that was revoked before its turn", () => {
    const bench = new PatchBench("a", "b");
    bench.patch();
    bench.must({ type: "RevokeAgent", id: "b" });
    bench.until();
    expect(bench.show()).toMatchObject({
      state: "completed",
      targets: [{ state: "done" }, { state: "skipped", why: "it was revoked" }],
    });
  });
});

describe("a failure", () => {
  function failedAt(...failing: readonly string[]): PatchBench {
    const bench = new PatchBench("a", "b", "c");
    for (const step of failing) bench.failing.add(`b ${step}`);
    bench.patch({ prepareAtOnce: 1, waves: [1, 1] });
    bench.until();
    return bench;
  }

  it.each([
    [["fetch"], "failed", "b failed on-duty", "b: fetch broke"],
    [["commit"], "rolled-back", "b rolled-back on-duty", "b: commit broke"],
    [["commit", "revert"], "needs-operator", "b needs-operator decommissioned", "b: commit broke"],
  ])("in %s ends it as %s, and raises the alert", (steps, state, node, why) => {
    const bench = failedAt(...steps);
    expect([bench.show().state, bench.nodes()[1], bench.show().why, bench.boots.get("c")]).toEqual([state, node, why, 0]);
    expect([alertOf(bench), holderOf(bench.world, "c")]).toMatchObject([
      { summary: expect.stringContaining(`${id} has stopped: ${why}`) },
      undefined,
    ]);
    expect(bench.world.get(targets, `${id}/b`)?.row.evidence).toEqual([{ title: "log", text: "oops" }]);
    bench.must(CancelOperation.of(id, {}));
    bench.try({ type: "UndrainAgent", id: "b" });
    expect([alertOf(bench), bench.try(resume({ failed: "retry" }))]).toMatchObject([null, { reason: "conflict" }]);
  });

  it("after the commit point has no way back", () => {
    const bench = new PatchBench("a");
    const reverted = watchStep(bench, "revert");
    bench.patch();
    reaches(bench, "a settle");
    bench.contact("a", "lost");
    bench.until();
    expect([bench.nodes(), reverted]).toEqual([["a needs-operator decommissioned"], []]);
  });

  it("is not retried while its node is on the way back", () => {
    const bench = new PatchBench("a");
    bench.failing.add("a commit");
    bench.patch();
    bench.until(() => bench.show().targets[0]?.why !== "");
    expect(bench.try(resume({ failed: "retry" }))).toMatchObject({ message: `operation ${id} still has nodes under way` });
  });

  it("is not called rolled back when its way back no longer applies", () => {
    const revert = { ...patch.wayBack![0]!, applies: ({ target }: StepContext) => target.why === "" };
    const kind = { ...patch, name: "fickle", wayBack: [revert] };
    const bench = new OperationBench(["a"], [kind]);
    bench.answer = (_node, { step }) => ({ outcome: step === "fetch" ? "done" : "failed" });
    bench.start(kind, { spec: { to: "v2" } });
    bench.until();
    expect(bench.nodes()).toEqual(["a needs-operator decommissioned"]);
  });

  it("after a cancellation raises the alert while it leaves a node drained", () => {
    const bench = new PatchBench("a");
    for (const step of ["commit", "revert"]) bench.failing.add(`a ${step}`);
    bench.patch();
    reaches(bench, "a boot");
    bench.must(CancelOperation.of(id, {}));
    bench.until();
    expect(alertOf(bench)).toMatchObject({ summary: expect.stringContaining("a: commit broke"), severity: "critical" });
    bench.must({ type: "UndrainAgent", id: "a" });
    expect(alertOf(bench)).toBeNull();
  });

  it("by silence comes at the step's deadline", () => {
    const bench = new PatchBench("a");
    bench.ignored.add("a commit");
    bench.patch();
    bench.until(() => bench.show().targets[0]?.step === "commit");
    expect(JSON.stringify(bench.show())).toContain("it has been given the order");
    bench.until();
    expect(bench.show()).toMatchObject({ state: "rolled-back", why: "a: commit has timed out: it has not answered" });
  });

  it("is retried only by a person's word, a few times, and the retry ends the drain that was left", () => {
    const bench = failedAt("commit", "revert");
    expect(bench.try(resume())).toMatchObject({ message: `operation ${id} has failed at b` });
    bench.must(resume({ failed: "retry" }));
    bench.until();
    bench.failing.clear();
    bench.must(resume({ failed: "retry" }));
    expect(holderOf(bench.world, "c")).toBe(id);
    bench.until();
    expect([bench.nodes(), alertOf(bench)]).toEqual([["a done on-duty", "b done on-duty", "c done on-duty"], null]);
  });

  it("is skipped when its attempts are spent", () => {
    const bench = failedAt("commit", "revert");
    for (let retry = 0; retry < 2; retry++) {
      bench.must(resume({ failed: "retry" }));
      bench.until();
    }
    expect(bench.try(resume({ failed: "retry" }))).toMatchObject({ message: `operation ${id} has tried b 3 times` });
    bench.must(resume({ failed: "skip" }));
    bench.until();
    expect(bench.nodes()).toEqual(["a done on-duty", "b skipped decommissioned", "c done on-duty"]);
  });

  it("is not resumed after a newer operation has taken its nodes, which ends the drain that was left", () => {
    const bench = failedAt("commit", "revert");
    bench.failing.clear();
    bench.patch({ maxUnavailable: 2 }, "0000eeee");
    bench.until();
    expect(bench.nodes("0000eeee")[0]).toBe("b done on-duty");
    expect([bench.try(resume({ failed: "retry" })), alertOf(bench)]).toMatchObject([
      { message: expect.stringContaining("0000eeee") },
      null,
    ]);
  });
});

describe("a person", () => {
  it.each([
    ["pauses", PauseOperation.of(id, {}), "paused"],
    ["cancels", CancelOperation.of(id, {}), "cancelled"],
  ])("who %s it gets back what drains, while what was changed goes on", (_, command, state) => {
    const bench = new PatchBench("a", "b", "c");
    bench.stuck.add("b");
    bench.patch({ waves: [], maxUnavailable: 2 });
    reaches(bench, "a boot");
    bench.must(command);
    rounds(bench, 10);
    expect([bench.show().state, bench.nodes()]).toEqual([state, ["a done on-duty", "b queued on-duty", "c queued on-duty"]]);
  });

  it("who cancels it withdraws the orders that prepare, and a late receipt changes nothing", () => {
    const bench = new PatchBench("a");
    bench.ignored.add("a fetch");
    bench.patch();
    bench.round();
    expect(ordersFor(bench.world, patch, "a")).toEqual([
      { operation: id, kind: "patch", step: "fetch", attempt: 1, boot: "boot-0", order: { to: "v2" } },
    ]);
    bench.must(CancelOperation.of(id, {}));
    bench.until();
    const late = ReportTarget.of(`${id}/a`, {
      stamp: bench.stamp("a"),
      state: { operation: id, step: "fetch", attempt: 1, outcome: "done" },
    });
    expect([ordersFor(bench.world, patch, "a"), bench.must(late, { name: "a", role: "agent" }).events]).toEqual([[], []]);
  });
});
