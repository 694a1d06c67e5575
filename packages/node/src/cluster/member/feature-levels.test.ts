import { expect, it } from "vitest";
import { ClusterInitialised } from "@aether/core/internal/cluster/cluster/events";
import { settledDayMs } from "@aether/core/internal/cluster/upgrade/versions";
import { clusterId, RulesBench } from "@aether/core/internal/testing/rules-bench";
import type { EventStore } from "@aether/store/internal/types";
import { settledFeatureLevel, type FeatureLevelStatus } from "./feature-levels.ts";

const { world } = new RulesBench();
world.apply([
  ClusterInitialised.of("home", { clusterId, size: 2, provider: "local", featureLevel: 1, nextMember: 3, configuration: {} }),
]);
const store = { world, membership: { voters: [1], outgoing: [], learners: [2] } } as unknown as EventStore;
const settled = { level: 2, uptimeMs: settledDayMs };
const withLearner = (statuses: Omit<FeatureLevelStatus, "member">, ms: number) =>
  settledFeatureLevel(
    store,
    [
      { member: 1, ...settled },
      { member: 2, ...statuses },
    ],
    ms,
  );

it("the level rises when the last member has run for a day, or at once when asked", () => {
  const young = { ...settled, uptimeMs: settledDayMs - 1 };
  expect([withLearner(settled, settledDayMs), withLearner(young, settledDayMs), withLearner(young, 0)]).toEqual([2, null, 2]);
});

it("the level waits for a member of the first release, one on trial, and a silent one", () => {
  expect(withLearner({}, 0)).toBeNull();
  expect(withLearner({ ...settled, upgrading: true }, 0)).toBeNull();
  expect(settledFeatureLevel(store, [{ member: 1, ...settled }], 0)).toBeNull();
});
