import { describe, expect, it } from "vitest";
import { readyCluster } from "../../testing/rules-bench.ts";
import { unannounced } from "./decide.ts";
import { parseAetherRelease } from "./manifest.ts";
import { upgradeOf } from "./state.ts";
import { compareVersions, checkFeatureLevel } from "./versions.ts";

const from = "0.2.0+000000000000";
const to = "0.3.0+aaaaaaaaaaaa";
const start = { type: "StartUpgrade", id: "home", to, back: false };
const n2 = { type: "RecordMemberUpgraded", id: "home", to, from, node: "n2" };
const complete = { type: "CompleteUpgrade", id: "home", to };

const someRelease = {
  id: "1.0.0",
  version: "1.0.0",
  node: "24.0.0",
  platform: "linux-x64",
  levels: { oldest: 1, newest: 1 },
  nodeOptions: [],
};

describe("an upgrade", () => {
  it("is recorded once when two terminals follow it", () => {
    const bench = readyCluster(3);
    const recorded = [start, start, n2, n2, complete, complete].map((command) => bench.outcome(command));
    expect(recorded).toEqual([["UpgradeStarted"], [], ["MemberUpgraded"], [], ["UpgradeCompleted"], []]);
    expect(upgradeOf(bench.world, "home")).toMatchObject({ state: "completed", by: "ops", upgraded: ["n2"] });
  });

  it("lets members take its release only while it runs", () => {
    const bench = readyCluster(3);
    expect(unannounced(bench.world, to)?.reason).toBe("conflict");
    bench.try(start);
    expect([unannounced(bench.world, to), unannounced(bench.world, from)?.reason]).toEqual([null, "conflict"]);
    bench.try({ type: "StopUpgrade", id: "home", to, why: "n2 went back" });
    expect(unannounced(bench.world, to)?.message).toContain("is stopped");
    expect(bench.outcome(start)).toEqual(["UpgradeStarted"]);
  });

  it("is over when somebody starts the way back", () => {
    const bench = readyCluster(3);
    bench.try(start);
    bench.try({ ...start, to: from, back: true });
    expect([bench.outcome(n2), bench.outcome(complete)]).toEqual(["conflict", "conflict"]);
  });
});

describe("releases", () => {
  it("are ordered as in the examples of Semantic Versioning 2.0.0, section 11", () => {
    const pre = ["alpha", "alpha.1", "alpha.beta", "beta", "beta.2", "beta.11", "rc.1"].map((name) => `1.0.0-${name}`);
    const order = [...pre, "1.0.0", "2.0.0", "2.1.0", "2.1.1", "2.10.0"];
    for (const [i, a] of order.entries())
      for (const [j, b] of order.entries()) expect(Math.sign(compareVersions(a, b)), `${a} ${b}`).toBe(Math.sign(i - j));
    expect(compareVersions(from, "0.2.0+ffffffffffff")).toBe(0);
  });

  it("run the feature levels that they name", () => {
    const release = { ...someRelease, levels: { oldest: 2, newest: 3 } };
    expect([1, 2, 3, 4].map((level) => checkFeatureLevel(release, level) === null)).toEqual([false, true, true, false]);
  });

  it("may have fields of later versions, and no id that is a path", () => {
    const release = someRelease;
    expect(parseAetherRelease(JSON.stringify({ ...release, later: 1 }))).toEqual(release);
    expect(parseAetherRelease(JSON.stringify({ ...release, id: "0.1.0/../../log" }))).toBeNull();
  });
});
