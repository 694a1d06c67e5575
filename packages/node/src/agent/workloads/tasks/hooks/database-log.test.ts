import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { assignmentOf } from "../../runtime/testing/task.ts";
import { Node, pass } from "../testing/node.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("a task that has ended by itself starts again only after its databases are unblocked", async () => {
  const unblocked = Promise.withResolvers<void>();
  const node = new Node();
  node.options = { unblockDatabases: () => unblocked.promise };
  await node.restartAgent();
  await node.show({ "placement/a": assignmentOf({}) });
  await pass(5_000);
  node.exit(1);
  await pass(60_000);
  expect(node.starts).toHaveLength(1);
  unblocked.resolve();
  await pass(60_000);
  expect(node.starts).toHaveLength(2);
});
