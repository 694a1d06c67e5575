import { describe, expect, it } from "vitest";
import { registry } from "@aether/core/internal/registry";
import { readyCluster } from "@aether/core/internal/testing/rules-bench";
import { members } from "@aether/core/internal/cluster/member/state";
import { settings as settingTable } from "@aether/core/internal/cluster/setting/state";
import type { Api } from "../../base/context/api.ts";
import { nounsOfThePlace, nounsRead, readWorld } from "./new-world.ts";

describe("the world that a backup is restored into", () => {
  it("has the rows of every noun that a new cluster has things of, but for what belongs to the place", () => {
    const { world } = readyCluster(3);
    const there = registry.nouns.filter((noun) => noun.backup !== undefined && world.count(noun) > 0).map(({ name }) => name);
    expect([...nounsOfThePlace, ...nounsRead]).toEqual(expect.arrayContaining(there));
  });

  it("says of each row what the backup's codec makes of the cluster's own", async () => {
    const settings = [{ key: "cpu_warning", value: 0.75, description: "share", version: 1, index: 3, at: 1_000 }];
    const api = { bytes: () => Promise.resolve([Buffer.from(JSON.stringify({ index: 3, settings }))]) } as unknown as Api;
    const world = await readWorld(api);
    const stored = world.get(settingTable, "cpu_warning");
    expect([...world.all(settingTable)]).toEqual([stored]);
    expect(registry.noun("setting")?.backup?.wanted(stored?.row)).toEqual({ value: 0.75, description: "share" });
    expect([world.count(settingTable), world.count(members), world.get(settingTable, "x")]).toEqual([1, 0, undefined]);
  });
});
