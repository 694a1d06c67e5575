import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { assignmentOf } from "../../runtime/testing/task.ts";
import type { TaskLinks } from "../ports.ts";
import { Node, pass, works } from "../testing/node.ts";

const things = { "placement/a": assignmentOf() };
const message = "it waits for its private address";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

async function startNode(changes: Partial<TaskLinks>): Promise<Node> {
  const links: TaskLinks = {
    findWait: async () => undefined,
    nodeTemplateOf: ({ template }) => template,
    renew: async (task) => task,
    review: async (task) => task,
    join: works,
    forgetIdentity: works,
    release: works,
    handoverOf: () => undefined,
    ...changes,
  };
  const node = new Node();
  node.options = { linksOf: async () => links };
  await node.restartAgent();
  await node.show(things);
  return node;
}

it("a start waits for its address, and says so", async () => {
  let hasAddress = false;
  const node = await startNode({ findWait: async () => (hasAddress ? undefined : { message, isOptional: false }) });
  await pass(60_000);
  expect([node.runs(), node.report()?.message]).toEqual([false, message]);
  hasAddress = true;
  await node.show();
  expect(node.report()).toMatchObject({ phase: "running", message: "" });
});

it("a cluster that only counts keeps no task from starting", async () => {
  const node = await startNode({ findWait: async () => ({ message, isOptional: true }) });
  expect(node.runs()).toBe(false);
  await pass(10_000);
  expect(node.runs()).toBe(true);
});

it("a running task is adopted without a restart, also if the first attempt fails", async () => {
  const network = { address: "10.112.1.10", link: "host" } as const;
  const review = vi.fn<TaskLinks["review"]>(async (task) => (task.network === undefined ? { ...task, network } : task));
  review.mockRejectedValueOnce(new Error("the private network is not ready"));
  const node = await startNode({ review });
  expect(node.report()).not.toHaveProperty("link");
  await pass(5_000);
  expect(node.report()).toMatchObject({ phase: "running", message: "", link: "host" });
  expect(node.starts).toHaveLength(1);
});

it("a task whose interface has the wrong address starts again, and that is no failure", async () => {
  const review = vi.fn<TaskLinks["review"]>(async (task) => task).mockResolvedValueOnce("needs-restart");
  const node = await startNode({ review });
  await pass(60_000);
  expect([node.starts.length, node.report()?.restarts, node.runs()]).toEqual([2, 0, true]);
});
