import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { assignmentOf } from "../../runtime/testing/task.ts";
import { Node, pass, works } from "../testing/node.ts";

const restart = { when: "always", attempts: null, delayMs: 10_000, delayMaxMs: 10_000 } as const;
const entry = {
  name: "+disk",
  path: "",
  sizeBytes: 1,
  driver: "folder",
  volume: "disk",
  plug: { slot: 1, generation: 1, index: 50 },
} as const;
const bare = assignmentOf({ restart });
const withDisk = assignmentOf({ restart, volumes: [entry] });
const unplugging = (force = false) => ({ ...bare, unplugs: [{ volume: "disk", index: 60, force }] });
const refuses = (force: boolean) => (force ? works() : Promise.reject(new Error("it is mounted")));
let node: Node;

beforeEach(async () => {
  vi.useFakeTimers({ now: 0 });
  node = new Node();
  await node.show({ "placement/a": bare });
  await node.show({ "placement/a": withDisk });
});
afterEach(() => void vi.useRealTimers());

it("a disk is plugged in without a restart, and is there again after an exit, a new agent and a boot", async () => {
  const state = () => [[...node.disks], node.report()?.disks, node.starts.length];
  const plugged = [["a disk"], [{ volume: "disk", index: 50, state: "plugged" }]];
  expect(state()).toEqual([...plugged, 1]);
  await node.restartAgent();
  expect(state()).toEqual([...plugged, 1]);
  node.exit(1);
  await pass(10_000);
  expect(state()).toEqual([...plugged, 2]);
  await node.restartAgent("second");
  expect(state()).toEqual([...plugged, 3]);
});

it("a disk that the guest has ejected is plugged in again", async () => {
  node.disks.clear();
  await pass(30_000);
  expect([...node.disks]).toEqual(["a disk"]);
});

it.each([
  ["lets go", () => pass(2_000).then(() => ((node.unplug = works), pass(2_000)))],
  ["is forced", () => node.show({ "placement/a": unplugging(true) })],
  ["ends", () => pass().then(() => (node.exit(1), pass()))],
])("a disk counts as unplugged only when its guest %s", async (_, end) => {
  node.unplug = refuses;
  await node.show({ "placement/a": unplugging() });
  await node.restartAgent();
  expect(node.report()?.disks).toEqual([{ volume: "disk", index: 60, state: "waiting", why: "it is mounted" }]);
  await end();
  expect(node.report()?.disks).toEqual([{ volume: "disk", index: 60, state: "unplugged" }]);
  await pass(60_000);
  expect([node.runs(), [...node.disks]]).toEqual([true, []]);
});

it("a disk waits for a machine on the node that has it, whatever the view says", async () => {
  const other = { ...bare, workload: "other" };
  await node.show({ "placement/a": withDisk, "placement/b": other });
  node.unplug = refuses;
  await node.show({ "placement/a": bare, "placement/b": { ...withDisk, workload: "other" } });
  await pass(10_000);
  expect([[...node.disks], node.report("b")?.disks?.[0]?.state]).toEqual([["a disk"], "waiting"]);
  node.unplug = works;
  await pass(4_000);
  expect([...node.disks]).toEqual(["b disk"]);
});

it.each(["prepare", "launch"] as const)(
  "a placement that fails at its first %s discards its new volumes before it is refused",
  async (step) => {
    node = new Node();
    node[step] = () => Promise.reject(new Error("no"));
    await node.show({ "placement/a": bare });
    expect([node.discarded, node.report()?.phase]).toEqual([["starting"], "refused"]);
  },
);
