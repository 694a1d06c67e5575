/** Lost contact never means failed: the instances of a node whose daemon is stopped may serve on. */
import { decideServing } from "@aether/core/internal/delivery/application/serving";
import { withFailingServices } from "@aether/core/internal/monitoring/health/failing-services";
import { evaluateHealth } from "@aether/core/internal/monitoring/health/verdict";
import { VolumeBackedUp } from "@aether/core/internal/storage/backup/events";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { registry } from "@aether/core/internal/registry";
import { expect, it } from "vitest";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { serving } from "../alerts/testing/watched-site.ts";
import { VisitedSite } from "./testing/visited-site.ts";

const shop =
  serviceText(1, 'uses = ["db"]\nconstraints = { nodes = ["a1"] }') +
  '[[services]]\nname = "db"\ncommand = ["db"]\ncpu = 0.1\nports = [{ name = "sql", protocol = "tcp" }]\n' +
  'constraints = { nodes = ["a2"] }\nvolumes = [{ name = "data", path = "data", size = "1MiB" }]\n';
const backup = { id: "b359aec7", at: Date.UTC(2026, 0, 2, 3, 4), bytes: 4_096, consistency: "hook" } as const;
const backedUp = VolumeBackedUp.of("db.0.data", { location: "/mnt", backup });

async function withLostDatabase(): Promise<VisitedSite> {
  const site = new VisitedSite();
  await site.deploy(shop);
  site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" });
  site.apply([backedUp]);
  await site.pass(120_000);
  await site.contact("a2", "lost");
  return site;
}

it("why does not call its service down or lacking, and first names the remedy that loses nothing", async () => {
  const { chain, next } = await (await withLostDatabase()).ask("shop");
  expect(chain.slice(0, 2).map(({ text }) => text)).toEqual([
    "shop/web is ready, but it uses shop/db, whose state is unknown",
    "shop/db may be down",
  ]);
  expect(next).toMatch(/^to bring it back.*; if its host will not come back.*: aether node recover a2$/);
});

it("why dates failed requests roughly, by their counts and not by the loss of the node", async () => {
  const site = await withLostDatabase();
  site.trafficOf = () => undefined;
  await site.pass(70_000);
  const at = site.clock.now();
  await site.visit(2, 500);
  const [symptom] = (await site.ask("shop")).chain;
  expect(symptom).toMatchObject({ text: expect.stringContaining("with an error"), at, index: null, isRough: true });
});

it("lists and health say that nothing is heard, and no finding begins with a remedy that costs data", async () => {
  const site = await serving(shop);
  site.apply([backedUp]);
  const { node } = site.world.get(volumes, "db.0.data")!.row;
  await site.contact(node, "suspected");
  expect(site.stateOf("db")).toBe("unknown");
  await site.contact(node, "lost");
  for (const waitMs of [1_000, 90_000]) {
    await site.pass(waitMs);
    const traffic = { now: site.clock.now(), version: 0, countsOf: () => [] };
    const { reasons } = withFailingServices(site.world, evaluateHealth(site.world, 1), traffic, operator, registry.nouns);
    const summaries = reasons.map(({ summary }) => summary);
    expect(site.stateOf("db")).toBe("unknown");
    expect(summaries).toContain("service shop/db may be down: nothing is heard of it on a2");
    expect(summaries.join()).not.toContain("is down");
    expect(reasons.map(({ next }) => next.command)).not.toContain("aether node recover a2");
    expect(reasons.flatMap(({ remedies = [] }) => remedies.map(({ command }) => command))).toContain("aether node recover a2");
  }
});

it("health names the service as soon as its node is suspected", async () => {
  const site = await serving(shop);
  const summarise = (): readonly string[] => {
    const traffic = { now: site.clock.now(), version: 0, countsOf: () => [] };
    const { reasons } = withFailingServices(site.world, evaluateHealth(site.world, 1), traffic, operator, registry.nouns);
    return reasons.map(({ summary }) => summary).filter((summary) => summary.startsWith("service "));
  };
  expect(summarise()).toEqual([]);
  await site.contact("a2", "suspected");
  expect(summarise()).toEqual(["service shop/db may be down: nothing is heard of it on a2"]);
});

it("the verdict by which commands end says that nothing is heard", async () => {
  const { world, clock } = await withLostDatabase();
  expect(decideServing(world, ["db"], new Map(), clock.now()).outages).toMatchObject([
    { isUnheard: true, why: expect.stringMatching(/^nothing is heard of it on a2; /) },
  ]);
});

it("why claims a 503 only while the entrances hear that the instance's node is lost", async () => {
  const site = await withLostDatabase();
  await site.contact("a1", "lost");
  expect(await site.chain("web")).toMatch(/^shop\/web answers 503/);
  await site.contact("edge", "lost");
  expect(await site.chain("web")).toMatch(/^shop\/web may be down/);
});
