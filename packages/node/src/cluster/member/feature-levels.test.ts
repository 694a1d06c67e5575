import { describe, expect, it } from "vitest";
import { ClusterInitialised } from "@aether/core/internal/cluster/cluster/events";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { settledDayMs } from "@aether/core/internal/cluster/upgrade/versions";
import { floorLevel } from "@aether/core/internal/old-data/floor";
import { clusterId, RulesBench } from "@aether/core/internal/testing/rules-bench";
import type { EventStore } from "@aether/store/internal/types";
import { finalFeatureLevel, settledFeatureLevel, type FeatureLevelStatus } from "./feature-levels.ts";

function storeAt(level: number): EventStore {
  const { world } = new RulesBench();
  const made = { clusterId, size: 2, provider: "local", featureLevel: level, nextMember: 3, configuration: {} } as const;
  world.apply([ClusterInitialised.of("home", made)]);
  return { world, membership: { voters: [1], outgoing: [], learners: [2] } } as unknown as EventStore;
}

const voter = { member: 1, level: featureLevel, uptimeMs: settledDayMs };
const withLearner = (changes: Partial<FeatureLevelStatus>) => [voter, { ...voter, member: 2, ...changes }];

describe("the level of a cluster at the floor", () => {
  const store = storeAt(floorLevel);

  it("rises when the last member has run for a day, or at once when asked", () => {
    const young = withLearner({ uptimeMs: settledDayMs - 1 });
    expect(settledFeatureLevel(store, withLearner({}), settledDayMs)).toBe(featureLevel);
    expect(settledFeatureLevel(store, young, settledDayMs)).toBeNull();
    expect(finalFeatureLevel(store, young)).toBe(featureLevel);
  });

  it("waits for a member of the previous release, one on trial, and a silent one", () => {
    expect(finalFeatureLevel(store, withLearner({ level: floorLevel }))).toBeNull();
    expect(finalFeatureLevel(store, withLearner({ upgrading: true }))).toBeNull();
    expect(finalFeatureLevel(store, [voter])).toBeNull();
  });
});

describe("the level of a paused cluster", () => {
  const store = storeAt(floorLevel - 2);

  it("rises at once, and only to the floor", () => {
    expect(settledFeatureLevel(store, withLearner({ uptimeMs: 1 }), settledDayMs)).toBe(floorLevel);
  });

  it("waits for a member that does not read the floor's level, and for one on trial", () => {
    for (const statuses of [withLearner({ level: floorLevel - 1 }), withLearner({ upgrading: true })])
      expect([settledFeatureLevel(store, statuses, 0), finalFeatureLevel(store, statuses)]).toEqual([null, null]);
  });

  it("waits for a silent member until an operator goes on without it", () => {
    expect(settledFeatureLevel(store, [voter], 0)).toBeNull();
    expect(finalFeatureLevel(store, [voter])).toBe(floorLevel);
  });
});
