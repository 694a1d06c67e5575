import { expect, it } from "vitest";
import type { Market } from "../../workloads/scheduler/testing/market.ts";
import { ask, made, ordered, report, running } from "./testing/job-market.ts";

/** Resolves with the retention rules that the node gets after the backup. */
async function backUp(market: Market, number: number) {
  const backup = { ...made.backup, id: String(number).padStart(8, "0") };
  await report(market, await ask(market, { kind: "backup" }), { outcome: { backup } });
  const upkeep = ordered(market)[0]!;
  await report(market, upkeep.id, { outcome: {} });
  return upkeep.row.order?.policy.keep;
}

it("a second backup of a day removes no earlier one, up to ten", async () => {
  const market = await running({ keep: { daily: 7 } }, {}, 8);
  await backUp(market, 1);
  expect(await backUp(market, 2)).toEqual({ daily: 7, last: 2 });
  for (let number = 3; number <= 11; number++) await backUp(market, number);
  expect(await backUp(market, 12)).toEqual({ daily: 7, last: 10 });
});

it("after a day, only the policy's own rules keep a backup", async () => {
  const market = await running({ keep: { daily: 7 } }, {}, 8);
  await backUp(market, 1);
  await market.pass(25 * 3_600_000);
  expect(await backUp(market, 2)).toEqual({ daily: 7, last: 1 });
});

it.for([{ last: 1, daily: 7 }, {}])("the rules %o stay as they are", async (keep) => {
  const market = await running({ keep }, {}, 8);
  await backUp(market, 1);
  expect(await backUp(market, 2)).toEqual(keep);
});
