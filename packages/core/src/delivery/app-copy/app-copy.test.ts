import { describe, expect, it } from "vitest";
import { ClusterConfigured } from "../../cluster/cluster/events.ts";
import { AddOperator } from "../../identity/operator/commands.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { explainCopyHold } from "../../scheduling/plan/copy-hold.ts";
import { CopiesBench, sealed } from "../../sources/testing/copies-bench.ts";
import { orderOn } from "../../storage/backup/dispatch.ts";
import { VolumeSnapshotsListed } from "../../storage/backup/events.ts";
import { VolumeJobEnded } from "../../storage/job/events.ts";
import { volumeJobs, type VolumeJobRow } from "../../storage/job/state.ts";
import { memberOf, operator } from "../../testing/rules-bench.ts";
import { SetSecret } from "../../workloads/secret/commands.ts";
import { SetTenant } from "../../workloads/tenant/commands.ts";
import { WorkloadStopped } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { StartApplication } from "../application/commands.ts";
import { services } from "../application/state.ts";
import { RenameApplication } from "../rename/commands.ts";
import { appCopy } from "./app-copy.ts";
import { AdvanceApplicationCopy, CopyApplication, SetCopiedSecret, type CopyRequest } from "./commands.ts";
import { listPendingSecrets } from "./secrets.ts";
import type { AppCopyPlan } from "./shapes.ts";
import { appCopies } from "./state.ts";

const image = `image = "images.invalid/shop@sha256:${"a".repeat(64)}"`;
const shop = (top = "", web = ""): string => `name = "shop"
generated_secrets = ["shop/db"]
${top}
[[services]]
name = "db"
${image}
peer_group = "shop"
ports = [{ name = "sql", protocol = "tcp", to = 5432 }]
volumes = [{ name = "data", path = "/data", size = "1GiB" }]
environment = { POSTGRES_PASSWORD = "\${secrets:shop/db}" }
[[services]]
name = "web"
${image}
peer_group = "shop"
${web || 'uses = ["db"]'}
`;
const production = shop(
  'backup = { repository = "/srv/backups", password = "${secrets:backup/password}" }',
  `uses = ["shop/db", "mail"]
ports = [{ name = "http", host = 8080 }]
routes = [{ host = "shop.example.com" }]
health = { path = "/" }
mounts = [{ source = "/srv/media", path = "/media" }]
environment = { DB = "\${services:shop/db.host}", MAIL = "\${services:mail}", KEY = "\${secrets:payments#key}", V = "\${secrets:outside}" }
[[jobs]]
name = "invoices"
${image}
schedule = "@daily"`,
);
const mask = { command: "anonymize ${HOME}", in: "web", with: ["db"] };

/** A cluster of hosts whose network is enforced, in which shop has the snapshot `noon`. */
class CopyBench extends CopiesBench {
  constructor(blueprint = production, mode = "enforcing") {
    super(9);
    this.apply([ClusterConfigured.of("home", { configuration: { network: { mode } } })]);
    for (const agent of ["a1", "a2"]) this.report(agent, { level: 9 });
    this.must(SetTenant.of("acme", { tenant: { quota: { diskBytes: 1.5 * 2 ** 30 }, vlan: null } }));
    for (const path of ["backup/password", "payments"]) this.must(SetSecret.of(path, { sealed }));
    this.deploy('name = "post"\n[[services]]\nname = "mail"\ncommand = ["mail"]\nports = [{ name = "smtp" }]');
    this.deploy(blueprint);
    const set = { id: "0000000a", instances: 1, inStep: true };
    const snapshots = [{ name: "noon", at: 5_000, consistency: "snapshot", scheduled: false, set }] as const;
    this.apply([VolumeSnapshotsListed.of("db.0.data", { node: "a1", snapshots })]);
  }

  override apply(events: readonly DomainEvent[], actor?: Identity): void {
    const ofHosts = events.map((event) => (event.type === "ClusterInitialised" ? { ...event, provider: "hosts" } : event));
    super.apply(ofHosts, actor);
  }

  /** The plan, or the refusal's message. */
  copy(fields: Partial<CopyRequest> = {}, actor = operator): AppCopyPlan | string {
    const { id = "trial", ...rest } = fields;
    const done = this.try(
      CopyApplication.of(id, { original: "shop", source: { kind: "snapshot", name: "noon" }, ...rest }),
      actor,
    );
    return "rejected" in done ? done.message : (done.answer as AppCopyPlan);
  }

