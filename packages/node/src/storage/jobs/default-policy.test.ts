import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { secretGrants } from "@aether/core/internal/registry";
import { listSecrets } from "@aether/core/internal/workloads/secret/show";
import { volumeJobGrant } from "@aether/core/internal/storage/job/grant";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { parseDefaultPolicy } from "@aether/core/internal/workloads/spec/default-backup";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import { describe, expect, it } from "vitest";
import { Market } from "../../workloads/scheduler/testing/market.ts";
import { ask, made, ordered, plain, refusal, report } from "./testing/job-market.ts";

const section = { repository: "/default", password: "${secrets:backup/password}", schedule: "* * * * *" };

async function configure(market: Market): Promise<void> {
  const cluster = theCluster(market.world)!;
  const configuration = { cluster: { name: cluster.id }, cloud: { provider: cluster.row.provider }, volume_backup: section };
  await market.order("ConfigureCluster", cluster.id, { configuration, replaces: 0 });
}

/** The policy comes after the workload. */
async function runWith(spec: Partial<WorkloadSpec>): Promise<Market> {
  const market = new Market("a1");
  market.must("SetTenant", "acme", { tenant: { quota: {}, vlan: null } });
  await market.run("db", spec, { volumes: [plain] });
  await configure(market);
  return market;
}

describe("the default backup policy", () => {
  it("schedules the backups of a volume that exists, and then its password cannot change", async () => {
    const market = await runWith({});
    market.must("SetSecret", "backup/password", { sealed: sealedSample("A") });
    await market.pass(61_000);
    const [job] = ordered(market);
    expect(job?.row.order?.policy).toMatchObject({
      repository: { location: "/default" },
      method: "snapshot",
      maxPauseMs: 30_000,
      keep: { daily: 7 },
    });
    await report(market, job!.id, { outcome: made });
    expect(refusal(market, "SetSecret", "backup/password", { sealed: sealedSample("B") })).toContain("password of a repository");
  });

  it("is listed as the user of its password, and so are backups that outlast their own policy", async () => {
    const repository = { location: "/own", password: "${secrets:own/password}" };
    const market = await runWith({ backup: { ...defaultBackupPolicy, repository } });
    for (const path of ["backup/password", "own/password"]) market.must("SetSecret", path, { sealed: sealedSample("A") });
    await market.pass(61_000);
    await report(market, ordered(market)[0]!.id, { outcome: made });
    await market.order("RemoveWorkload", "db");
    const reader = {
      world: market.world,
      caller: { name: "admin", role: "operator" },
      grants: secretGrants,
      keyIds: [],
    } as const;
    expect(listSecrets(reader, undefined).map(({ usedBy }) => usedBy)).toEqual([
      ["the default backup policy"],
      ["the backups in a repository"],
    ]);
  });

  it("skips a workload that lists no volume", async () => {
    const market = await runWith({ backup: { ...defaultBackupPolicy, volumes: [] } });
    await market.pass(61_000);
    expect(ordered(market)).toEqual([]);
  });

  it("backs up a tenant's volume with the cluster's password", async () => {
    const market = await runWith({ tenant: "acme" });
    await ask(market, { kind: "backup" });
    expect(volumeJobGrant.pathsFor(market.world, "a1")).toEqual(["backup/password"]);
  });

  it.each(["a1", "a2"])("sends a new instance to the node with restic: %s", async (complete) => {
    const market = new Market("a1", "a2");
    await configure(market);
    market.box(complete === "a1" ? "a2" : "a1").lacks = { "program:restic": "restic is not installed" };
    await market.run("db", {}, { volumes: [plain] });
    expect(market.where("db")).toEqual([`${complete} running`]);
  });

  it.each([
    [{ repository: "s3:https://s3.example.com/backups" }, "access_key"],
    [{ repository: "backups" }, "repository"],
    [{ schedule: "nightly" }, "schedule"],
    [{ max_pause: "2h" }, "max_pause"],
  ])("is refused with %o", (keys, wrongKey) => {
    expect(parseDefaultPolicy({ volume_backup: { ...section, ...keys } }).faults[0]?.path).toEqual(["volume_backup", wrongKey]);
    const market = new Market("a1");
    const cluster = theCluster(market.world)!;
    const configuration = {
      cluster: { name: cluster.id },
      cloud: { provider: cluster.row.provider },
      volume_backup: { ...section, ...keys },
    };
    expect(refusal(market, "ConfigureCluster", cluster.id, { configuration, replaces: 0 })).toContain("[volume_backup]: ");
  });
});
