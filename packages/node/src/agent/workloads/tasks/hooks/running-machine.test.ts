import { killAfterMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { assignmentOf } from "../../runtime/testing/task.ts";
import { Node, pass } from "../testing/node.ts";

const root = { name: "root", path: "/", sizeBytes: 1, driver: "qcow2" } as const;
const stop = { signal: "SIGTERM", graceMs: 180_000 } as const;
const vm = { engine: "qemu", machine: "q35", balloon: false } as const;
const machine = assignmentOf({ kind: "vm", vm, singleton: true, volumes: [root], stop });
let node: Node;

/** The node's lease lasts until that time. */
const show = (changes: object = {}, leaseUntil = 1e9) => node.show({ "placement/a": { ...machine, ...changes } }, { leaseUntil });

beforeEach(async () => {
  vi.useFakeTimers({ now: 0 });
  node = new Node();
  node.killedBy = "SIGKILL";
  node.machine = { retryFullDisks: async () => [] };
  await show({}, 30_000);
});
afterEach(() => void vi.useRealTimers());

it("a singleton gets its whole grace at a planned stop, and the cut of its power is reported", async () => {
  await show({ wanted: "stopped" });
  await pass(179_999);
  expect(node.runs()).toBe(true);
  await pass(1);
  expect(node.report()).toMatchObject({
    phase: "stopped",
    powerCuts: { count: 1, why: "the guest had not shut down within its grace of 3m" },
  });
});

it("a lease that is lost during a planned stop cuts the grace short", async () => {
  await show({ wanted: "stopped" }, 60_000);
  await pass(60_000 + killAfterMs - 1);
  expect(node.runs()).toBe(true);
  await pass(1);
  expect([node.runs(), node.report()?.powerCuts?.why]).toEqual([false, expect.stringContaining("lease ran out")]);
});

it("a guest that shuts down has no cut of power", async () => {
  await show({ wanted: "stopped" });
  await pass(100_000);
  node.exit(0);
  await pass();
  expect([node.report()?.phase, node.report()?.powerCuts]).toEqual(["stopped", undefined]);
});

it("a guest that was sent to another node has no cut of power when its source ends", async () => {
  node.machine = { isPausedForMigration: async () => true };
  await show({ wanted: "stopped" });
  await pass(180_000);
  expect([node.report()?.phase, node.report()?.powerCuts]).toEqual(["stopped", undefined]);
});

it("each restart that cuts the power counts, and the next stop has the grace of the newest view", async () => {
  const template = { ...machine.template, stop: { ...stop, graceMs: 1_000 } };
  await show({ template });
  for (const run of [2, 3]) await show({ template, run }).then(() => pass(2_000));
  expect(node.report()).toMatchObject({ phase: "running", run: 3, powerCuts: { count: 2 } });
});

it("a guest on a full disk is reported as paused until it goes on, and is left alone while it is being sent", async () => {
  const retryFullDisks = vi.fn<() => Promise<string[]>>(async () => ["its volume root"]);
  node.machine = { retryFullDisks };
  await pass(2_000);
  expect(node.report()).toMatchObject({ isPaused: true, message: expect.stringContaining("its volume root is full") as string });
  retryFullDisks.mockClear().mockResolvedValue([]);
  await show({ isOutgoing: true }).then(() => pass(10_000));
  expect(retryFullDisks).not.toHaveBeenCalled();
  await show();
  expect([node.report(), node.starts.length]).toMatchObject([{ isPaused: false, message: "" }, 1]);
});

it("a disk grows without a restart, also after a refusal by QEMU and a new agent", async () => {
  let sizeBytes = 1;
  node.machine = { ...node.machine, growDisks: () => Promise.reject(new Error("a job has the disk")) };
  await show({ template: { ...machine.template, volumes: [{ ...root, sizeBytes: 9 }] } });
  expect(node.report()?.message).toBe("its disks have not grown yet: a job has the disk");
  node.machine = { ...node.machine, growDisks: async ({ template }) => void (sizeBytes = template.volumes[0]!.sizeBytes) };
  await node.restartAgent();
  await pass(2_000);
  expect([sizeBytes, node.report()?.message, node.starts.length]).toEqual([9, "", 1]);
});
