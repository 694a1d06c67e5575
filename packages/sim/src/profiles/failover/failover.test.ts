import { expect, it } from "vitest";
import { unmetSituations } from "../../testing/situations.ts";

it("work fails over from a host that is dead, cut off or frozen, and no write vanishes", { timeout: 600_000 }, async () => {
  const wanted = ["powerLoss", "unplugged", "pausedMachine", "hungAgent", "stuckDeadman", "ofLeader", "returnedInTime"].map(
    (name) => `workloads.failover.${name}`,
  );
  const withStandby = ["primaryFails", "standbyFails", "linkFails", "primaryFailsAlone", "switchover", "brokenSwitchover"].map(
    (name) => `workloads.standby.${name}`,
  );
  expect(await unmetSituations({ failovers: true }, 20, [...wanted, ...withStandby])).toEqual([]);
});
