/** `aether why` for failed requests: which of them belong to the present failure, and when a command in an instance explains them. */
import { ClusterConfigured } from "@aether/core/internal/cluster/cluster/events";
import { decideServing } from "@aether/core/internal/delivery/application/serving";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { recallVisit } from "@aether/core/internal/monitoring/health/failed-requests";
import { withFailingServices } from "@aether/core/internal/monitoring/health/failing-services";
import { evaluateHealth } from "@aether/core/internal/monitoring/health/verdict";
import { VolumeJobEnded, VolumeJobRequested } from "@aether/core/internal/storage/job/events";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { registry } from "@aether/core/internal/registry";
import { describe, expect, it } from "vitest";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { passwordRepair, VisitedSite } from "./testing/visited-site.ts";
import { unready } from "./testing/why-site.ts";

const cache = '[[services]]\nname = "cache"\ncommand = ["run"]\ncpu = 0.1\nports = [{ name = "tcp", protocol = "tcp" }]\n';
const withCache = (release: number): string => serviceText(release, 'uses = ["cache"]') + cache;

async function afterExec(text: string): Promise<VisitedSite> {
  const site = new VisitedSite();
  await site.deploy(text);
  site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" });
  await site.pass(120_000);
  site.exec("web-r1", "sh");
  await site.pass(20_000);
  return site;
}

function askHealth({ world, clock, countsOf }: VisitedSite): string {
  const { reasons } = withFailingServices(
    world,
    evaluateHealth(world, 1),
    { now: clock.now(), version: 0, countsOf },
    operator,
    registry.nouns,
  );
  return reasons.map(({ summary }) => summary).join("\n");
}

describe("health, why and the lists agree", () => {
  async function expectAll(site: VisitedSite, fails: boolean): Promise<void> {
    const { world, clock, countsOf } = site;
    const visit = recallVisit(world, "web", { now: clock.now(), countsOf }, operator);
    expect({
      health: askHealth(site).includes("shop/web has failed"),
      why: (await site.chain("shop")).includes("with an error"),
      lists: decideServing(world, ["web"], new Map([["web", visit]]), clock.now()).state === "down",
    }).toEqual({ health: fails, why: fails, lists: fails });
  }

  it.each([
    [1, 1, false],
    [1, 3, false],
    [2, 2, true],
    [2, 8, true],
    [3, 20, false],
    [1, 5_000, false],
  ])("on %i errors in %i requests", async (errors, requests, fails) => {
    const site = await afterExec(serviceText(1));
    await site.visitMixed(requests, errors);
    await expectAll(site, fails);
  });

  it("on a client who provokes errors while others are served", async () => {
    const site = await afterExec(serviceText(1));
    await site.visitMixed(35, 30, true);
    await expectAll(site, false);
  });

  it("on a site that fails each of its rare visitors", async () => {
    const site = await afterExec(serviceText(1));
    await site.visit(1, 500);
    await site.pass(600_000);
    await site.visit(1, 500);
    await expectAll(site, true);
    await site.pass(320_000);
    await expectAll(site, false);
  });

  it("on one error after a release that has ended earlier ones", async () => {
    const site = await afterExec(serviceText(1));
    await site.visit(4, 500);
    await site.release(serviceText(2));
    await site.visit(1, 500);
    await expectAll(site, false);
  });

  it("on a repair of a database's password, which restarts nothing", async () => {
    const site = await afterExec(withCache(1));
    await site.visit(4, 500);
    site.apply(passwordRepair("cache", "the database refuses"));
    await expectAll(site, true);
    site.apply(passwordRepair("cache"));
    await expectAll(site, false);
    await site.visit(4, 500);
    await expectAll(site, true);
  });

  it("on when errors are forgotten", async () => {
    const site = await afterExec(serviceText(1));
    await site.visit(4, 500);
    await site.pass(280_000);
    await expectAll(site, true);
    await site.pass(40_000);
    await expectAll(site, false);
  });
});

