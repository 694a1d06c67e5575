import { ClusterConfigured } from "@aether/core/internal/cluster/cluster/events";
import type { EventStore } from "@aether/store/internal/types";
import { registry } from "@aether/core/internal/registry";
import { clusterId, firstMembers, readyCluster } from "@aether/core/internal/testing/rules-bench";
import type { Command } from "@aether/core/internal/kernel/command";
import { OneMember, operator } from "@aether/store/internal/events/testing/one-member";
import { expect, it, onTestFinished, vi } from "vitest";
import { keepDefault } from "@aether/core/internal/config/raft-timing";
import { logRetention } from "./retention.ts";

it("a new cluster keeps the entries of 90 days, however many they are, and makes no snapshot until some may go", async () => {
  const retention = logRetention(() => keepDefault);
  const searches = vi.spyOn(retention, "oldestWanted");
  const member = await OneMember.start({ registry, keepEntries: 2, snapshotEveryEntries: 20, retention });
  onTestFinished(() => member.end());
  member.lead();
  const submit = (command: Command) =>
    new Promise((done) => member.store.submit({ command, actor: operator, request: null }, done));
  await submit({
    type: "InitialiseCluster",
    id: "home",
    clusterId,
    size: 1,
    provider: "local",
    configuration: {},
    members: firstMembers(1),
  });
  const passDays = async (days: number): Promise<void> => {
    for (let day = 0; day < days; day++) {
      member.now += 86_400_000;
      await submit({ type: "SetSetting", id: "day", value: member.now });
      await member.store.flush();
    }
  };
  await passDays(85);
  // The log is searched as often as a snapshot is due, and not after each commit.
  expect(searches.mock.calls.length).toBeGreaterThan(1);
  expect(searches.mock.calls.length).toBeLessThan(5);
  expect(member.snapshots.latest()).toBeNull();
  expect(member.log.first()).toBe(1);
  await passDays(115);
  await expect.poll(() => member.log.first()).toBeGreaterThan(20);
  expect(member.log.entries.length).toBeGreaterThanOrEqual(90);
});

it("the log's limit of size follows the configuration, which is not parsed for each commit", () => {
  const { world } = readyCluster(1);
  const store = { world } as unknown as EventStore;
  let keep = keepDefault;
  const retention = logRetention(() => keep);
  expect(retention.bytesMax(store)).toBe(512 * 2 ** 20);
  keep = 500;
  expect(retention.bytesMax(store)).toBeUndefined();

  let reads = 0;
  const history = {
    get max_size() {
      reads += 1;
      return "1MiB";
    },
  };
  world.apply([ClusterConfigured.of("home", { configuration: { history } })], { at: 0 });
  expect(retention.bytesMax(store)).toBe(2 ** 20);
  reads = 0;
  expect([retention.bytesMax(store), reads]).toEqual([2 ** 20, 0]);
});
