/** A backup is shown and chosen by the moment that it holds, which may be long after its job began. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { findWhole } from "@aether/core/internal/storage/backup/newest";
import { planUndo } from "@aether/core/internal/storage/backup/sets/plan-text";
import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { expect, it } from "vitest";
import { ask, id, made, report, running, shown } from "./testing/job-market.ts";
import { blueprint, Shop } from "./testing/shop.ts";

/** `outcomeAt` gets a time a minute after the job's start. */
async function backUp(m: Awaited<ReturnType<typeof running>>, outcomeAt: (at: number) => object): Promise<number> {
  const job = await ask(m, { kind: "backup" });
  await m.pass(60_000);
  const at = m.clock.now();
  await m.pass(60_000);
  await report(m, job, { outcome: outcomeAt(at) });
  return at;
}

it("a base backup has the time of its end", async () => {
  const m = await running();
  const database = { engine: "postgresql", version: "17", path: "" };
  const at = await backUp(m, (endedAt) => ({ backup: { ...made.backup, database: { ...database, endedAt } } }));
  expect(showCatalog(m.world, id).backups).toMatchObject([{ at }]);
});

it("any other backup has the time of its capture", async () => {
  const m = await running();
  const at = await backUp(m, (capturedAt) => ({ ...made, capturedAt }));
  expect(showCatalog(m.world, id).backups).toMatchObject([{ at }]);
});

it("a node whose clock is ahead dates no capture after the end of its job", async () => {
  const m = await running();
  await backUp(m, (at) => ({ ...made, capturedAt: at + 86_400_000 }));
  expect(showCatalog(m.world, id).backups[0]?.at).toBeLessThanOrEqual(m.clock.now());
});

it("a backup that a list dates in the future was captured no later than now", async () => {
  const m = await running();
  const found = { id: "aaaaaaaa", at: m.clock.now(), bytes: null, consistency: "none", capturedAt: m.clock.now() + 86_400_000 };
  await report(m, await ask(m, { kind: "list", from: id }), { outcome: { backups: [found] } });
  expect(showCatalog(m.world, id).backups[0]?.at).toBeLessThanOrEqual(m.clock.now());
});

it("a backup of an earlier release gets its time from the next list of the repository", async () => {
  const m = await running();
  const capturedAt = await backUp(m, () => made);
  const [known] = catalogOf(m.world, id).backups;
  const upkeep = showCatalog(m.world, id).jobs[0]!.id;
  await report(m, upkeep, { outcome: { backups: [{ ...known, bytes: null, capturedAt }] } });
  expect(showCatalog(m.world, id).backups).toMatchObject([{ at: capturedAt, bytes: 1 }]);
});

it("until then it has the end of its job, so that no time chooses it for later writes", async () => {
  const m = await running();
  const lastWriteAt = await backUp(m, () => made);
  expect(showCatalog(m.world, id).backups[0]?.at).toBeGreaterThan(lastWriteAt);
});

it("a cluster below level 9 stores no time of a capture", async () => {
  const m = await running();
  m.apply([FeatureLevelRaised.of("home", { from: 9, level: 8 })]);
  await backUp(m, (capturedAt) => ({ ...made, capturedAt }));
  expect(catalogOf(m.world, id).backups[0]).not.toHaveProperty("capturedAt");
});

async function openShop(): Promise<Shop> {
  const shop = new Shop();
  await shop.deploy(blueprint());
  await shop.pass(20_000);
  return shop;
}

it("a time never chooses an application's backup of which one volume has later writes", async () => {
  const shop = await openShop();
  const earlier = await shop.backUp();
  await shop.order("BackUpApplication", "shop");
  await shop.prepare();
  await shop.reportAll(shop.open("backup"), { reached: "captured" });
  const [last, ...others] = shop.open("backup");
  await shop.upload(others);
  await shop.pass(60_000);
  const capturedAt = shop.clock.now();
  await report(shop, last!.id, { outcome: { ...made, capturedAt } });

  const { backups } = shop.sets();
  expect(findWhole(backups, undefined, capturedAt - 1)?.id).toBe(earlier);
  expect(findWhole(backups, undefined, capturedAt)?.at).toBe(capturedAt);
});

it("the plan of an undo names only a secret that was set since the data was replaced", async () => {
  const restorePlan = { replaces: "1 B", whyNotKept: null, secrets: ["old", "new"], secretsSetAt: { old: 1, new: 5 } };
  const undo = { id: "0000000a", at: 5, volumes: [id] };
  const { plan } = planUndo({ ...(await openShop()).sets(), volumes: [{ volume: id, restorePlan }], undo });
  expect(plan.match(/the secret \w+/g)).toEqual(["the secret new"]);
});

it("a job that waits for the check after a backup says so in plain words", async () => {
  const m = await running();
  await backUp(m, () => made);
  const job = await ask(m, { kind: "backup" });
  expect(shown(m, job).waiting).toBe("an automatic check of the backups of the volume db.0.data comes first");
});

it.for([
  [9, "running"],
  [8, "queued"],
] as const)("during that check, a snapshot on an agent of level %s is %s", async ([level, state]) => {
  const m = await running();
  await backUp(m, () => made);
  const [upkeep] = showCatalog(m.world, id).jobs;
  m.reportAgent(upkeep!.node!, { level });
  const job = await ask(m, { kind: "snapshot" });
  expect([shown(m, upkeep!.id).state, shown(m, job).state]).toEqual(["running", state]);
});
