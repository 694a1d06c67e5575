/** A restore must not go to a node that keeps a migration's copy: the swap would replace that copy, and no instance starts on it. */
import { agentFeatureLevel as level } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import * as events from "@aether/core/internal/migration/volume/events";
import { VolumeBound, VolumeLeftoversReported } from "@aether/core/internal/storage/volume/events";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { findCandidate } from "@aether/core/internal/workloads/placement/eligibility";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it } from "vitest";
import type { Site } from "../../delivery/deployments/testing/site.ts";
import { ask, id, made, refusal, report, shown } from "./testing/job-market.ts";
import { Shop } from "./testing/shop.ts";
import { backedUpBlog } from "./testing/sites.ts";

function beginMigration(site: Site, volume: string, source: string, target: string): void {
  const party = (node: string) => ({ node, incarnation: findCandidate(site.world, node)!.incarnation, key: "" });
  const folder = { driver: "folder" } as const;
  site.apply([
    events.VolumeMigrationBegun.of("move", {
      source: party(source),
      target: party(target),
      mode: "cold",
      volumes: [{ id: volume, from: folder, to: folder, sizeBytes: GiB, tenant: null, isMachine: false }],
      instance: { cpuMillis: 0, memoryBytes: 0, diskBytes: 0 },
      bytesPerSecond: null,
      keepMs: 86_400_000,
    }),
  ]);
}

/** Records that the volume has come from `source` to its present node. */
function keepCopy(site: Site, volume: string, source: string): void {
  beginMigration(site, volume, source, site.world.get(volumes, volume)!.row.node);
  site.apply([
    events.VolumeMigrationCommitted.of("move", { digest: "0".repeat(64), generation: 1 }),
    events.VolumeMigrationVerified.of("move", {}),
  ]);
}

it("a group's restore avoids a node that keeps the copy of only a later one of its volumes", async () => {
  const site = new Shop();
  site.box("a2").silent = true;
  await site.deploy(`
[backup]
repository = "/backups"
password = "\${secrets:restic}"
method = "snapshot"
[[volumes]]
name = "uploads"
size = "1GiB"
[[services]]
name = "api"
command = ["run"]
cpu = 0.1
volumes = [{ name = "uploads", path = "uploads" }, { name = "reports", path = "reports", size = "1GiB" }]
`);
  await site.pass(20_000);
  site.box("a2").silent = false;
  const backup = await site.backUp();
  keepCopy(site, "shop._app.uploads", "a2");
  site.join("a3", { diskBytes: { total: 10 * GiB, outside: 0 } });
  site.reportAgent("a3", { level });
  await site.contact("a1", "lost");
  await site.order("RestoreApplication", "shop", { backup });
  await site.pass(20_000);
  expect(site.open("restore").map(({ row }) => row.node ?? row.delay)).toEqual(["a3", "a3"]);
});

it.for(["has ended", "was aborted"])("a restore waits while its node has the copy of a migration that %s", async (end) => {
  const site = await backedUpBlog();
  if (end === "has ended") keepCopy(site, id, "a2");
  else {
    beginMigration(site, id, "a1", "a2");
    site.apply([events.VolumeMigrationAborted.of("move", { why: "it was cancelled" })]);
  }
  const job = await ask(site, { kind: "restore", from: id, backup: made.backup.id, node: "a2" });
  await site.pass(5_000);
  expect(shown(site, job)).toMatchObject({
    state: "queued",
    waiting: expect.stringContaining("a2 keeps a copy of blog/db.0.data from a migration; to give that copy up"),
  });
});

describe("data that is set aside beside a kept copy", () => {
  const task = { kind: "reclaim", node: "a2", time: "20261231T054220.000Z" };

  async function setAsideOnA2(): Promise<Site> {
    const site = await backedUpBlog();
    site.apply([VolumeLeftoversReported.of(id, { node: "a2", folders: [`/volumes/${id}@aside-${task.time}`] })]);
    return site;
  }

  it("is not brought back", async () => {
    const site = await setAsideOnA2();
    keepCopy(site, id, "a2");
    expect(refusal(site, "RequestVolumeJob", id, { task })).toBe("conflict: a2 keeps a copy of blog/db.0.data from a migration");
  });

  it("is not brought back if another volume of its instance could not follow", async () => {
    const site = await setAsideOnA2();
    site.apply([VolumeBound.of("db.0.wal", { node: "a1", driver: "folder", sizeBytes: GiB, tenant: null })]);
    keepCopy(site, "db.0.wal", "a2");
    expect(refusal(site, "RequestVolumeJob", id, { task })).toBe("conflict: a2 keeps a copy of blog/db.0.wal from a migration");
  });

  it("waits for the copy's deletion if its job was queued before the migration ended", async () => {
    const site = await setAsideOnA2();
    const backup = await ask(site, { kind: "backup" });
    const job = await ask(site, task);
    keepCopy(site, id, "a2");
    await site.order("CancelVolumeJob", backup);
    await report(site, backup, { outcome: { fault: "it was cancelled" } });
    expect(shown(site, job).state).toBe("queued");
    site.apply([events.VolumeMigrationNodeLeft.of("move", { role: "source" })]);
    await site.pass(5_000);
    expect(shown(site, job).state).toBe("running");
  });
});
