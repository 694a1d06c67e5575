/** A restore of the cluster after a node with a volume has changed its pool. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { chosenBy } from "@aether/core/internal/cluster/backup-format/plan";
import { planRestore } from "@aether/core/internal/cluster/backup-format/testing/plan-restore";
import { registry } from "@aether/core/internal/registry";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { Market } from "../../workloads/scheduler/testing/market.ts";
import { plain } from "./testing/job-market.ts";

/** In the backup a1 is in the pool `edge`, and db wants `poolOfDatabase`. Now both are in the default pool, and a1 has the volume. */
async function restoreAfterMove(poolOfDatabase: string, only: readonly string[] = []) {
  const market = new Market();
  market.join("a1", {}, { pool: "edge" });
  await market.run("db", { constraints: { ...specOf().constraints, pool: poolOfDatabase } }, { volumes: [plain] });
  const backup = registry.nouns.flatMap((noun) =>
    [...market.world.all(noun)].flatMap(({ id, row }) =>
      noun.backup ? { noun: noun.name, id, wanted: noun.backup.wanted(row) } : [],
    ),
  );
  await market.order("LabelAgent", "a1", { pool: "default" });
  await market.run("db", {}, { volumes: [plain] });
  await market.pass(60_000);
  expect(market.where("db")).toEqual(["a1 running"]);

  const { things, kept } = planRestore(registry, market.world, backup, chosenBy(registry, only));
  market.apply(things.flatMap(({ events }) => events));
  await market.pass(60_000);
  return {
    pool: market.world.get(agents, "a1")?.row.profile.pool,
    where: market.where("db"),
    why: kept.find(({ noun }) => noun === agents.name)?.why,
  };
}

it("a node keeps the pool that the workload of its volume needs", async () => {
  const why = expect.stringContaining("volume db.0.data");
  expect(await restoreAfterMove("default")).toEqual({ pool: "default", where: ["a1 running"], why });
});

it("a node goes back to its pool together with that workload", async () => {
  expect(await restoreAfterMove("edge")).toEqual({ pool: "edge", where: ["a1 running"] });
});

it("a node that is restored by name gets its pool back", async () => {
  expect(await restoreAfterMove("default", ["agent/a1"])).toMatchObject({ pool: "edge" });
});
