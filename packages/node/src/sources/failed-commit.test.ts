/** What a commit whose release fails shows, and what becomes of its secrets, under the real controllers. */
import { ClusterConfigured } from "@aether/core/internal/cluster/cluster/events";
import { showService } from "@aether/core/internal/delivery/application/show";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { services } from "@aether/core/internal/delivery/application/state";
import { showSource } from "@aether/core/internal/sources/git-source/show";
import { describeFailure, withLastLines } from "@aether/core/internal/sources/git-source/status-lines";
import { commitCommand, plainSpec, sourceIn } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import { describe, expect, it } from "vitest";
import { serviceText, Site } from "../delivery/deployments/testing/site.ts";

const forge = { type: "github", url: "https://github.com/ops/fleet", token: "${secrets:aether-git/token}" } as const;
const crash = (...lastLines: readonly string[]) => ({
  phase: "restarting",
  restarts: 2,
  message: "exited with code 1; it restarts after 2 s",
  lastLines,
});
const withKey = 'files = [{ path = "key", content = "${secrets:key}" }]';
const database = (more = "") =>
  `[[services]]\nname = "db"\ncommand = ["db"]\nvolumes = [{ name = "data", path = "data", size = "1GiB" }]\n${more}\n`;
const migrate = (release: number) =>
  `[[jobs]]\nname = "migrate"\ncommand = ["task", "${release}"]\ncpu = 0.1\nbefore = ["web"]\n${withKey}\n`;

class Fleet extends Site {
  constructor(settings: object = {}) {
    super();
    this.must("SetGitSource", "fleet", { spec: { ...plainSpec, ...settings } });
  }

  /** `key`: the secret's value in git. `changed`: what differs there from the applied commit. */
  async commit(subject: string, text: string, key = "A", changed = ["application/shop"]): Promise<void> {
    const sinceBase = ["application/shop", "secret/key"].map((id) => ({ id, isChanged: changed.includes(id) }));
    const more = { secrets: [{ path: "key", sealed: sealedSample(key) }], sinceBase };
    const command = commitCommand(this.world, subject, { "shop.toml": `name = "shop"\n${text}` }, more);
    expect([this.refusal(...command), this.source.applied?.commit.subject]).toEqual(["accepted", subject]);
    await this.pass(2_000);
    this.must("ReconcileSecret", "key", {}, memberOf("n1"));
  }

  async finishJob(phase: "succeeded" | "failed"): Promise<void> {
    this.report("migrate", { phase, message: "exited", ...(phase === "failed" && { lastLines: ["no such table"] }) });
    await this.pass(14_000);
  }

  get source() {
    return showSource(this.world, sourceIn(this.world), this.clock.now());
  }

  get key(): string | undefined {
    return sealedAt(this.world, "key")?.data[0];
  }

  get newestStatus(): string {
    this.must("EvaluateGitCommit", "fleet", {}, memberOf("n1"));
    const source = sourceIn(this.world);
    return withLastLines(this.world, source, source.row.statuses.at(-1)!, this.clock.now()).description;
  }

  service = (name: string) => showService(this.world, this.world.get(services, name)!, this.clock.now());
}

