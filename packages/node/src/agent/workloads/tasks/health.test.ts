import { machineTemplate } from "@aether/core/internal/migration/vm/testing/machine";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { assignmentOf } from "../runtime/testing/task.ts";
import { Node, pass, works } from "./testing/node.ts";

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

const health = { type: "tcp", intervalMs: 1_000, timeoutMs: 500, graceMs: 0, failures: 3 } as const;
const machine = assignmentOf({ ...machineTemplate, health });
const hangs = (): Promise<void> => new Promise(() => undefined);

const holds = {
  "is being sent": (node: Node, isOn: boolean) => node.show({ "placement/a": { ...machine, ...(isOn && { isOutgoing: true }) } }),
  "is paused": async (node: Node, isOn: boolean) => void (node.isPaused = isOn),
};

it.each(Object.entries(holds))("a guest that %s loses its traffic, and is restarted only for later failures", async (_, hold) => {
  const node = new Node();
  await node.show({ "placement/a": machine });
  await pass(100);
  await hold(node, true);
  node.health = hangs;
  await pass(600_000);
  expect(node.report()).toMatchObject({ phase: "running", health: "unhealthy", restarts: 0 });

  await hold(node, false);
  await pass(2_000);
  node.health = works;
  await pass(2_000);
  expect(node.report()).toMatchObject({ phase: "running", health: "healthy", restarts: 0 });

  node.health = hangs;
  await pass(6_000);
  expect(node.report()?.phase).toBe("restarting");
});

it("the time that an engine takes to start a program does not lengthen the pauses between its first checks", async () => {
  const node = new Node();
  node.launch = () => new Promise((resolve) => setTimeout(resolve, 4_000));
  node.health = () => Promise.reject(new Error("nothing listens"));
  await node.show({ "placement/a": assignmentOf({ health: { ...health, graceMs: 60_000 } }) });
  await pass(4_200);
  expect(node.report()).toMatchObject({ phase: "running", health: "unknown" });
  node.health = works;
  await pass(100);
  expect(node.report()?.health).toBe("healthy");
});
