import { alertExpiry } from "@aether/core/internal/monitoring/alert/decide";
import { silencePatterns } from "@aether/core/internal/monitoring/alert/state";
import { showSets } from "@aether/core/internal/storage/backup/sets/routes";
import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import { findLogTarget } from "@aether/core/internal/workloads/exec/log-sources";
import { selectsLog } from "@aether/core/internal/workloads/logs/search";
import { workloadBackup } from "@aether/core/internal/workloads/workload/restore";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { describe, expect, it } from "vitest";
import { Site } from "../../delivery/deployments/testing/site.ts";
import { ask, id, made, report } from "./testing/job-market.ts";
import { backedUpBlog, blueprintOf, lastJob } from "./testing/sites.ts";
import { VolumeBound } from "@aether/core/internal/storage/volume/events";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { catalogOf } from "@aether/core/internal/storage/backup/state";

async function removeBlog(site: Site): Promise<void> {
  await site.order("RemoveService", "db");
  await site.pass(20_000);
  await site.order("DeleteVolume", id);
  const { node, index } = site.world.get(volumes, id)!.row;
  site.receipt(node, "ReportVolume", id, { deleted: index });
}

async function replaceBlog(name: string): Promise<Site> {
  const site = await backedUpBlog();
  await removeBlog(site);
  await site.deploy(blueprintOf(name));
  return site;
}

async function ownerInOrder(site: Site, volume: string) {
  const job = await ask(site, { kind: "list", from: volume }, volume);
  return site.world.get(volumeJobs, job)?.row.order?.owner;
}

function findsLogOfBlog(site: Site, name: string): boolean {
  const labels = { tenant: null, application: "blog", service: "db", release: 1, scope: "db", workload: "db", instance: "db.0" };
  return selectsLog(findLogTarget(site.world, operator, name, false).selector, { placement: "db.0.1", labels, isLabelled: true });
}

describe("the id of a removed service", () => {
  it("brings another application neither backups nor jobs", async () => {
    const site = await replaceBlog("wiki");
    expect(showCatalog(site.world, id).backups).toEqual([]);
    expect([...site.world.all(volumeJobs)]).toEqual([]);
    expect(await ownerInOrder(site, id)).toEqual({
      application: "wiki",
      fullName: "wiki/db.0.data",
      formerNames: [],
      renamedVolumes: [],
    });
  });

  it("brings another application neither logs nor instances", async () => {
    const site = await replaceBlog("wiki");
    expect(findsLogOfBlog(site, "wiki")).toBe(false);
    expect(findsLogOfBlog(site, "db")).toBe(false);
    expect(findsLogOfBlog(site, "blog")).toBe(true);
    expect(findLogTarget(site.world, operator, "db", false).placements).toHaveLength(1);
  });

  it("gives another application none of its backups", async () => {
    const site = new Site();
    await site.deploy(blueprintOf("blog"));
    await report(site, await ask(site, { kind: "backup" }), { outcome: made });
    await report(site, lastJob(site), { outcome: {} });
    await removeBlog(site);
    await site.pass();
    expect(catalogOf(site.world, id).backups).toHaveLength(1);
    await site.pass();
    await site.deploy(blueprintOf("wiki"));
    expect(await ownerInOrder(site, id)).not.toHaveProperty("firstBackup");
  });

  it("brings its own application the backups and the logs", async () => {
    const site = await replaceBlog("blog");
    expect(showCatalog(site.world, id).backups).toHaveLength(1);
    expect(findsLogOfBlog(site, "db")).toBe(true);
  });
});

it("a renamed application keeps its backups and logs from a new one of its former name", async () => {
  const site = await backedUpBlog();
  await site.order("RenameApplication", "blog", { to: "news" });
  await site.deploy(blueprintOf("blog").replaceAll(/restic|backups/g, "other"), undefined, {
    confirmVolumes: [id, "blog-db.0.data"],
  });
  expect(await ownerInOrder(site, id)).toMatchObject({ application: "news", formerNames: ["blog"], firstBackup: made.backup.id });
  expect(await ownerInOrder(site, "blog-db.0.data")).toMatchObject({ application: "blog", renamedVolumes: [id] });
  expect(findsLogOfBlog(site, "news")).toBe(true);
  expect(findsLogOfBlog(site, "blog")).toBe(false);
});

it("the backups from before a rename pass to the next application of the new name, and to no other", async () => {
  const site = await backedUpBlog();
  await site.order("RenameApplication", "blog", { to: "news" });
  await removeBlog(site);
  await site.deploy(blueprintOf("wiki"));
  await site.deploy(blueprintOf("news"));
  expect(await ownerInOrder(site, id)).not.toHaveProperty("keptBackups");
  expect(await ownerInOrder(site, "news-db.0.data")).toMatchObject({ keptBackups: [made.backup.id] });
});

it("a volume's order has each full name that a rename of its service or application has taken", async () => {
  const site = await backedUpBlog();
  await site.order("RenameService", "db", { to: "main" });
  await site.order("RenameApplication", "blog", { to: "news" });
  const formerFullNames = ["blog/db.0.data", "blog/main.0.data"].map((name) => ({ name, until: expect.any(Number) }));
  expect(await ownerInOrder(site, id)).toMatchObject({ fullName: "news/main.0.data", formerFullNames });
});

