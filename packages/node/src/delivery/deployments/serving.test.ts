/** Whether an application serves, by its rows and by what its entrance sees. */
import {
  decideServing,
  listInScope,
  listToVisit,
  visitFor,
  type ServingScope,
} from "@aether/core/internal/delivery/application/serving";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { frontPageTopic } from "@aether/core/internal/delivery/routing/front-page";
import { describe, expect, it } from "vitest";
import type { Question } from "../../cluster/agent-sessions/questions.ts";
import { trafficReader } from "../routing/read-traffic.ts";
import { visitService } from "../routing/visit.ts";
import { serviceText, servingSite, type Site } from "./testing/site.ts";

const database =
  '[[services]]\nname = "db"\ncommand = ["db"]\ncpu = 0.1\nvolumes = [{ name = "data", path = "data", size = "1GiB" }]\nports = [{ name = "sql" }]\n';

/** In each step of a watch, every client gets these many answers and errors. */
type Clients = readonly (readonly [requests: number, errors: number])[];

interface Outside {
  readonly clients?: Clients;
  /** The clients come in the first step only. */
  readonly comeOnce?: boolean;
  /** Null: the entrance is too old for the question. */
  readonly frontPage?: number | "hangs" | null;
  readonly scope?: ServingScope;
  readonly role?: "operator" | "viewer";
}

async function decide({ world, clock }: Site, outside: Outside = {}) {
  const { clients = [], frontPage = 200, scope = { application: "shop" }, role = "operator" } = outside;
  let steps = 1;
  const read = () => {
    const rounds = outside.comeOnce === true ? Math.min(steps, 2) : steps;
    const counts = clients.map(([requests, errors]) => ({
      requests: rounds * requests,
      errors: rounds * errors,
      latency: noTraffic.latency,
      hung: 0,
    }));
    const sum = (key: "requests" | "errors"): number => counts.reduce((total, client) => total + client[key], 0);
    const failedPaths = sum("errors") > 0 ? ["/order"] : [];
    const totals = { ...noTraffic, requests: sum("requests"), errors: sum("errors"), clients: counts, failedPaths };
    return [{ routing: "web", side: "web-r1", series: "a", ...totals }];
  };
  const pages =
    frontPage === null ? undefined : [{ host: "web.example.com", path: "/", status: frontPage === "hangs" ? null : frontPage }];
  const ask = async ({ topic }: Question) => [{ name: "edge", body: topic === frontPageTopic ? pages : read() }];
  const ports = { world, ask, readAndCount: trafficReader(world, ask), sleep: async () => steps++ };
  const ids = listInScope(world, scope);
  const visits = listToVisit(world, ids, clock.now()).map(
    async (id) => [id, visitFor({ role }, await visitService(ports, id))] as const,
  );
  const { state, outages } = decideServing(world, ids, new Map(await Promise.all(visits)), clock.now());
  return { verdict: [state, ...outages.map(({ name, why }) => `${name}: ${why}`)].join("; "), waits: steps - 1 };
}

async function shop(more = ""): Promise<Site> {
  const site = await servingSite(database + serviceText(1, `uses = ["db"]\n${more}`));
  site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" });
  return site;
}