describe("after requests have failed while a used service was stopped", () => {
  async function afterOutage(before?: VisitedSite): Promise<VisitedSite> {
    const site = before ?? (await afterExec(withCache(1)));
    await site.order("StopService", "cache");
    await site.visit(4, 500);
    expect((await site.ask("shop")).undo).toBe("aether app start shop/cache");
    await site.order("StartService", "cache");
    await site.pass(1_000);
    return site;
  }

  it("says that this has ended", async () => {
    const site = await afterOutage();
    await site.visit(1, 200);
    expect(await site.ask("shop")).toMatchObject({
      cause: "none",
      note: "requests to shop/web failed while shop/cache was stopped, which has ended",
    });
  });

  it("says so beside an earlier release that was rolled back", async () => {
    const site = await afterExec(withCache(1));
    site.failing.set("web-r2", { phase: "refused", message: "cannot start" });
    await site.deploy(withCache(2));
    await site.pass(310_000);
    await afterOutage(site);
    await site.visit(1, 200);
    const { chain, note } = await site.ask("shop");
    expect(chain[1]?.text).toContain("release 2 of shop/web was rolled back");
    expect(note).toContain("while shop/cache was stopped, which has ended");
  });

  it.each([0, 1])("blames a release that fails afterwards, from when it served (%i good requests between)", async (good) => {
    const site = await afterOutage();
    if (good > 0) await site.visit(good, 200);
    const deployedAt = site.clock.now();
    await site.release(withCache(2));
    await site.visit(4, 500);
    expect(await site.chain("shop")).toMatch(/100 % .*\nbecause most likely release 2 .*undo: aether app rollback shop\/web$/s);
    expect((await site.ask("shop")).chain[0]?.at).toBeGreaterThan(deployedAt);
  });

  it("does not call errors ended that go on", async () => {
    const site = await afterOutage();
    await site.visit(4, 500);
    expect(await site.chain("shop")).toMatch(/^shop\/web answers 100 % /);
  });

  it("names a second stop", async () => {
    const site = await afterOutage();
    await site.order("StopService", "cache");
    await site.visit(4, 500);
    expect((await site.ask("web")).undo).toBe("aether app start shop/cache");
  });
});

it("begins with the requests that a stopped service has failed, before the series has them", async () => {
  const site = await afterExec(withCache(1));
  site.trafficOf = () => undefined;
  await site.order("StopService", "cache");
  expect(await site.chain("shop/web")).toMatch(/^shop\/web is ready, but it lacks shop\/cache, which it uses\nbecause /);
  await site.visit(1, 200);
  await site.visit(4, 500);
  expect((await site.chain("shop")).split("\n").slice(0, 3)).toEqual([
    "shop/web has answered 4 of its last 5 requests with an error",
    "because it lacks shop/cache, which it uses",
    "because shop/cache is stopped",
  ]);
});

describe("in the first seconds after a change of the routes, health and why", () => {
  async function rerouted(): Promise<VisitedSite> {
    const site = await afterExec(withCache(1));
    await site.order("SetRoutingMaintenance", "web", { maintenance: { retryAfterMs: 60_000 } });
    await site.order("SetRoutingMaintenance", "web", { maintenance: null });
    return site;
  }

  it("both name failures that follow a success", async () => {
    const site = await rerouted();
    await site.visit(2, 200);
    await site.visit(4, 500);
    expect(askHealth(site)).toContain("shop/web has failed 4 of its last 4 requests");
    expect(await site.chain("shop")).toMatch(/^shop\/web .* with an error/);
  });

  it.each([
    [6, 0],
    [20, 0],
    [6, 3_000],
  ])("both name 4 failures of %i requests around a stop, counted from %i ms earlier", async (requests, earlierMs) => {
    const site = await rerouted();
    const counts = [{ since: site.clock.now() - earlierMs, traffic: { ...noTraffic, requests, errors: 4 } }];
    site.countsOf = (service) => (service === "web" ? counts : []);
    await site.pass(1_000);
    await site.order("StopService", "cache");
    await site.pass(5_000);
    expect(askHealth(site)).toContain(`shop/cache is stopped, and shop/web has failed 4 of its last ${requests} requests`);
    expect(await site.chain("shop")).toMatch(/^shop\/web .* with an error/);
  });

  it("excuse failures that a success has followed", async () => {
    const site = await rerouted();
    await site.visit(4, 500);
    await site.visit(1, 200);
    expect(askHealth(site)).not.toContain("has failed");
  });
});

