import { describe, expect, it } from "vitest";
import { oldBuild, presentBuild } from "../../../builds/build.ts";
import { simulate } from "../../../simulation.ts";
import { commandFor } from "../../../shrink.ts";
import { sumCounts } from "../../../counts.ts";

/** More are run by `npm run soak -- --mixed`. */
const seeds = [1, 2, 3, 4, 5, 6, 7, 8];

describe("mixed versions", { timeout: 600_000 }, () => {
  it("have an old build with every part of the present one, in code of its own", () => {
    const old = oldBuild();
    expect(Object.keys(old).toSorted()).toEqual(Object.keys(presentBuild).toSorted());
    expect(old.startDriver).not.toBe(presentBuild.startDriver);
    expect([old.featureLevel, old.registry.event("SecretRead")]).toEqual([presentBuild.featureLevel - 1, undefined]);
  });

  it("break no rule while a cluster is upgraded, partly taken back and finalized", async () => {
    const all: Readonly<Record<string, number>>[] = [];
    for (const seed of seeds) {
      const { violation, counts } = await simulate({ seed, mixed: true });
      expect({ again: commandFor({ seed, mixed: true }), violation }).toEqual({ again: expect.any(String), violation: null });
      all.push(counts);
    }
    const total = sumCounts(all);
    const ofUpgrades = ["takenBack", "mixedGreetings", "refusedCommands", "refusedFinalizes", "newEvents", "refusedGreetings"];
    const wanted = [...ofUpgrades.map((name) => `upgrade.${name}`), "faults.crashes", "faults.partitions", "history.restores"];
    expect(wanted.filter((name) => (total[name] ?? 0) === 0)).toEqual([]);
    expect(total["upgrade.rises"]).toBe(seeds.length);
  });

  it("repeat bit for bit", async () => {
    const options = { seed: 3, mixed: true };
    expect(await simulate(options)).toEqual(await simulate(options));
  });
});
