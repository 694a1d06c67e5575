import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { killAfterMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { assignmentOf } from "../../runtime/testing/task.ts";
import { Node, pass } from "../testing/node.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Its hooks run until the test ends them, or until they are called off. */
async function startNode() {
  const node = new Node();
  const hooks: { name: string; signal: AbortSignal; end: (fault: string | null) => void }[] = [];
  node.options = {
    runHook: (_task, { name }, signal) =>
      new Promise((end) => {
        hooks.push({ name, signal, end });
        signal.addEventListener("abort", () => end("was called off"));
      }),
  };
  await node.restartAgent();
  const show = (assignment: Assignment, leaseMs = 15_000) =>
    node.show({ "placement/a": assignment }, { leaseUntil: leaseMs === 0 ? 0 : Date.now() + leaseMs });
  return { node, hooks, show };
}

describe("an instance with [peers]", () => {
  const waiting = assignmentOf({ peers: { start: "together", leave: ["remove"], hookTimeoutMs: 1_000 } });
  const admitted = { ...waiting, admission: { slots: [0, 1], isFounder: false } };
  const hook = { kind: "leave", slot: 1, orderedAt: 7 } as const;
  const ordered = { ...waiting, admission: { ...admitted.admission, hook } };

  it("starts only when it is admitted, and is not restarted when its peers change", async () => {
    const { node, show } = await startNode();
    await show(waiting);
    await pass(600_000);
    expect([node.runs(), node.report()]).toMatchObject([false, { peerData: "none", host: "10.0.0.7" }]);
    expect(node.report()?.message).toBe("it waits for its turn to start");
    await show(admitted);
    await show({ ...waiting, admission: { slots: [0, 1, 2], isFounder: false } });
    await pass(60_000);
    expect([node.starts.length, node.report()]).toMatchObject([1, { phase: "running", message: "" }]);
  });

  it("repeats a hook until it has passed, and no more", async () => {
    const { node, hooks, show } = await startNode();
    await show(ordered);
    hooks[0]?.end("exited with code 1");
    await pass(2_000);
    expect(node.report()?.peerHook).toEqual({ ...hook, fault: "exited with code 1" });
    hooks[1]?.end(null);
    await pass(5_000);
    await show(ordered);
    expect(hooks.map(({ name }) => name)).toEqual(["leave for web.1", "leave for web.1"]);
    expect(node.report()?.peerHook).toEqual({ ...hook, fault: null });
  });

  it("runs no hook of a stored view, and ends one that is taken back", async () => {
    const { hooks, show } = await startNode();
    await show(ordered, 0);
    expect(hooks).toEqual([]);
    await show(ordered);
    await show(admitted);
    expect(hooks.map(({ signal }) => signal.aborted)).toEqual([true]);
  });
});

describe("the hook before a stop", () => {
  const stop = { signal: "SIGTERM", graceMs: 8_000, before: ["step-down"], hookTimeoutMs: 600_000 } as const;

  it("holds the stop back until it has ended, also if it fails", async () => {
    const { node, hooks, show } = await startNode();
    await show(assignmentOf({ stop }));
    await show(assignmentOf({ stop }, { wanted: "stopped" }));
    await pass(60_000);
    expect(node.runs()).toBe(true);
    hooks[0]?.end("exited with code 1");
    await pass(8_000);
    expect(node.report()?.phase).toBe("stopped");
  });

  it("does not keep a singleton running beyond its lease", async () => {
    const { node, hooks, show } = await startNode();
    await show(assignmentOf({ stop, singleton: true }));
    await show(assignmentOf({ stop, singleton: true }, { wanted: "stopped" }));
    await pass(15_000 + killAfterMs);
    expect([node.runs(), hooks.map(({ signal }) => signal.aborted)]).toEqual([false, [true]]);
  });
});
