import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { votersNeeded } from "../../cluster/disruption/quorum-can-spare.ts";
import { disruptionOf } from "../../cluster/disruption/state.ts";
import { FenceLevelStarted } from "../../fencing/fence/events.ts";
import type { Identity } from "../../kernel/event.ts";
import { memberOf, operator, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { disruptionController } from "./decide.ts";

const n1 = memberOf("n1");
const other: Identity = { name: "oncall", role: "operator" };
const begin = (node: string, purpose = "restart") => ({ type: "BeginDisruption", id: "members", purpose, node, forMs: 60_000 });
const contact = (bench: RulesBench, id: string, to: string) => bench.try({ type: "RecordContact", id, contact: to }, n1);

function settle(bench: RulesBench): void {
  for (const command of disruptionController.reconcile(bench.world, { changed: new Set(), due: [], sweep: true }, bench.now))
    bench.try(command, n1);
}

function switchable(size: number): RulesBench {
  const bench = readyCluster(size);
  for (let n = 1; n <= size; n++) bench.try({ type: "SetFenceLevels", id: `n${n}`, levels: [{ type: "provider" }] });
  return bench;
}

it("a stop needs a majority of all, a removal one of the others, and a restart of one or two voters all others", () => {
  const needed = (absence: "stop" | "restart" | "remove") => [1, 2, 3, 4, 5].map((voters) => votersNeeded(voters - 1, absence));
  expect([needed("stop"), needed("restart"), needed("remove")]).toEqual([
    [1, 2, 2, 3, 3],
    [0, 1, 2, 3, 3],
    [1, 1, 2, 2, 3],
  ]);
});

describe("while one operator restarts a member", () => {
  const message = "ops is restarting member n2";

  it("another is told so, whichever way they would take a second one down", () => {
    const bench = switchable(5);
    bench.try(begin("n2"));
    const power = { type: "RequestPower", id: "n3", action: "reset" };
    for (const command of [begin("n3"), begin("n3", "upgrade"), begin("n3", "replace"), begin("n2", "upgrade"), power])
      expect(bench.try(command, other)).toMatchObject({ rejected: true, message });
  });

  it("it does not count for the quorum of a drain", () => {
    const bench = readyCluster(3);
    bench.try(begin("n2"));
    expect(bench.outcome({ type: "DrainNode", id: "n3" })).toBe("quorum_at_risk");
  });

  it("a forced shutdown is told so too, unless the quorum can spare its member, or that is silent", () => {
    const force = (id: string) => ({ type: "ShutDownNode", id, force: true, reason: "in a hurry" });
    const three = readyCluster(3);
    const five = readyCluster(5);
    for (const bench of [three, five]) bench.try(begin("n2"));
    expect(three.try(force("n3"), other)).toMatchObject({ reason: "quorum_at_risk", message });
    expect(five.outcome(force("n3"), other)).toEqual(["NodeShutdownStarted"]);
    contact(three, "n3", "lost");
    expect(three.outcome(force("n3"), other)).toEqual(["NodeShutdownStarted"]);
  });

  it("the member that hangs can still be reset, or replaced once it is silent", () => {
    const reset = switchable(3);
    const replaced = switchable(3);
    for (const bench of [reset, replaced]) bench.try(begin("n2"));
    expect(reset.outcome({ type: "RequestPower", id: "n2", action: "reset" }, other)).toContain("PowerRequested");
    contact(replaced, "n2", "lost");
    expect(replaced.outcome(begin("n2", "replace"), other)).toEqual(["DisruptionBegun"]);
  });

  it("a late end of an earlier disruption frees nothing", () => {
    const bench = readyCluster(3);
    bench.try(begin("n2"));
    const end = { type: "EndDisruption", id: "members", index: disruptionOf(bench.world)?.index };
    bench.try(end, memberOf("n2"));
    bench.try(begin("n3"));
    expect(bench.outcome(end, memberOf("n2"))).toEqual([]);
  });

  it("its time runs out, and a member that has not returned still keeps the others up", () => {
    const bench = readyCluster(3);
    bench.try(begin("n2"));
    contact(bench, "n2", "lost");
    settle(bench);
    expect(bench.try(begin("n3"))).toMatchObject({ message });
    bench.now += 60_000;
    settle(bench);
    expect(bench.try(begin("n3"))).toMatchObject({ message: expect.stringContaining("1 of 3 members are left") });
  });
});

it("a member that is being shut down makes no quorum for one that speaks, but does for the fence of a silent one", () => {
  const bench = switchable(3);
  bench.try({ type: "ShutDownNode", id: "n3", force: true, reason: "moving" });
  const asked = [begin("n2", "replace"), { type: "RequestPower", id: "n2", action: "off" }];
  for (const command of asked)
    expect(bench.try(command, other)).toMatchObject({ message: expect.stringContaining("1 of 3 members are left") });
  contact(bench, "n2", "lost");
  expect(bench.outcome({ type: "RequestFence", id: "n2", because: "dead" }, other)).toEqual(["FenceRequested"]);
});

it("a power switch holds the budget until the member is seen to be off", () => {
  const bench = switchable(5);
  bench.try({ type: "RequestPower", id: "n2", action: "off" });
  settle(bench);
  expect(bench.try(begin("n3"), other)).toMatchObject({ message: "ops is switching the power of member n2" });
  contact(bench, "n2", "suspected");
  settle(bench);
  expect(bench.outcome(begin("n3"), other)).toEqual(["DisruptionBegun"]);
});

it("a member whose fence is cancelled in the act may be off, so the budget is held until the rows would show that", () => {
  const bench = switchable(3);
  bench.try({ type: "RequestFence", id: "n2", because: "it hangs" });
  bench.world.apply([FenceLevelStarted.of("n2", { step: 1, position: 0, level: "provider" })]);
  bench.try({ type: "CancelFence", id: "n2", because: "a mistake" });
  settle(bench);
  const power = { type: "RequestPower", id: "n3", action: "off" };
  expect(bench.try(power, other)).toMatchObject({ message: "ops is cancelling the fence of member n2" });
  bench.now += 60_000;
  settle(bench);
  expect(bench.outcome(power, other)).toContain("PowerRequested");
});

it("no order of requests by two operators takes a quorum down, however late the rows learn of a silence", async () => {
  const step = fc.record({
    act: fc.constantFrom("restart", "upgrade", "replace", "power", "notice", "return"),
    n: fc.nat(6),
    actor: fc.constantFrom(operator, other),
  });
  const property = fc.property(fc.constantFrom(3, 4, 5, 7), fc.array(step, { maxLength: 40, size: "max" }), (size, steps) => {
    const bench = switchable(size);
    const down = new Set<string>();
    for (const { act, n, actor } of steps) {
      const node = `n${(n % size) + 1}`;
      if (act === "notice") {
        if (down.has(node)) contact(bench, node, "lost");
      } else if (act === "return") {
        const row = disruptionOf(bench.world);
        if (!down.delete(node)) continue;
        contact(bench, node, "reachable");
        if (row?.node === node) bench.try({ type: "EndDisruption", id: "members", index: row.index }, n1);
      } else {
        const done = bench.try(act === "power" ? { type: "RequestPower", id: node, action: "off" } : begin(node, act), actor);
        if (!("rejected" in done) && done.events.length > 0) down.add(node);
      }
      settle(bench);
      expect(2 * (size - down.size)).toBeGreaterThan(size);
    }
  });
  await fc.assert(property, { seed: 26, numRuns: 300 });
});
