/** What a restore of the cluster does with a volume that was deleted after the backup. */
import { planRestore } from "@aether/core/internal/cluster/backup-format/plan";
import { byName } from "@aether/core/internal/kernel/world";
import { registry } from "@aether/core/internal/registry";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { expect, it } from "vitest";
import { Site } from "../../delivery/deployments/testing/site.ts";
import { id } from "./testing/job-market.ts";
import { backedUpBlog } from "./testing/sites.ts";

const backUp = ({ world }: Site) =>
  registry.nouns.flatMap(({ name: noun, backup }) =>
    backup ? Array.from(world.all(byName(noun)), (thing) => ({ noun, id: thing.id, wanted: backup.wanted(thing.row) })) : [],
  );

/** Backups from while the application was deployed, and while its volume was kept. */
async function deleteBlog() {
  const site = await backedUpBlog();
  const deployed = backUp(site);
  await site.order("RemoveService", "db");
  await site.pass(20_000);
  const removed = backUp(site);
  await site.order("DeleteVolume", id);
  const { node, index } = site.world.get(volumes, id)!.row;
  site.receipt(node, "ReportVolume", id, { deleted: index });
  return { site, deployed, removed };
}

const bringsVolumeBack = ({ world }: Site, backup: ReturnType<typeof backUp>, only?: string): boolean =>
  planRestore(registry, world, backup, (noun) => noun === (only ?? noun)).things.some((thing) => thing.noun === volumes.name);

it("a restore of the cluster leaves a deleted volume deleted, unless it is asked for by name", async () => {
  const { site, removed } = await deleteBlog();
  expect(bringsVolumeBack(site, removed)).toBe(false);
  expect(bringsVolumeBack(site, removed, volumes.name)).toBe(true);
});

it("a service that comes back gets its volume's record, and so does not start empty", async () => {
  const { site, deployed } = await deleteBlog();
  expect(bringsVolumeBack(site, deployed)).toBe(true);
});