it("does not put errors down to an outage that began after them", async () => {
  const site = await afterExec(withCache(1));
  await site.visit(4, 500);
  await site.pass(30_000);
  await site.order("StopService", "cache");
  await site.order("StartService", "cache");
  expect(await site.chain("shop")).toMatch(/^shop\/web answers 100 % /);
});

describe.each([
  [
    "by itself",
    async (site: VisitedSite) => {
      site.failing.set("web-r2", unready("404"));
      await site.deploy(serviceText(2));
      site.keepLines("web-r2", "cannot start");
    },
  ],
  [
    "by a person",
    async (site: VisitedSite) => {
      await site.release(serviceText(2));
      await site.pass(60_000);
      await site.order("RevertService", "web");
    },
  ],
])("a release that was rolled back %s", (_, tryRelease) => {
  async function rolledBack(): Promise<VisitedSite> {
    const site = await afterExec(serviceText(1));
    await tryRelease(site);
    await site.pass(400_000);
    await site.visit(4, 200);
    await site.pass(100_000);
    return site;
  }

  it("is not listed beside a later failure", async () => {
    const site = await rolledBack();
    await site.visit(4, 500);
    const { chain, coincidences } = await site.ask("shop");
    expect(chain[0]?.text).toContain("with an error");
    expect([...chain, ...coincidences].map(({ text }) => text).join("\n")).not.toMatch(/release 2 |web-r2/);
  });
});

it("dates a failure from after the last request that succeeded", async () => {
  const site = await afterExec(serviceText(1));
  await site.visit(4, 500);
  await site.visit(1, 200);
  await site.release(serviceText(2));
  await site.visit(4, 500);
  expect((await site.ask("shop")).undo).toBe("aether app rollback shop/web");
});

