import { RaiseFeatureLevel } from "@aether/core/internal/cluster/cluster/commands";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { SetGitSource } from "@aether/core/internal/sources/git-source/commands";
import { prunesServing } from "@aether/core/internal/old-data/source-pruning";
import { gitSources } from "@aether/core/internal/sources/git-source/state";
import { plainSpec } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { StakesBench } from "@aether/core/internal/sources/testing/stakes-bench";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import type { EventStore } from "@aether/store/internal/types";
import { expect, it } from "vitest";
import { findEarlierRaise } from "../cluster/old-data/earlier-raise.ts";

it.each([
  ["keeps its way of pruning, and one of 0.7.0 its approvals", 1, ["older"]],
  ["keeps asking if the log has lost that time", 1_000, []],
])("after an upgrade by way of 0.7.0, a source of 0.6.0 %s", async (_title, first, pruning) => {
  const bench = new StakesBench(6);
  const { world } = bench;
  bench.must(SetGitSource.of("older", { spec: plainSpec }));
  const events = [FeatureLevelRaised.of("home", { from: 6, level: 7 })];
  bench.apply(events);
  const { index } = world;
  bench.must(SetGitSource.of("newer", { spec: plainSpec }));
  const store = {
    world,
    stats: () => ({ first, historyFirst: first }),
    history: async (noun: string, id: string, from: number) =>
      `${noun}/${id}` === "cluster/home" && from <= index ? [index] : [],
    entries: async () => ({ entries: [{ index, events }], next: index + 1 }),
  } as unknown as EventStore;

  bench.must(RaiseFeatureLevel.of("home", { level: 8, ...(await findEarlierRaise(store, "home")) }), memberOf("n1"));
  expect([...world.all(gitSources)].filter(({ row }) => prunesServing(world, row)).map(({ id }) => id)).toEqual(pruning);
});
