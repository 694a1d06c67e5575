import { volumes } from "@aether/core/internal/storage/volume/state";
import { volumeView } from "@aether/core/internal/storage/volume/view";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { Market } from "./testing/market.ts";

async function twoDatabases(): Promise<Market> {
  const m = new Market("a1");
  for (const name of ["db", "other"])
    await m.run(name, {}, { volumes: [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" }] });
  return m;
}

function reportPath(m: Market, volume: string, path: string): void {
  const { id, row } = m.world.by(placements, "workload", "db")[0]!;
  m.receipt("a1", "ReportPlacement", id, { ...row.report?.state, paths: [{ volume, path, folder: "/work" }] });
}

const orderedPaths = (m: Market, volume: string) =>
  volumeView.render(m.world.get(volumes, volume)!.row, 9, m.world)?.processPaths;

it("the first path at which its own process has seen a volume goes to every node that gets the volume", async () => {
  const m = await twoDatabases();
  reportPath(m, "db.0.data", "/first");
  reportPath(m, "db.0.data", "/second");
  reportPath(m, "other.0.data", "/foreign");
  expect(orderedPaths(m, "db.0.data")).toEqual({ path: "/first", folder: "/work" });
  expect(orderedPaths(m, "other.0.data")).toBeNull();
});