describe("the last lines of a release that crashes", () => {
  async function crashed(settings: object): Promise<Fleet> {
    const fleet = new Fleet(settings);
    await fleet.commit("one", serviceText(1) + serviceText(1, "", "0", "worker"));
    await fleet.pass(14_000);
    await fleet.commit("two", serviceText(2) + serviceText(2, "", "0", "worker"));
    fleet.report("worker-r2", crash("starting", "no queue"));
    await fleet.pass(10_000);
    return fleet;
  }

  it("show with its deployment and its commit, and in the status if the source allows it", async () => {
    const fleet = await crashed({ forge: { ...forge, logs: true } });
    const lastLines = {
      instance: "worker-r2.0",
      workload: "worker-r2",
      placement: expect.any(String),
      lines: ["starting", "no queue"],
    };
    expect(fleet.deployment("worker.2")).toMatchObject({ state: "rolled-back", lastLines });
    expect(fleet.deployment("web.2")).not.toHaveProperty("lastLines");
    expect(fleet.source).toMatchObject({
      state: "failed",
      reason: expect.stringContaining("release 2 of worker was"),
      applied: { lastLines },
    });
    expect(fleet.newestStatus).toBe("worker-r2.0 failed: starting | no queue");
    expect(fleet.source.applied).not.toHaveProperty("isRolledBackInPlace");
  });

  it("are of the previous log after a rollback in place", async () => {
    const fleet = new Fleet();
    await fleet.commit("one", database());
    await fleet.pass(14_000);
    fleet.reportOf = ({ row }) => (row.revision === 2 ? crash("cannot open data") : {}) as never;
    await fleet.commit("two", database('memory = "1GiB"'));
    await fleet.pass(120_000);
    expect(fleet.source.applied).toMatchObject({ lastLines: { workload: "db" }, isRolledBackInPlace: true });
  });

  it("stay out of the status of a source without --forge-logs", async () => {
    expect((await crashed({ forge })).newestStatus).toBe("Applied, but not healthy or rolled back; see aether git status");
  });

  it("are cut for the forge, so that the error stays and its frames go", () => {
    const frames = Array.from({ length: 8 }, () => "at TypeError.call (/srv/shop/index.js:1:1)");
    const text = describeFailure("web-r2.0", ["listening", "TypeError: 💥 x is null", ...frames]);
    expect([text.length, text]).toEqual([140, expect.stringMatching(/^web-r2.0 failed: TypeError: \? x is null \| at .*…$/)]);
  });

  it("are not kept if the cluster file says so", async () => {
    const fleet = new Fleet();
    fleet.apply([ClusterConfigured.of("home", { configuration: { logs: { last_lines: false } } })]);
    await fleet.run("one", { replicas: 1 });
    fleet.report("one", crash("boom"));
    expect(fleet.world.by(placements, "workload", "one").map(({ row }) => row.lastLines)).toEqual([undefined]);
  });

  it("are written once if they repeat, and for ten instances", async () => {
    const fleet = new Fleet();
    await fleet.run("many", { replicas: 12 }, { resources: { cpuMillis: 10, memoryBytes: 2 ** 20, diskBytes: 0 } });
    for (const restarts of [1, 2]) fleet.report("many", { ...crash("boom"), restarts });
    expect(fleet.events("PlacementLinesKept")).toHaveLength(10);
  });
});

it("a database in a crash loop is failing, also while a deployment is under way, and a restart by order is not", async () => {
  const fleet = new Fleet();
  await fleet.commit("one", database());
  await fleet.pass(14_000);
  fleet.report("db", { phase: "restarting", restarts: 2, restartsInRow: 0, message: "a restart was ordered" });
  expect(fleet.service("db")).not.toHaveProperty("failing");
  await fleet.commit("two", database('memory = "1GiB"'));
  for (const node of ["a1", "a2"]) fleet.box(node).reports = crash("cannot open data") as never;
  await fleet.pass(10_000);
  expect(fleet.service("db")).toMatchObject({
    state: "deploying",
    failing: { reason: "db.0 keeps crashing: exited with code 1", lastLines: { lines: ["cannot open data"] } },
  });
});

describe("a secret that a commit changes with a release", () => {
  const shop = (release: number, more = "") => serviceText(release, withKey) + more + migrate(release);

  async function releasing(more = ""): Promise<Fleet> {
    const fleet = new Fleet();
    await fleet.commit("one", shop(1, more));
    await fleet.finishJob("succeeded");
    await fleet.commit("two", shop(2, more), "B", ["application/shop", "secret/key"]);
    return fleet;
  }

  it("does not restart the old release, goes back when the migration fails, and comes again with the next try", async () => {
    const fleet = await releasing();
    expect(fleet.key).toBe("B");
    await fleet.finishJob("failed");
    expect([fleet.key, fleet.source.applied?.lastLines?.lines]).toEqual(["A", ["no such table"]]);
    expect(fleet.source.held.map(({ object }) => object)).toEqual(["application/shop", "secret/key"]);
    await fleet.commit("a readme", shop(2), "B", []);
    expect(fleet.key).toBe("A");

    await fleet.commit("mended", shop(3), "B");
    await fleet.finishJob("succeeded");
    expect([fleet.key, fleet.running(), fleet.source.held]).toEqual(["B", "web-r3 ×4", []]);
    expect([fleet.events("WorkloadRestarted"), fleet.events("SecretReleased").length]).toEqual([[], 1]);
  });

  it("is taken from the old release again if one of its instances has started meanwhile", async () => {
    const fleet = await releasing();
    fleet.report("web-r1", { phase: "restarting", restarts: 1 });
    fleet.report("web-r1", { phase: "running", restarts: 1 });
    await fleet.finishJob("failed");
    expect([fleet.key, fleet.events("WorkloadRestarted").map(({ id }) => id)]).toEqual(["A", ["web-r1"]]);
  });

  it("stays if a person has set it meanwhile", async () => {
    const fleet = await releasing();
    fleet.must("SetSecret", "key", { sealed: sealedSample("C") });
    await fleet.finishJob("failed");
    expect(fleet.key).toBe("C");
  });

  it("changes for all at once if a service that is not released has it too", async () => {
    const fleet = await releasing(database(withKey));
    await fleet.finishJob("failed");
    expect([fleet.key, fleet.events("WorkloadRestarted").map(({ id }) => id)]).toEqual(["B", ["db", "web-r1"]]);
  });
});
