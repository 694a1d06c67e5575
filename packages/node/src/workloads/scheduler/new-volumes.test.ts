import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { volumeView } from "@aether/core/internal/storage/volume/view";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const withVolume = { volumes: [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" as const }] };

it("a node learns that a new volume begins with its first placement", async () => {
  const m = new Market("a1");
  await m.run("db", {}, withVolume);
  const { index } = m.world.by(placements, "workload", "db")[0]!.row.placed;
  const order = volumeView.render(m.world.get(volumes, "db.0.data")!.row, 9, m.world);
  expect(order?.madeAt).toEqual({ generation: 1, index });
});

it("below feature level 9 the beginning of a volume is not written", async () => {
  const m = new Market("a1");
  m.apply([FeatureLevelRaised.of("home", { from: 1, level: 8 })]);
  await m.run("db", {}, withVolume);
  expect(m.world.get(volumes, "db.0.data")?.row).not.toHaveProperty("madeAt");
});