  /** The leader takes all steps that it can. With `state`, the jobs that fill the volumes end so. */
  advance(state?: "succeeded" | "failed"): string | undefined {
    const leader = memberOf("n1");
    for (const { copy, path } of listPendingSecrets(this.world)) this.must(SetCopiedSecret.of(copy, { path, sealed }), leader);
    for (let step = 0; step < 4; step++) {
      this.settle();
      this.must(AdvanceApplicationCopy.of("trial", {}), leader);
      if (state !== undefined)
        this.apply(this.world.by(volumeJobs, "open", "yes").map(({ id }) => VolumeJobEnded.of(id, { state, outcome: {} })));
    }
    return this.world.get(appCopies, "trial")?.row.phase;
  }

  /** The copy's workloads that the scheduler may place. */
  listUnheld(): readonly string[] {
    const own = [...this.world.all(workloads)].filter(({ id }) => id.startsWith("trial-"));
    return own.filter(({ id, row }) => explainCopyHold(this.world, id, row.spec) === null).map(({ id }) => id);
  }
}

describe("a copy of an application", () => {
  it("leads to nothing of the original, and its plan says what it lacks", () => {
    const bench = new CopyBench();
    expect(bench.copy()).toMatchObject({
      closedTo: "everything",
      volumes: [{ name: "db.0.data", from: "db.0.data" }],
      room: { diskBytes: 2 ** 30 },
      secrets: { copied: ["shop/db", "payments"], shared: ["outside"] },
      leftOut: [
        "the job invoices",
        "the route shop.example.com/ of web",
        "the published port 8080 of web",
        "the use of post/mail of web",
        "the node's folder /srv/media of web",
      ],
    });
    bench.advance();
    const { routes, spec } = bench.world.get(services, "trial-web")!.row.stable!;
    expect({ routes, jobs: bench.world.by(workloads, "application", "trial") }).toEqual({ routes: [], jobs: [] });
    expect(bench.world.get(workloads, "trial-db")?.row.spec.backup).not.toHaveProperty("repository");
    expect(spec.template).toMatchObject({
      internet: false,
      uses: ["trial-db"],
      hostAliases: { "shop-db": "trial-db" },
      container: { peerGroup: "trial-shop" },
      mounts: [],
      health: { headers: { Host: "shop.example.com" } },
      environment: { DB: "${services:db.host}", MAIL: "left-out.invalid:1", KEY: "${secrets:trial/copied/payments#key}" },
    });
    expect(spec.template.ports).toEqual([{ name: "http", protocol: "http", to: 8080, private: true }]);
  });

  it.each([
    [["postgres", "-c", "archive_mode=on", "-c", "port=1"], "postgres -c archive_mode=off -c port=1"],
    [["--Archive-Mode=always", "-cmax_logical_replication_workers=8"], "--Archive-Mode=off -cmax_logical_replication_workers=0"],
    [
      ["sh", "-c", `postgres -c "archive_mode=on" -c archive_mode='on'; ls`],
      `sh -c postgres -c "archive_mode=off" -c archive_mode=off; ls`,
    ],
    [
      ["-c", "shared_preload_libraries=pglogical", "-c", "max_worker_processes=10"],
      "-c shared_preload_libraries=pglogical -c max_worker_processes=0",
    ],
    [["-c", "max_worker_processes=10"], "-c max_worker_processes=10"],
    [["serve", "--no-archive-mode=1", "--archive-mode=online"], "serve --no-archive-mode=1 --archive-mode=online"],
  ])("has no option that lets PostgreSQL archive or subscribe: %j", (command, expected) => {
    const bench = new CopyBench(shop("", `command = ${JSON.stringify(command)}`));
    bench.copy();
    bench.advance();
    expect(bench.world.get(services, "trial-web")?.row.stable?.spec.template.command.join(" ")).toBe(expected);
  });

  it("tells the node that the data is for a copy", () => {
    const bench = new CopyBench();
    bench.copy();
    bench.advance();
    const [job] = bench.world.by(volumeJobs, "open", "yes");
    const restore = { kind: "restore", from: "db.0.data", backup: "5d1f09c2" } as const;
    const order = (changes: Partial<VolumeJobRow>) => orderOn(bench.world, { ...job!, row: { ...job!.row, ...changes } }, "a1");
    const marked = expect.objectContaining({ terms: expect.objectContaining({ fillsCopy: true }) });
    expect(order({})).toContainEqual(marked);
    expect(order({ task: restore, volume: "trial-db.0.data" })).toContainEqual(marked);
    expect(order({ task: restore, volume: "db.0.data" })).not.toContainEqual(marked);
  });

  it("starts only when it has its data", () => {
    const bench = new CopyBench();
    bench.copy();
    expect([bench.advance(), bench.listUnheld()]).toEqual(["filling", []]);
    expect([bench.advance("succeeded"), bench.listUnheld()]).toEqual(["ready", ["trial-db", "trial-web"]]);
  });

  it("never starts if its data has not come", () => {
    const bench = new CopyBench();
    bench.copy();
    expect([bench.advance("failed"), bench.listUnheld()]).toEqual(["failed", []]);
  });

  it("runs only the database for its mask, which reaches no outside although the services will", () => {
    const bench = new CopyBench();
    bench.copy({ mask, internet: true });
    bench.advance("succeeded");
    expect(bench.listUnheld().toSorted()).toEqual(["trial-db", "trial-mask-data"]);
    expect(bench.world.get(workloads, "trial-mask-data")?.row.spec.template).toMatchObject({
      command: ["/bin/sh", "-c", "anonymize $${HOME}"],
      internet: false,
      waitFor: ["trial-db"],
    });
  });

  it("stays held after a mask that has not succeeded, through a start, a rename and a rebuilt cluster", () => {
    const bench = new CopyBench();
    bench.copy({ mask: { ...mask, with: [] } });
    expect(bench.advance("succeeded")).toBe("masking");
    const backup = appCopy.backup!.wanted(bench.world.get(appCopies, "trial")!.row);
    expect(appCopy.backup!.restore("trial", undefined, backup).at(-1)).toMatchObject({ phase: "failed" });
    bench.apply([WorkloadStopped.of("trial-mask-data", {})]);
    expect(bench.advance()).toBe("failed");
    bench.must(StartApplication.of("trial", {}));
    bench.must(RenameApplication.of("trial", { to: "other" }));
    expect(bench.listUnheld()).toEqual([]);
  });

  it("takes no name that exists, and only plans the refresh of an earlier copy", () => {
    const bench = new CopyBench();
    for (const id of ["shop", "post"]) expect(bench.copy({ id })).toContain(`${id} exists, and is no copy`);
    expect(bench.copy({ id: "tenants" })).toContain("keeps its own secrets");
    bench.copy({ mask });
    expect(bench.copy({ mask })).toBe("the copy trial exists");
    expect(bench.copy({ mask, dryRun: true })).toMatchObject({ replaces: true });
    expect(bench.copy({ dryRun: true })).toContain("is a masked copy");
  });

  it("needs consent where the network is not enforced, and even then does not call the original by its name", () => {
    expect(new CopyBench(shop(), "counting").copy()).toContain("network is not enforced");
    expect(new CopyBench(shop(), "counting").copy({ internet: true })).toMatchObject({ closedTo: "nothing" });
    const naming = new CopyBench(shop("", 'environment = { DB = "db.shop.app.aether" }'), "counting");
    expect(naming.copy({ internet: true })).toContain("would share the service shop/db");
  });

  it("is not made for somebody with a scope, nor under a name that gives such a person the data", () => {
    const bench = new CopyBench();
    bench.must(AddOperator.of("ci", { role: "operator", scope: { applications: ["trial*"] } }));
    expect(bench.copy()).toContain("ci has access to trial and not to shop");
    expect(bench.copy({}, { name: "ci", role: "operator" })).toContain("your access is to trial*");
  });

  it("is not made of another tenant's application, nor beyond the quota", () => {
    const ann: Identity = { name: "ann@acme", role: "operator" };
    expect(new CopyBench().copy({}, ann)).toBe("there is no application shop");
    expect(new CopyBench(shop('tenant = "acme"')).copy({}, ann)).toBe("with the copy, tenant acme would hold 2 GiB of 1.5 GiB");
  });
});
