import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { expect, it } from "vitest";
import type { Market } from "../../workloads/scheduler/testing/market.ts";
import { ask, id, made, ordered, report, restore, running } from "./testing/job-market.ts";

async function backUp(market: Market, backupId: string): Promise<void> {
  await report(market, await ask(market, { kind: "backup" }), { outcome: { backup: { ...made.backup, id: backupId } } });
  await report(market, ordered(market)[0]!.id, { outcome: {} });
}

async function restoreFrom(market: Market, backup: string, path?: string): Promise<void> {
  const job = await ask(market, { ...restore, backup, ...(path !== undefined && { path }) });
  await report(market, job, { staged: true });
  await market.pass();
  await report(market, job, { outcome: {} });
}

const restoredAt = (market: Market) => showCatalog(market.world, id).restoredAt;

async function withTwoBackups(): Promise<Market> {
  const market = await running({}, {}, 8);
  await backUp(market, "aaaaaaaa");
  await backUp(market, "bbbbbbbb");
  return market;
}

it("a catalog tells of a restore from an older backup, until the next backup", async () => {
  const market = await withTwoBackups();
  await restoreFrom(market, "bbbbbbbb");
  expect(restoredAt(market)).toBeUndefined();
  await restoreFrom(market, "aaaaaaaa");
  expect(restoredAt(market)).toBeDefined();
  await backUp(market, "cccccccc");
  expect(restoredAt(market)).toBeUndefined();
});

it("single files from the newest backup do not hide it, however many, but all of that backup does", async () => {
  const market = await withTwoBackups();
  await restoreFrom(market, "aaaaaaaa");
  const at = restoredAt(market);
  for (let file = 1; file <= 15; file++) await restoreFrom(market, "bbbbbbbb", `file-${file}`);
  expect([at, restoredAt(market)]).toEqual([expect.any(Number), at]);
  await restoreFrom(market, "bbbbbbbb");
  expect(restoredAt(market)).toBeUndefined();
});
