import { registry } from "@aether/core/internal/registry";
import { clusterId, firstMembers } from "@aether/core/internal/testing/rules-bench";
import type { Command } from "@aether/core/internal/kernel/command";
import { OneMember, operator } from "@aether/store/internal/events/testing/one-member";
import { expect, it, onTestFinished } from "vitest";
import { keepDefault } from "@aether/core/internal/config/raft-timing";
import { logRetention } from "./retention.ts";

it("a new cluster keeps the entries of 90 days, however many they are", async () => {
  const member = await OneMember.start({
    registry,
    keepEntries: 2,
    snapshotEveryEntries: 20,
    retention: logRetention(() => keepDefault),
  });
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
  await expect.poll(() => member.snapshots.latest()).not.toBeNull();
  expect(member.log.first()).toBe(1);
  await passDays(115);
  await expect.poll(() => member.log.first()).toBeGreaterThan(20);
  expect(member.log.entries.length).toBeGreaterThanOrEqual(90);
});