describe("a job's volume that does not exist at a rename", () => {
  const job = `[[jobs]]\nname = "nightly"\ncommand = ["run"]\nschedule = "0 3 1 1 *"
volumes = [{ name = "reports", path = "reports", size = "1GiB" }]\n`;
  const reports = "nightly.0.reports";

  async function renamed(): Promise<Site> {
    const site = await backedUpBlog();
    await site.deploy(blueprintOf("blog") + job);
    await site.pass(20_000);
    await site.order("RenameService", "nightly", { to: "daily" });
    await site.order("RenameApplication", "blog", { to: "news" });
    expect(site.world.get(volumes, reports)).toBeUndefined();
    return site;
  }

  it("has its former names in its orders", async () => {
    const formerFullNames = ["blog/nightly.0.reports", "blog/daily.0.reports"].map((name) => ({
      name,
      until: expect.any(Number),
    }));
    expect(await ownerInOrder(await renamed(), reports)).toMatchObject({ fullName: "news/daily.0.reports", formerFullNames });
  });

  it("has them in a rebuilt cluster too", async () => {
    const { row } = (await renamed()).world.get(workloads, "nightly")!;
    const events = workloadBackup.restore("nightly", undefined, workloadBackup.wanted(row));
    if (typeof events === "string") throw new Error(events);
    const rebuilt = await backedUpBlog();
    rebuilt.apply(events);
    expect(rebuilt.world.get(workloads, "nightly")?.row.formerFullNames).toHaveLength(2);
    expect(workloadBackup.wanted(rebuilt.world.get(workloads, "nightly")!.row)).toEqual(workloadBackup.wanted(row));
  });

  it("keeps its backups from the next holder of a former name", async () => {
    const site = await renamed();
    await site.deploy(blueprintOf("blog").replaceAll(/restic|backups/g, "other") + job, undefined, {
      confirmVolumes: [id, "blog-db.0.data", `blog-${reports}`],
    });
    await site.pass(20_000);
    expect((await ownerInOrder(site, `blog-${reports}`))?.renamedVolumes).toContain(reports);
  });

  it("leaves them to no other application that gets the job's id", async () => {
    const site = await renamed();
    await removeBlog(site);
    await site.deploy(blueprintOf("wiki") + job);
    await site.pass(20_000);
    const owner = await ownerInOrder(site, reports);
    expect([owner?.fullName, owner?.formerFullNames]).toEqual(["wiki/nightly.0.reports", undefined]);
  });
});

it("the volume of a renamed job keeps its backups from a new job of the former name", async () => {
  const jobOf = (name: string): string => `[[jobs]]\nname = "${name}"\ncommand = ["run"]\nschedule = "0 3 1 1 *"
volumes = [{ name = "reports", path = "reports", size = "1GiB" }]\n`;
  const site = await backedUpBlog();
  await site.deploy(blueprintOf("blog") + jobOf("nightly"));
  await site.pass(20_000);
  site.apply([VolumeBound.of("nightly.0.reports", { node: "a1", driver: "folder", sizeBytes: 1, tenant: null })]);
  await site.order("RenameService", "nightly", { to: "daily" });
  await site.deploy(blueprintOf("blog") + jobOf("daily") + jobOf("nightly"));
  await site.pass(20_000);
  expect((await ownerInOrder(site, "blog-nightly.0.reports"))?.renamedVolumes).toEqual(["nightly.0.reports"]);
});

it("a renamed application that is removed and deployed again still owns the backups of its former name", async () => {
  const site = await backedUpBlog();
  await site.order("RenameApplication", "blog", { to: "news" });
  await site.order("RemoveService", "db");
  await site.pass(20_000);
  await site.deploy(blueprintOf("news"));
  expect(showSets(site.world, { application: "news" }).backups.map(({ madeFor }) => madeFor)).toEqual([undefined]);
  expect(await ownerInOrder(site, id)).toMatchObject({ application: "news", formerNames: ["blog"] });
});

describe("the silences of a service and its volume", () => {
  const patterns = ["*:a1", "*:db", `volume-full:${id}`];

  async function listSilencesAfter(change: (site: Site) => Promise<unknown>): Promise<readonly string[]> {
    const site = await backedUpBlog();
    for (const pattern of patterns) site.must("SilenceAlerts", pattern, { forMs: 86_400_000, because: "" });
    await change(site);
    for (const command of alertExpiry.reconcile(site.world, { changed: new Set(), due: [], sweep: true }, 0))
      site.try(command, memberOf("n1"));
    return silencePatterns(site.world).toSorted();
  }

  const replaceBy = (name: string) => (site: Site) => removeBlog(site).then(() => site.deploy(blueprintOf(name)));

  it("end when another application gets the id", async () => {
    expect(await listSilencesAfter(replaceBy("wiki"))).toEqual(["*:a1"]);
  });

  it("end when a workload without an application gets the id", async () => {
    expect(await listSilencesAfter((site) => removeBlog(site).then(() => site.run("db")))).toEqual(["*:a1"]);
  });

  it("can be set for a workload without an application, and stay with it", async () => {
    const left = await listSilencesAfter(async (site) => {
      await site.run("solo");
      site.must("SilenceAlerts", "*:solo", { forMs: 86_400_000, because: "" });
    });
    expect(left).toContain("*:solo");
  });

  it("stay when their application is made again or renamed", async () => {
    expect(await listSilencesAfter(replaceBy("blog"))).toEqual(patterns);
    expect(await listSilencesAfter((site) => site.order("RenameApplication", "blog", { to: "news" }))).toEqual(patterns);
  });
});
