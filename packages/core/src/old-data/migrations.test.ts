import { describe, expect, it } from "vitest";
import { RaiseFeatureLevel } from "../cluster/cluster/commands.ts";
import { ClusterInitialised } from "../cluster/cluster/events.ts";
import { RestoreBegun } from "../cluster/restoration/events.ts";
import { restorations } from "../cluster/restoration/state.ts";
import { migrateWanted } from "../kernel/migration.ts";
import { registry } from "../registry.ts";
import { GitSourceRestored } from "../sources/git-source/events.ts";
import { gitSources } from "../sources/git-source/state.ts";
import { plainSpec } from "../sources/git-source/testing/source-bench.ts";
import { clusterId, memberOf, RulesBench } from "../testing/rules-bench.ts";
import { migrations } from "./migrations.ts";

function clusterOf060() {
  const bench = new RulesBench();
  const made = { clusterId, size: 1, provider: "local", featureLevel: 6, nextMember: 2, configuration: {} } as const;
  bench.world.apply([ClusterInitialised.of("home", made)]);
  return { world: bench.world, raise: (level: number) => bench.try(RaiseFeatureLevel.of("home", { level }), memberOf("n1")) };
}

describe("the migrations", () => {
  it("are in the order of their levels, and name nouns that exist", () => {
    expect(migrations).toEqual(migrations.toSorted((a, b) => a.level - b.level));
    expect(migrations.filter(({ noun }) => registry.noun(noun) === undefined)).toEqual([]);
  });

  it("change no row before the raise to their level, and then keep its version and index", () => {
    const { world, raise } = clusterOf060();
    world.apply([GitSourceRestored.of("older", { spec: plainSpec, commit: null })]);
    const before = world.get(gitSources, "older")!;
    raise(8);
    world.apply([GitSourceRestored.of("newer", { spec: plainSpec, commit: null })]);
    expect(world.get(gitSources, "older")).toEqual(before);
    raise(9);
    expect(world.get(gitSources, "older")).toEqual({
      ...before,
      row: { ...before.row, spec: { ...plainSpec, pruneServing: true } },
    });
    expect(world.get(gitSources, "newer")?.row.spec).toEqual(plainSpec);
  });

  it("bring an old backup's things up to date, and leave alone what they cannot read", () => {
    const wanted = { spec: plainSpec, commit: null };
    expect(migrateWanted(registry, gitSources.name, wanted, 6)).toMatchObject({ spec: { pruneServing: true } });
    expect(migrateWanted(registry, gitSources.name, wanted, 7)).toEqual(wanted);
    expect(migrateWanted(registry, gitSources.name, "damaged", 6)).toBe("damaged");
  });

  it("stop the log lines that a source has sent to its forge by default", () => {
    const { world, raise } = clusterOf060();
    const forge = { type: "github", url: "https://forge.example", token: "git/token" } as const;
    const wanted = { spec: { ...plainSpec, forge: { ...forge, logs: true } }, commit: null } as const;
    raise(8);
    world.apply([GitSourceRestored.of("fleet", wanted)]);
    raise(9);
    expect(world.get(gitSources, "fleet")?.row.spec.forge).toEqual(forge);
    expect(migrateWanted(registry, gitSources.name, wanted, 8)).toEqual({ ...wanted, spec: { ...plainSpec, forge } });
    expect(migrateWanted(registry, gitSources.name, wanted, 9)).toEqual(wanted);
  });

  it("miss no staged restore, because the raise drops it", () => {
    const { world, raise } = clusterOf060();
    raise(8);
    world.apply([RestoreBegun.of("r1", { source: { commit: null, index: 1, at: 0 }, things: 1, parts: 1 })]);
    raise(9);
    expect(world.get(restorations, "r1")?.row.state).toBe("dropped");
  });
});
