import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { assignmentOf } from "../../runtime/testing/task.ts";
import { Node, pass } from "../testing/node.ts";
import type { TaskLinks } from "../ports.ts";

const side = { "placement/a": assignmentOf({ container: { networkOf: "vpn" } }) };
const owner = { ...assignmentOf({ container: { sharesNetwork: true } }), workload: "vpn" };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("a side container never starts without the network of its own tenant's owner", async () => {
  const node = new Node();
  await node.show({ ...side, "placement/b": { ...owner, tenant: "other" } });
  await pass(600_000);
  expect([node.runs("b"), node.runs(), node.report()?.message]).toEqual([true, false, "it waits for the network of vpn"]);
});

it("it restarts with its owner, which counts as no crash, and not with the agent", async () => {
  const node = new Node();
  await node.show({ ...side, "placement/b": owner });
  await pass(5_000);
  await node.restartAgent();
  await pass(60_000);
  expect(node.starts).toHaveLength(2);
  node.exit(1, "b");
  await pass(60_000);
  expect([node.starts.length, node.report()]).toMatchObject([4, { phase: "running", restarts: 0 }]);
});

it("an owner that exits loses its interface while its side container still runs", async () => {
  const released: string[] = [];
  const links: Partial<TaskLinks> = {
    findWait: async () => undefined,
    review: async (task) => task,
    forgetIdentity: async () => undefined,
    release: async ({ id }) => void released.push(id),
  };
  const node = new Node();
  node.options = { linksOf: async () => links as TaskLinks };
  await node.restartAgent();
  await node.show({ ...side, "placement/b": { ...owner, network: { address: "10.200.0.9", link: "veth" } } });
  await pass(5_000);
  node.exit(1, "b");
  await pass();
  expect([released, node.runs()]).toEqual([["b"], true]);
});
