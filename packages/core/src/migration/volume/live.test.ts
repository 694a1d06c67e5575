/** A running machine's volume goes to another node, by a live migration that is verified. */
import { expect, it } from "vitest";
import { keptByRestore } from "../../storage/backup/testing/kept-data.ts";
import { volumeMigrations } from "./state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { memberOf, operator } from "../../testing/rules-bench.ts";
import { noDisksDigest } from "../vm/protocol.ts";
import { migrations } from "../vm/state.ts";
import { localVolume } from "../vm/testing/machine.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { GiB } from "../../workloads/spec/testing/specs.ts";
import { migrationRoutes } from "../vm/routes.ts";
import { MigrationBench } from "../vm/testing/migration-bench.ts";
import { operations } from "../../maintenance/operation/state.ts";

const id = "0000aaaa";
const volume = "db.0.data";

/** a2 has everything, and neither node has reported its checksum. */
function handedOver({ keepMs = 1_000, targetsDigest = "1".repeat(64) } = {}) {
  const bench = new MigrationBench({ volumes: [localVolume] });
  bench.nodes.a2.digest = targetsDigest;
  bench.try({ type: "MigrateVolume", id, volume, to: "a2", keepMs });
  bench.settle("transfer");
  bench.transfer();
  const live = () => bench.world.get(migrations, id)?.row;
  const kept = () => bench.world.get(volumeMigrations, id)?.row;
  return { bench, live, kept, node: () => bench.world.get(volumes, volume)?.row.node };
}

const orders = [
  ["a1", "a2"],
  ["a2", "a1"],
] as const;

it.for(orders)("the volume is bound to the copy by the second checksum, when %s reports before %s", ([first, second]) => {
  const { bench, node } = handedOver();
  bench.report(first);
  bench.review();
  expect(node()).toBe("a1");
  bench.report(second);
  expect(node()).toBe("a2");
});

it.for(orders)("different checksums leave guest and volume at the source, when %s reports before %s", (order) => {
  const { bench, live, kept, node } = handedOver({ targetsDigest: "2".repeat(64) });
  for (const name of order) bench.report(name);
  bench.settle();
  expect([live()?.why, node(), bench.guests, kept()]).toEqual([
    expect.stringContaining("checksums"),
    "a1",
    ["a1 running"],
    undefined,
  ]);
});

it.for([
  ["1".repeat(64), "1".repeat(64)],
  [noDisksDigest, null],
] as const)("the agreed checksum %s is shown as %s", ([digest, shown]) => {
  const { bench } = handedOver();
  bench.nodes.a1.attempts.get(id)!.receipt = { state: "sent", digest };
  bench.nodes.a2.attempts.get(id)!.receipt = { state: "received", digest };
  for (const name of ["a1", "a2"] as const) bench.report(name);
  const answer = migrationRoutes.routes.get.read?.(bench.world, { params: { id }, caller: operator } as never);
  expect(answer).toMatchObject({ phase: "committed", digest: shown });
});

it("two receipts without a checksum commit nothing", () => {
  const { bench, node } = handedOver();
  bench.nodes.a1.attempts.get(id)!.receipt = { state: "sent" };
  bench.nodes.a2.attempts.get(id)!.receipt = { state: "received" };
  bench.settle();
  expect(node()).toBe("a1");
});

it("the source keeps its copy and the room for it until its time is over, and the machine cannot go back onto it", () => {
  const { bench, kept } = handedOver();
  bench.settle();
  const review = () => [bench.try({ type: "ReviewVolumeMigration", id }, memberOf("n1")), kept()?.phase][1];
  expect([review(), kept()?.commit?.digest]).toEqual(["verified", bench.nodes.a1.digest]);
  expect(sumAccount(bench.world, "node", "a1").reserved).toMatchObject({ memoryBytes: 0, diskBytes: 10 * GiB });
  const back = bench.migrate("a1");
  bench.settle();
  expect(bench.world.get(operations, back)?.row.stopped?.why).toContain(`aether volume remove ${volume} --kept-copy`);
  bench.now += 1_000;
  expect(review()).toBe("discarding");
});

it("nothing is kept for no time", () => {
  const { bench, kept, node } = handedOver({ keepMs: 0 });
  bench.settle();
  expect([node(), kept()]).toEqual(["a2", undefined]);
});

it("a machine's own migration keeps the source's copy for a day if a restore has kept data there", () => {
  const bench = new MigrationBench({ volumes: [localVolume] });
  bench.apply([keptByRestore(volume, "a1")]);
  const migration = bench.migrate("a2");
  bench.settle("transfer");
  bench.transfer();
  bench.settle();
  expect(bench.world.get(volumeMigrations, migration)?.row).toMatchObject({ phase: "verified", keepMs: 86_400_000 });
});