describe("a command in an instance", () => {
  /** Visitors are served until the command, and get errors from then on. */
  async function failingAfterExec(): Promise<VisitedSite> {
    const site = await afterExec(serviceText(1));
    site.apply([ClusterConfigured.of("home", { configuration: { network: { mode: "counting" } } })]);
    await site.pass(30_000);
    await site.visit(4, 200);
    await site.pass(15_000);
    site.exec("web-r1", "sh");
    await site.visit(4, 500);
    return site;
  }

  it("is only listed while the nodes may not have reported a fault yet", async () => {
    const site = await failingAfterExec();
    const { cause, coincidences, note, next } = await site.ask("shop");
    expect([cause, coincidences[0]?.text]).toEqual(["unknown", expect.stringContaining('"sh" was run in shop/web-r1.0')]);
    expect(note).not.toContain("ask again");
    expect(next).toMatch(/^aether logs shop\/ --since '[\d-]+ \d\d:\d\d'$/);
  });

  it("leaves its place to no weaker suspect meanwhile", async () => {
    const withWorker = (command: string): string =>
      `${serviceText(1)}[[services]]\nname = "worker"\ncommand = ["${command}"]\ncpu = 0.1\n`;
    const site = await afterExec(withWorker("work"));
    await site.visit(4, 200);
    await site.release(withWorker("work-harder"));
    site.exec("web-r1", "psql");
    await site.visitMixed(7, 6);
    expect(await site.ask("shop")).toMatchObject({ cause: "unknown", undo: null });

    await site.pass(70_000);
    await site.visit(4, 500);
    expect(await site.chain("shop")).toContain('most likely "psql" was run');
  });

  it("is only listed if nothing shows that the errors began with it", async () => {
    const site = await afterExec(serviceText(1));
    await site.visit(4, 500);
    await site.pass(90_000);
    await site.visit(4, 500);
    expect((await site.ask("shop")).cause).toBe("unknown");
  });

  it("explains the errors that began with it, once the nodes have had time to report a fault", async () => {
    const site = await failingAfterExec();
    await site.pass(90_000);
    await site.visit(4, 500);
    expect(await site.chain("shop")).toContain('most likely "sh" was run');
    expect((await site.ask("shop")).next).toBe("aether logs shop/web");
  });

  it("does not explain them if requests have succeeded for a while since", async () => {
    const site = await afterExec(serviceText(1));
    await site.visit(4, 200);
    await site.pass(30_000);
    await site.visit(4, 500);
    expect((await site.ask("shop")).cause).toBe("unknown");
  });

  it("that is gone ranks below a release", async () => {
    const site = await afterExec(withCache(1));
    await site.release(withCache(2));
    await site.pass(600_000);
    site.exec("web-r2", "psql", "web-r2.0.5f3a9c1e");
    await site.visit(4, 500);
    expect(await site.chain("shop")).toContain("most likely release 2");
  });

  it("clears an earlier rollback, whose good requests may have been counted with the errors", async () => {
    const site = await afterExec(withCache(1));
    await site.release(withCache(2));
    await site.order("RevertService", "web");
    await site.pass(20_000);
    await site.visitMixed(8, 3);
    expect(await site.chain("shop")).toContain("most likely release 3");
    site.exec("cache-r1", "psql");
    await site.visitMixed(8, 3);
    expect((await site.ask("shop")).cause).toBe("unknown");
  });

  it.each([
    ["explains nothing", serviceText(1), "unknown"],
    ["may have changed the data of a used service", withCache(1), "change"],
  ])("that is gone %s", async (_, text, cause) => {
    const site = await afterExec(text);
    await site.visit(4, 200);
    await site.pass(20_000);
    site.exec("web-r1", "rm", "web-r1.0.5f3a9c1e");
    await site.pass(10_000);
    await site.visit(4, 500);
    await site.pass(90_000);
    await site.visit(4, 500);
    expect((await site.ask("shop")).cause).toBe(cause);
  });
});

it("gives counts, and no share, if requests that succeeded were counted with the first errors", async () => {
  const site = await afterExec(withCache(1));
  await site.visitMixed(7, 4);
  await site.order("StopService", "cache");
  expect(await site.chain("shop")).toMatch(/^shop\/web has answered 4 of its last 7 requests with an error\n/);
});

