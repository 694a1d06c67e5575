import { describe, expect, it } from "vitest";
import { floorLevel } from "../../old-data/floor.ts";
import { clusterId, memberOf, RulesBench } from "../../testing/rules-bench.ts";
import { ClusterInitialised } from "./events.ts";
import { featureLevel, nextFeatureLevel } from "./feature-level.ts";
import { clusters } from "./state.ts";

const n1 = memberOf("n1");
const reads = (levels: Readonly<Record<number, number>>) =>
  new Map(Object.entries(levels).map(([member, level]) => [Number(member), level]));

describe("the level that a cluster can be raised to", () => {
  it("is what every member reads, and no more than this build knows", () => {
    expect(nextFeatureLevel(1, [1, 2, 3], reads({ 1: 2, 2: 2, 3: 2 }))).toBe(2);
    expect(nextFeatureLevel(1, [1, 2, 3], reads({ 1: 99, 2: 99, 3: 99 }))).toBe(featureLevel);
  });

  it("waits for the last member of an older build, and for one that is silent", () => {
    expect(nextFeatureLevel(1, [1, 2, 3], reads({ 1: 2, 2: 2, 3: 1 }))).toBeNull();
    expect(nextFeatureLevel(1, [1, 2, 3], reads({ 1: 2, 2: 2 }))).toBeNull();
  });

  it("does not change where it is reached, nor while nobody is a member", () => {
    expect(nextFeatureLevel(2, [1], reads({ 1: 2 }))).toBeNull();
    expect(nextFeatureLevel(1, [], reads({}))).toBeNull();
  });
});

describe("raising a cluster's feature level", () => {
  /** As a build that reads the first level only has made it. */
  const old = () => {
    const bench = new RulesBench();
    const made = { clusterId, size: 1, provider: "local", featureLevel: 1, nextMember: 2, configuration: {} } as const;
    bench.world.apply([ClusterInitialised.of("home", made)]);
    return bench;
  };
  const levelOf = (bench: ReturnType<typeof old>) => bench.world.get(clusters, "home")?.row.featureLevel;

  it("is an event, once", () => {
    const bench = old();
    expect(bench.outcome({ type: "RaiseFeatureLevel", id: "home", level: 2 }, n1)).toEqual(["FeatureLevelRaised"]);
    expect(levelOf(bench)).toBe(2);
    expect(bench.outcome({ type: "RaiseFeatureLevel", id: "home", level: 2 }, n1)).toEqual([]);
    expect(bench.outcome({ type: "RaiseFeatureLevel", id: "home", level: 1 }, n1)).toEqual([]);
  });

  it("waits for the end of an upgrade, which may be the way back", () => {
    const bench = old();
    bench.try({ type: "StartUpgrade", id: "home", to: "0.1.0", back: true });
    expect(bench.outcome({ type: "RaiseFeatureLevel", id: "home", level: 2 }, n1)).toBe("conflict");
  });

  it("does not wait for an upgrade that leads forward while the cluster is paused", () => {
    const bench = old();
    bench.try({ type: "StartUpgrade", id: "home", to: "1.0.0", back: false });
    expect(bench.outcome({ type: "RaiseFeatureLevel", id: "home", level: floorLevel }, n1)).toEqual(["FeatureLevelRaised"]);
    expect(bench.outcome({ type: "RaiseFeatureLevel", id: "home", level: featureLevel }, n1)).toBe("conflict");
  });

  it("is refused beyond what the deciding member reads itself", () => {
    expect(old().outcome({ type: "RaiseFeatureLevel", id: "home", level: featureLevel + 1 }, n1)).toBe("invalid");
  });
});
