/** What an agent of 0.7.0 is kept from doing. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { VolumeSnapshotsListed } from "@aether/core/internal/storage/backup/events";
import { planRestore } from "@aether/core/internal/storage/backup/replaced-data";
import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { ownSnapshotsMax } from "@aether/core/internal/storage/job/limits";
import { expect, it } from "vitest";
import { ask, id, made, ordered, report, restore, running, shown, yearly } from "./testing/job-market.ts";

const rules = { last: 1, daily: 7, weekly: 4, monthly: 6 };

it.for([
  { level: 7, agentLevel: 7, keep: rules, problems: 0 },
  { level: 8, agentLevel: 7, keep: {}, problems: 1 },
  { level: 8, agentLevel: 8, keep: rules, problems: 0 },
])("at level $level, an agent of level $agentLevel prunes by $keep", async ({ level, agentLevel, keep, problems }) => {
  const market = await running({ schedule: yearly, keep: { last: 1 } }, {}, agentLevel);
  market.apply([FeatureLevelRaised.of("home", { from: level - 1, level })]);
  await report(market, await ask(market, { kind: "backup" }), { outcome: made });
  expect(ordered(market)[0]?.row.order?.policy.keep).toEqual(keep);
  expect(showCatalog(market.world, id).problems).toHaveLength(problems);
});

it("an agent that knows no journals restores a file that is named like a database, if that can be undone", async () => {
  const market = await running({}, {}, 7);
  expect(shown(market, await ask(market, { ...restore, path: "app.db" })).state).toBe("running");
  expect(planRestore(market.world, id)?.omitsJournals).toBe(true);
});

it("it does not if the present file would be lost", async () => {
  const market = await running({}, {}, 7);
  const snapshot = { at: 1, consistency: "stopped", scheduled: false } as const;
  const snapshots = Array.from({ length: ownSnapshotsMax }, (_, number) => ({ ...snapshot, name: `s${number}` }));
  market.apply([VolumeSnapshotsListed.of(id, { node: null, snapshots })]);
  expect(shown(market, await ask(market, { ...restore, path: "app.db" })).outcome.fault).toContain("present journal");
});
