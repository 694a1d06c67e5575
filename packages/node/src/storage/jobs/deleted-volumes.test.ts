/** What a restore of the cluster and a recovery do with a volume that was deleted after the backup. */
import { planRestore } from "@aether/core/internal/cluster/backup-format/testing/plan-restore";
import { recoveryRemedy } from "@aether/core/internal/cluster/member/recovery-remedy";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { byName } from "@aether/core/internal/kernel/world";
import { registry } from "@aether/core/internal/registry";
import { VolumeBackupsForgotten, VolumeBackupsListed } from "@aether/core/internal/storage/backup/events";
import { jobsOf } from "@aether/core/internal/storage/job/state";
import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { describeVolume } from "@aether/core/internal/storage/consent/volume";
import { VolumeJobForgotten } from "@aether/core/internal/storage/job/events";
import { planRecovery } from "@aether/core/internal/storage/recovery/plan";
import { VolumeReleased } from "@aether/core/internal/storage/volume/events";
import { volumeBackup } from "@aether/core/internal/storage/volume/restore";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { describe, expect, it } from "vitest";
import { Site } from "../../delivery/deployments/testing/site.ts";
import { ask, id, made, report, restore } from "./testing/job-market.ts";
import { backedUpBlog, blueprintOf } from "./testing/sites.ts";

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
  planRestore(registry, world, backup, (noun) => only === undefined || noun === only).things.some(
    (thing) => thing.noun === volumes.name,
  );

it("a restore of the cluster leaves a deleted volume deleted, unless it is asked for by name", async () => {
  const { site, removed } = await deleteBlog();
  expect(bringsVolumeBack(site, removed)).toBe(false);
  expect(bringsVolumeBack(site, removed, volumes.name)).toBe(true);
});

it("a service that comes back gets its volume's record, and so does not start empty", async () => {
  const { site, deployed } = await deleteBlog();
  expect(bringsVolumeBack(site, deployed)).toBe(true);
});

it("shorter rules for a deleted volume's backups need consent, unless another application has got its id", async () => {
  const { site } = await deleteBlog();
  await site.pass();
  const keepingOne = (name: string) => blueprintOf(name).replace("[backup]", "[backup]\nkeep_last = 1");
  await expect(site.deploy(keepingOne("blog"))).rejects.toThrow("loses backups sooner");
  await site.deploy(keepingOne("wiki"));
});

describe("the recovery of a new volume with a deleted one's name", () => {
  async function deployAgain(): Promise<Site> {
    const { site } = await deleteBlog();
    await site.deploy(blueprintOf("blog"));
    await site.pass(20_000);
    return site;
  }

  function recoverySource({ world }: Site) {
    const survivors = { ...showCatalog(world, id), answeringNodes: [], hasReadyPeers: false };
    return planRecovery({ id, fullName: `blog/${id}`, replication: null }, survivors).source;
  }

  /** A new cluster gets the volume's row from the backup, and its node lists the repository. */
  function rebuildSource(site: Site) {
    const { backups, location } = catalogOf(site.world, id);
    const wanted = backUp(site).find(({ noun }) => noun === volumes.name)?.wanted;
    site.apply([VolumeReleased.of(id, {}), VolumeBackupsForgotten.of(id, {})]);
    site.apply(jobsOf(site.world, id).map((job) => VolumeJobForgotten.of(job.id, {})));
    site.apply(volumeBackup.restore(id, undefined, wanted, site.world) as DomainEvent[]);
    site.apply([VolumeBackupsListed.of(id, { location: location!, backups })]);
    expect(volumeBackup.wanted(site.world.get(volumes, id)!.row)).toEqual(wanted);
    return recoverySource(site);
  }

  it("does not bring the deleted data back in a rebuild", async () => {
    expect(rebuildSource(await deployAgain())).toMatchObject({ kind: "none", why: expect.stringContaining("deleted") });
  });

  it("is not promised by the list of stakes, nor by the remedy for a lost node", async () => {
    const { world } = await deployAgain();
    expect(describeVolume(world, world.get(volumes, id)!, "deleted").lastBackupAt).toBeNull();
    expect(recoveryRemedy(world, world.get(volumes, id)!.row.node)).toBeUndefined();
  });

  it("does not bring the deleted data back", async () => {
    const site = await deployAgain();
    const [backup] = catalogOf(site.world, id).backups;
    expect(recoverySource(site)).toEqual({
      kind: "none",
      why: expect.stringContaining("deleted"),
      command: `aether volume restore blog/${id} --backup ${backup?.set?.id}`,
    });
  });

  it("takes the deleted volume's backup once a person has restored that", async () => {
    const site = await deployAgain();
    const job = await ask(site, restore);
    await report(site, job, { staged: true });
    await site.pass(2_000);
    await report(site, job, { outcome: {} });
    expect(recoverySource(site)).toMatchObject({ kind: "backup", backup: made.backup.id });
    expect(rebuildSource(site)).toMatchObject({ kind: "backup", backup: made.backup.id });
  });

  it("takes the new volume's own backup", async () => {
    const site = await deployAgain();
    await report(site, await ask(site, { kind: "backup" }), { outcome: { backup: { ...made.backup, id: "cccccccc" } } });
    expect(recoverySource(site)).toMatchObject({ kind: "backup", backup: "cccccccc" });
  });
});
