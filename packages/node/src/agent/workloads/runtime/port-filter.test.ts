/** What the real rules let through is tested in daemon/testing/tenant-stories.ts. */
import { expect, it } from "vitest";
import { filterPorts, unfilteredAmong } from "./port-filter.ts";
import type { Task } from "./runtime.ts";

it("the filter is made again when the host's range of ephemeral ports changes, or it would refuse answers from DNS", async () => {
  let range = "32768-60999";
  let rules = "";
  const host = { ephemeralRange: () => range, nft: async (first = "") => (first === "list" ? rules : (rules = first)) };
  const task = { folder: "/tasks/a", template: { ports: [] }, ports: {} } as unknown as Task;
  const filter = () => filterPorts(task, ["/sys/fs/cgroup/unified/w-a"], host);
  expect([await filter(), await unfilteredAmong([task], host)]).toEqual([null, []]);
  range = "1024-65535";
  expect(await unfilteredAmong([task], host)).toEqual([task]);
  await filter();
  expect([await unfilteredAmong([task], host), rules]).toEqual([[], expect.stringContaining("udp dport != 1024-65535")]);
});