describe("an application whose instances are ready", () => {
  it.for([200, 302, 401, 404, 501, null])("serves at once if nobody visits, and its front page answers %s", async (frontPage) => {
    expect(await decide(await shop(), { frontPage })).toEqual({ verdict: "serves", waits: 0 });
  });

  it("is down if nobody visits, and its front page fails", async () => {
    const { verdict } = await decide(await shop(), { frontPage: 500 });
    expect(verdict).toBe("down; shop/web: web.example.com/ answers with the status 500");
  });

  it("is down if nobody is answered, and its front page hangs", async () => {
    const { verdict } = await decide(await shop(), { frontPage: "hangs" });
    expect(verdict).toBe("down; shop/web: web.example.com/ does not answer within 8 s");
  });

  it("is down if its visitors' writes fail, whatever its front page says", async () => {
    const { verdict } = await decide(await shop(), { clients: [[3, 1]] });
    expect(verdict).toBe("down; shop/web: its last visitors got errors, as at /order");
  });

  it.for([
    [200, "serves"],
    [500, "down; shop/web: web.example.com/ answers with the status 500"],
  ] as const)("goes by its front page (%s) if its only request has failed", async ([frontPage, verdict]) => {
    expect(await decide(await shop(), { clients: [[1, 1]], comeOnce: true, frontPage })).toMatchObject({ verdict });
  });

  it("does not tell a viewer which paths its visitors ask for", async () => {
    const { verdict } = await decide(await shop(), { clients: [[3, 1]], role: "viewer" });
    expect(verdict).toBe("down; shop/web: its last visitors got errors");
  });

  it("serves as soon as some visitors are served, whatever its front page says", async () => {
    expect(await decide(await shop(), { clients: [[5, 0]], frontPage: 500 })).toEqual({ verdict: "serves", waits: 1 });
  });

  it("serves while one client provokes errors and others are served", async () => {
    const clients: Clients = [
      [30, 30],
      [5, 0],
    ];
    expect((await decide(await shop(), { clients })).verdict).toBe("serves");
  });

  it("is paused, and not down, while its database is stopped or it is in maintenance", async () => {
    const stopped = await shop();
    await stopped.order("StopService", "db");
    const maintained = await shop();
    maintained.must("SetRoutingMaintenance", "web", { maintenance: { retryAfterMs: 60_000 } });
    await maintained.pass();
    for (const site of [stopped, maintained]) expect((await decide(site, { clients: [[5, 5]] })).verdict).toBe("paused");
  });
});

it("blames the database that is not ready, and not the errors that follow from it", async () => {
  const site = await shop();
  site.report(site.deployment("db.1").workload, { health: "unhealthy" });
  expect((await decide(site, { clients: [[5, 5]] })).verdict).toMatch(/^\w+; shop\/db: [^/]*$/);
});

it("names the stopped database that keeps a service from being ready", async () => {
  const site = await shop();
  await site.order("StopService", "db");
  site.report("web-r1", { health: "unhealthy" });
  expect((await decide(site)).verdict).toBe("down; shop/web: it uses shop/db, which is stopped");
});

it("takes a volume or a release for its whole application, and an unknown name for nothing", async () => {
  const { world } = await shop();
  const scopes = [{ volumes: ["db.0.data"] }, { workloads: ["web-r1"] }, {}, { workloads: ["other"] }];
  expect(scopes.map((scope) => listInScope(world, scope).toSorted().join(" "))).toEqual(["db web", "db web", "db web", ""]);
});

it("tells which pages were asked in the place of visitors", async () => {
  const page = { host: "web.example.com", path: "/", status: 200 };
  const listAsked = ({ world, clock }: Site, frontPages = [page]) =>
    decideServing(world, ["web"], new Map([["web", { visitors: noTraffic, frontPages }]]), clock.now()).askedPages;
  const site = await shop();
  expect(listAsked(site)).toEqual([{ ...page, service: "web" }]);
  expect(listAsked(site, [])).toBeUndefined();
});

it("a release names the service that it waits for only while that has no ready instance", async () => {
  const site = await shop();
  const waits = { phase: "starting", message: "it waits for a healthy instance of db" } as const;
  site.reportOf = ({ row }) => (row.workload === "web-r2" ? waits : {});
  site.must("DeployApplication", "shop", site.command(database + serviceText(2, 'uses = ["db"]')));
  await site.pass();
  expect(site.deployment("web.2").reason).toMatch(/: its node is looking up the services that it uses$/);
  site.report(site.deployment("db.1").workload, { health: "unhealthy" });
  expect(site.deployment("web.2").reason).toContain(waits.message);
});
