/** What an agent of 0.7.0 is kept from doing. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { planRestore } from "@aether/core/internal/storage/backup/replaced-data";
import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { expect, it } from "vitest";
import { ask, id, made, ordered, report, restore, running, shown } from "./testing/job-market.ts";

it.for([
  { level: 7, agentLevel: 7, keep: { last: 1 }, problems: 0 },
  { level: 8, agentLevel: 7, keep: {}, problems: 1 },
  { level: 8, agentLevel: 8, keep: { last: 1 }, problems: 0 },
])("at level $level, an agent of level $agentLevel prunes by $keep", async ({ level, agentLevel, keep, problems }) => {
  const market = await running({ keep: { last: 1 } }, {}, agentLevel);
  market.apply([FeatureLevelRaised.of("home", { from: level - 1, level })]);
  await report(market, await ask(market, { kind: "backup" }), { outcome: made });
  expect(ordered(market)[0]?.row.order?.policy.keep).toEqual(keep);
  expect(showCatalog(market.world, id).problems).toHaveLength(problems);
});

it("an agent that knows no journals restores no database's file", async () => {
  const market = await running({}, {}, 7);
  const database = await ask(market, { ...restore, path: "app.db" });
  expect(shown(market, database).outcome.fault).toContain("present journal");
  const other = await ask(market, { ...restore, path: "notes" });
  expect(shown(market, other).state).toBe("running");
  expect(planRestore(market.world, id)?.omitsJournals).toBe(true);
});
