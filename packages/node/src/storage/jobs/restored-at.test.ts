import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { expect, it } from "vitest";
import { ask, id, made, ordered, report, restore, running } from "./testing/job-market.ts";

it("a catalog tells of a restore from an older backup, until the next backup", async () => {
  const market = await running({}, {}, 8);
  async function backUp(backupId: string): Promise<void> {
    await report(market, await ask(market, { kind: "backup" }), { outcome: { backup: { ...made.backup, id: backupId } } });
    await report(market, ordered(market)[0]!.id, { outcome: {} });
  }
  async function restoreFrom(backup: string): Promise<void> {
    const job = await ask(market, { ...restore, backup });
    await report(market, job, { staged: true });
    await market.pass();
    await report(market, job, { outcome: {} });
  }
  const restoredAt = () => showCatalog(market.world, id).restoredAt;

  await backUp("aaaaaaaa");
  await backUp("bbbbbbbb");
  await restoreFrom("bbbbbbbb");
  expect(restoredAt()).toBeUndefined();
  await restoreFrom("aaaaaaaa");
  expect(restoredAt()).toBeDefined();
  await backUp("cccccccc");
  expect(restoredAt()).toBeUndefined();
});
