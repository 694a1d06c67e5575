import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { diskWaitMsMax } from "../../../storage/cloud-disks/wait.ts";
import { assignmentOf } from "../../runtime/testing/task.ts";
import { Node, pass } from "../testing/node.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

async function nodeWithoutDisk() {
  const disk = { isMounted: false };
  const node = new Node();
  node.options = { findAwaitedDisk: () => (disk.isMounted ? undefined : "the cloud disk disk-0001: there is no device") };
  node.prepare = () => (disk.isMounted ? Promise.resolve() : Promise.reject(new Error("it is not mounted")));
  await node.restartAgent();
  await node.show({ "placement/a": assignmentOf({}) });
  return { node, disk };
}

it("a new task says which disk it waits for, and starts when that is mounted", async () => {
  const { node, disk } = await nodeWithoutDisk();
  await pass(60_000);
  expect(node.report()).toMatchObject({
    phase: "starting",
    message: "it waits for the cloud disk disk-0001: there is no device",
  });
  disk.isMounted = true;
  await pass(1_000);
  expect(node.report()).toMatchObject({ phase: "running", restarts: 0, message: "" });
});

it("a placement whose disk never comes is refused", async () => {
  const { node } = await nodeWithoutDisk();
  await pass(diskWaitMsMax + 1_000);
  expect(node.report()).toMatchObject({ phase: "refused", message: "it is not mounted" });
});

it("a task whose disk fails waits for it without a limit, and uses no restart", async () => {
  const { node, disk } = await nodeWithoutDisk();
  disk.isMounted = true;
  await pass(1_000);
  disk.isMounted = false;
  node.supervisor.evict("a", { why: "interrupted", message: "the disk has failed" });
  await pass(2 * diskWaitMsMax);
  expect(node.runs()).toBe(false);
  disk.isMounted = true;
  await pass(1_000);
  expect(node.starts).toHaveLength(2);
  expect(node.report()).toMatchObject({ phase: "running", restarts: 0 });
});
