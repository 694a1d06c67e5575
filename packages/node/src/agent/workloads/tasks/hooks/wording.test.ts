import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { assignmentOf } from "../../runtime/testing/task.ts";
import type { SecretOutage } from "../ports.ts";
import { Node, pass } from "../testing/node.ts";

const secret = "${secrets:wiki/KEY}";
const placed = (value: string, run = 1) => ({
  "placement/a": assignmentOf({ stop: { signal: "SIGTERM", graceMs: 0 }, environment: { KEY: value } }, { run }),
});
let node: Node;
let outage: SecretOutage | null;
const storedValue = () => node.supervisor.recordOf("a")?.task?.template.environment["KEY"];

beforeEach(async () => {
  vi.useFakeTimers();
  node = new Node();
  outage = null;
  node.secrets = {
    fetchSecrets: async ({ template }) => (template.environment["KEY"] === secret ? outage : null),
    rewriteOf: async () => null,
  };
  await node.show(placed("haddock"));
});
afterEach(() => void vi.useRealTimers());

it("a running task takes a new wording without a restart", async () => {
  await node.show(placed(secret));
  expect([storedValue(), node.starts.length]).toEqual([secret, 1]);
});

it("a restart waits until the task has the secrets of its new wording", async () => {
  outage = { why: "no member answers", hasCopy: false };
  await node.show(placed(secret, 2));
  await pass(10_000);
  expect([storedValue(), node.starts.length, node.report()?.phase]).toEqual(["haddock", 1, "running"]);
  outage = null;
  await pass(5_100);
  expect([storedValue(), node.starts.length]).toEqual([secret, 2]);
});

it("a task that is down starts with the new wording", async () => {
  node.exit(1);
  await node.show(placed(secret));
  await pass(60_000);
  expect([storedValue(), node.starts.length]).toEqual([secret, 2]);
});
