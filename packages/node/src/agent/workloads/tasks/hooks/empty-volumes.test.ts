import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { assignmentOf } from "../../runtime/testing/task.ts";
import { Node, pass } from "../testing/node.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const volume = "worker.0.image-data";
const order = { wanted: "kept", index: 1, driver: "folder", sizeBytes: 0, isWatched: true };
const view = { "placement/a": assignmentOf({}), [`volume/${volume}`]: order };
const stopping = { ...view, "placement/a": { ...view["placement/a"], wanted: "stopped" } };

async function started(): Promise<Node> {
  const node = new Node();
  node.watched.set(volume, true);
  await node.show(view);
  return node;
}

function contentIn(node: Node): string {
  const { volumeContents: [content] = [] } = node.report() as { volumeContents?: readonly { isEmpty: boolean }[] };
  if (content === undefined) return "unknown";
  return content.isEmpty ? "empty" : "data";
}

it("a volume is not called empty in a run's first minute", async () => {
  const node = await started();
  await pass(55_000);
  expect(contentIn(node)).toBe("unknown");
  await pass(10_000);
  expect(contentIn(node)).toBe("empty");
});

it("the first data is reported within seconds, and stands when the files go again", async () => {
  const node = await started();
  await pass(65_000);
  node.onChange = vi.fn<() => void>();
  node.watched.set(volume, false);
  await pass(5_000);
  expect([contentIn(node), vi.mocked(node.onChange).mock.calls.length]).toEqual(["data", 1]);
  node.watched.set(volume, true);
  node.exit(1);
  await pass(120_000);
  expect(contentIn(node)).toBe("data");
});

it.each([
  ["data", false],
  ["empty", true],
])("the final receipt says what the stop has left: %s", async (content, isEmpty) => {
  const node = await started();
  await pass(65_000);
  await node.show(stopping);
  node.watched.set(volume, isEmpty);
  node.exit(0);
  await pass();
  expect([node.report()?.phase, contentIn(node)]).toEqual(["stopped", content]);
});

it("nothing is known at the beginning of a further run", async () => {
  const node = await started();
  await pass(65_000);
  node.exit(1);
  await pass(30_000);
  expect([node.starts.length, contentIn(node)]).toEqual([2, "unknown"]);
});

it("a new agent does not believe a record of a run that has gone on unwatched", async () => {
  const node = await started();
  await pass(65_000);
  await node.show(stopping);
  expect(node.records.get("a")?.volumeContents).toEqual([{ volume, isEmpty: true }]);
  await node.restartAgent();
  expect(contentIn(node)).toBe("unknown");
});

it("members that have not asked get no such field", async () => {
  const node = await started();
  await pass(65_000);
  await node.show({ "placement/a": view["placement/a"] });
  expect(node.report()).not.toHaveProperty("volumeContents");
});