describe("of two changes", () => {
  const notes = (web: number, db: number): string =>
    serviceText(web, 'uses = ["db"]') +
    cache.replace("cache", "db") +
    `volumes = [{ name = "data", path = "data", size = "8MiB" }]\non_secret_change = "none"\n` +
    `environment = { SCHEMA = "${db}", PASSWORD = "\${secrets:shop/password}" }\n`;

  class NotesSite extends VisitedSite {
    readonly releases = { web: 1, db: 1 };

    async releaseNext(service: "web" | "db"): Promise<void> {
      this.releases[service]++;
      await this.release(notes(this.releases.web, this.releases.db));
    }

    restore(volumes = ["db.0.data"]): void {
      const events = volumes.flatMap((volume) => {
        const id = `${volume}.${String(this.world.index).padStart(8, "0")}`;
        const task = { kind: "restore", from: volume, backup: "b359aec7" } as const;
        const kept = { name: "before-restore-0000000a", volumes: [volume] };
        return [
          VolumeJobRequested.of(id, { task, tenant: null, dueAt: null }),
          VolumeJobEnded.of(id, { state: "succeeded", outcome: { kept } }),
        ];
      });
      this.apply(events);
    }
  }

  async function serving(): Promise<NotesSite> {
    const site = new NotesSite();
    site.setSecret("shop/password");
    await site.deploy(notes(1, 1));
    site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" });
    await site.pass(60_000);
    return site;
  }

  const changes: Readonly<Record<string, (site: NotesSite) => unknown>> = {
    release: (site) => site.releaseNext("web"),
    "release of a used service": (site) => site.releaseNext("db"),
    restore: (site) => site.restore(),
    "changed secret": (site) => site.setSecret("shop/password"),
    "ended stop of a used service": async (site) => {
      await site.order("StopService", "db");
      await site.order("StartService", "db");
    },
    exec: (site) => site.exec(`web-r${site.releases.web}`, "psql"),
    restart: async (site) => {
      await site.order("RestartService", "web");
      await site.pass(60_000);
    },
    "restart of a used service": (site) => site.order("RestartService", "db"),
  };
  const kinds = Object.keys(changes);

  it.each(kinds.flatMap((first) => kinds.map((second) => [first, second])))(
    "the first (%s) is not blamed if a request succeeded before the second (%s)",
    async (first, second) => {
      const site = await serving();
      await changes[first]?.(site);
      await site.pass(15_000);
      await site.visit(1, 200);
      const servedIndex = site.world.index;
      await changes[second]?.(site);
      await site.pass(20_000);
      await site.visit(5, 500);
      // A command in an instance is blamed only after the nodes have had time to report a fault.
      await site.pass(75_000);
      await site.visit(5, 500);
      const { chain, cause } = await site.ask("shop");
      expect(cause).toBe("change");
      expect(chain.at(-1)?.index).toBeGreaterThan(servedIndex);
    },
  );

  it.each(["restore", "release of a used service", "changed secret", "exec"])(
    "the only one (%s) is merely listed if a request succeeded after it",
    async (kind) => {
      const site = await serving();
      await changes[kind]?.(site);
      await site.pass(2_000);
      await site.visit(1, 200);
      await site.visit(5, 500);
      const { cause, undo, coincidences } = await site.ask("shop");
      expect([cause, undo]).toEqual(["unknown", null]);
      expect(coincidences).not.toEqual([]);
    },
  );

  it("a restore after which a request succeeded is not blamed for a failing check either", async () => {
    const site = await serving();
    site.restore();
    await site.pass(20_000);
    await site.visit(1, 200);
    await site.fail("web-r1", unready("500"));
    expect(await site.ask("shop")).toMatchObject({ cause: "unknown", undo: null });
  });

  it("a release that has never answered well comes first, and an untried restore before it is named too", async () => {
    const site = await serving();
    await site.visit(1, 200);
    site.restore();
    await site.releaseNext("web");
    await site.visit(5, 500);
    expect(await site.ask("shop")).toMatchObject({
      undo: "aether app rollback shop/web",
      note: expect.stringMatching(/^this may be the cause instead: volume shop\/db.0.data was restored/),
    });
  });

  it("services that were released together are no rivals for the blame", async () => {
    const site = await serving();
    await site.visit(1, 200);
    await site.release(notes(2, 2));
    await site.visit(5, 500);
    const answer = await site.ask("shop");
    expect(answer.undo).toContain("rollback shop");
    expect(JSON.stringify(answer)).not.toContain("instead");
  });

  it("a restore of two volumes gets no undo of one of them", async () => {
    const site = await serving();
    await site.release(notes(1, 1).replace("volumes = [", 'volumes = [{ name = "files", path = "files", size = "8MiB" }, '));
    await site.visit(1, 200);
    site.restore(["db.0.data", "db.0.files"]);
    await site.pass(20_000);
    await site.visit(5, 500);
    const { chain, undo } = await site.ask("shop");
    expect([chain[1]?.text, undo]).toEqual([expect.stringContaining("was restored"), null]);
  });

  it("a restore has an undo only while no other change is close", async () => {
    const ask = async (before: (site: NotesSite) => unknown) => {
      const site = await serving();
      await site.visit(1, 200);
      await before(site);
      site.restore();
      await site.pass(20_000);
      await site.visit(5, 500);
      return site.ask("shop");
    };
    expect((await ask(() => undefined)).undo).toBe("aether volume restore shop/db.0.data --undo");
    const { chain, undo, note } = await ask((site) => site.releaseNext("web"));
    expect(chain[1]?.text).toContain("was restored");
    expect([undo, note]).toEqual([null, expect.stringContaining("release 2 of shop/web")]);
  });
});
