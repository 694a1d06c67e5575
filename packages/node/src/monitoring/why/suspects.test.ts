/** The general rule of `aether why`: changes around a failure, its findings, and the cause that an alert keeps. */
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import type { Identity } from "@aether/core/internal/kernel/event";
import { AlertRaised } from "@aether/core/internal/monitoring/alert/events";
import { AlertRuleSet } from "@aether/core/internal/monitoring/alert-rule/events";
import { listFindings } from "@aether/core/internal/monitoring/finding/list";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { WorkloadRestarted } from "@aether/core/internal/workloads/workload/events";
import { describe, expect, it } from "vitest";
import { runPass } from "../../cluster/runner/testing/run-pass.ts";
import type { ControllerContext } from "../../cluster/runner/controller.ts";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { causeController } from "./cause-controller.ts";
import { exited, WhySite } from "./testing/why-site.ts";

const inner = (name: string, more = ""): string =>
  `[[services]]\nname = "${name}"\ncommand = ["run"]\ncpu = 0.1\nports = [{ name = "tcp", protocol = "tcp" }]\n${more}\n`;
const shop = (api = 1, web = 1): string =>
  serviceText(web, 'uses = ["api"]') + inner("api", 'uses = ["db"]') + inner("db", `environment = { SCHEMA = "${api}" }`);

async function serving(text = shop()): Promise<WhySite> {
  const site = new WhySite();
  await site.deploy(text);
  await site.pass(120_000);
  return site;
}

/** Five requests a second have come for a minute. From now on the column has this value. */
function changeTraffic(site: WhySite, column: string, value: number): void {
  const start = site.clock.now();
  site.trafficOf = (service) => {
    const times = Array.from({ length: 7 + (site.clock.now() - start) / 10_000 }, (_, at) => start + (at - 6) * 10_000);
    const series = {
      times,
      requests: times.map(() => 5),
      errors: times.map(() => 0),
      [column]: times.map((at) => (at > start ? value : 0)),
    };
    return service === "web" ? series : undefined;
  };
}

function raise(site: WhySite, id: string, noun: string): void {
  const next = { when: "to mend it", command: "aether mend" };
  site.apply([
    AlertRaised.of(id, {
      severity: "warning",
      summary: "it is bad",
      next,
      needsPerson: false,
      action: null,
      noun,
      silenced: false,
    }),
  ]);
}

it("names failed requests that the series does not have yet, from the time at which they were counted", async () => {
  const site = await serving();
  site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" });
  await site.pass();
  const since = site.clock.now();
  expect(await site.ask("web")).toMatchObject({ cause: "none" });
  site.countsOf = (service) => (service === "web" ? [{ since, traffic: { ...noTraffic, requests: 4, errors: 4 } }] : []);
  const [symptom] = (await site.ask("web")).chain;
  expect(symptom).toMatchObject({ text: "shop/web answers 100 % of its requests with an error", at: since, isRough: true });
});

it("tells a release that takes a change back from that change", async () => {
  const site = await serving();
  for (const text of [shop(2), shop()]) {
    await site.deploy(text);
    await site.pass(120_000);
  }
  const answer = JSON.stringify(await site.ask("shop"));
  expect(answer).toMatch(/release 3 of shop\/db changed [\w.]+ back, as in release 1/);
  expect(answer).not.toMatch(/release 2 of shop\/db changed [\w.]+ back/);
});

describe("a healthy service that has changed", () => {
  it("is the likely cause of a crash two steps away, but not of one that began before", async () => {
    const site = await serving();
    await site.deploy(shop(2));
    await site.pass(20_000);
    expect(await site.ask("web")).toMatchObject({ cause: "none", note: expect.stringContaining("release 2 of shop/db") });
    await site.fail("web-r1", exited(1), exited(1, 2));
    expect(await site.chain("web")).toMatch(
      /most likely release 2 of shop\/db .* \(it uses shop\/api, which uses shop\/db\)\nby ops\nundo: aether app rollback shop\/db$/,
    );
    site.keepLines("web-r1", "oops");
    expect((await site.ask("web")).lastLines?.fullName).toMatch(/^shop\/web-r1\.\d$/);
    await site.deploy(shop(3));
    expect(await site.chain("web")).toContain("most likely release 2 of shop/db");
  });

  it.each([
    ["errors", 5, "answers 100 % of its requests with an error"],
    ["clientErrors", 5, "a status from 400 to 499"],
    ["p50Ms", 2_000, "has become slow"],
    ["hung", 20, "unanswered"],
  ])("is the likely cause of a rise in %s", async (column, value, symptom) => {
    const site = await serving();
    await site.deploy(shop(2));
    changeTraffic(site, column, value);
    await site.pass(30_000);
    expect(await site.chain("web")).toMatch(new RegExp(`${symptom}.*\nbecause most likely release 2 of shop/db`));
  });
});

it("blames neither a release that has served, nor one that came after the failure", async () => {
  const site = await serving();
  await site.deploy(shop(1, 2));
  await site.pass(10_000);
  changeTraffic(site, "errors", 5);
  await site.pass(60_000);
  await site.deploy(shop(1, 3));
  await site.pass(60_000);
  expect(await site.ask("web")).toMatchObject({ cause: "unknown", undo: null, note: expect.stringContaining("outside service") });
});

it("puts a used service that is stopped now before errors that began earlier", async () => {
  const site = await serving();
  await site.deploy(shop(2));
  changeTraffic(site, "errors", 5);
  await site.pass(30_000);
  await site.order("StopService", "api");
  expect(await site.ask("web.example.com")).toMatchObject({
    undo: "aether app start shop/api",
    others: [{ text: "shop/web answers 100 % of its requests with an error" }],
  });
});

describe("after a rollback", () => {
  async function withSecondRelease(): Promise<WhySite> {
    const site = await serving(serviceText(1));
    site.apply([AlertRuleSet.of("errors", { settings: { kind: "above", measure: "errors", warning: 5 } })]);
    await site.pass(5_000);
    await site.deploy(serviceText(2));
    await site.pass(20_000);
    return site;
  }

  async function rollBack(site: WhySite): Promise<void> {
    await site.order("RevertService", "web");
    await site.pass(40_000);
    expect(site.deployment("web.3").state).toBe("completed");
  }

  it("an alert that has had no time to end still comes from the release, and not from its rule", async () => {
    const site = await withSecondRelease();
    raise(site, "errors:web", "routing");
    await rollBack(site);
    expect(await site.chain("shop")).toContain("because most likely release 2 of shop/web");
    expect(await site.ask("shop")).toMatchObject({ undo: null, next: expect.stringContaining("release 3 has followed it") });
    await site.pass(300_000);
    expect(await site.chain("shop")).not.toMatch(/release 2|the alert rule/);
  });

  it("the note of a healthy service does not suspect the rollback", async () => {
    const site = await withSecondRelease();
    await rollBack(site);
    expect((await site.ask("shop")).note).toBeUndefined();
  });
});

describe("the note of a healthy application", () => {
  it("names no change with which it has since started", async () => {
    const site = await serving();
    await site.deploy(shop(2));
    await site.pass(20_000);
    await site.deploy(shop(2, 2));
    await site.pass(60_000);
    expect(await site.ask("web")).not.toHaveProperty("note");
  });

  it("names no change from before a rollback of a service that it uses", async () => {
    const site = await serving();
    await site.deploy(shop().replace('name = "api"', 'name = "api"\nenvironment = { MODE = "b" }'));
    await site.pass(20_000);
    await site.deploy(shop(2).replace('name = "api"', 'name = "api"\nenvironment = { MODE = "b" }'));
    await site.pass(20_000);
    await site.order("RevertService", "db");
    await site.pass(300_000);
    expect(await site.ask("web")).not.toHaveProperty("note");
  });
});

it("does not suspect a change of another service's routes on another host", async () => {
  const both = (path: string) => serviceText(1) + serviceText(1, "", "0", "wiki").replace('.com" }', `.com", path = "${path}" }`);
  const site = await serving(both("/a"));
  await site.deploy(both("/b"));
  await site.fail("web-r1", exited(1));
  expect((await site.ask("web")).cause).toBe("unknown");
});

it("takes a changed variable for proven only if the program names it, and names an outside service that the program prints", async () => {
  const site = new WhySite();
  const run = (MODE: string) => site.run("web", {}, { environment: { MODE, PAY: "https://me:hunter2@pay.example.com/v1" } });
  await run("a");
  await site.pass(120_000);
  await run("b");
  await site.fail("web", exited(1));
  expect(await site.ask("web")).toMatchObject({
    cause: "change",
    certainty: "likely",
    note: expect.stringContaining("outside service in PAY"),
  });
  site.keepLines("web", "MODE is invalid");
  expect(await site.ask("web")).toMatchObject({ cause: "change", certainty: "proven" });
  site.keepLines("web", "cannot reach pay.example.com");
  expect(await site.chain("web")).toMatch(/because most likely the outside service in PAY fails.*\n\(fault\)$/);
});

it("blames a changed secret, not the release that added its variable and became healthy, if the program names the variable", async () => {
  const text = serviceText(1).replace("= 4", "= 1");
  const site = await serving(text);
  site.setSecret("shop/options");
  await site.deploy(text.replace("RELEASE", 'OPTIONS = "${secrets:shop/options}", RELEASE'));
  site.setSecret("shop/options");
  const changedAt = site.clock.now();
  site.reportOf = ({ row }) => (row.placed.at >= changedAt ? exited(9) : {});
  site.apply([WorkloadRestarted.of("web-r2", {})]);
  await site.pass();
  site.keepLines("web-r2", "*** is not allowed in OPTIONS");
  expect(await site.chain("web")).toMatch(/the secret shop\/options changed\nby ops\nundo: .* --only secret\/shop\/options$/);
});

it("never says that nothing is wrong while a part of the subject has a finding", async () => {
  const site = await serving();
  raise(site, "own-rule:web-r1", "workload");
  for (const thing of ["shop", "shop/web", "web.0", "web.example.com"])
    expect(await site.ask(thing)).toMatchObject({
      chain: [{ text: "alert own-rule:web-r1 fires: it is bad" }],
      next: "to mend it: aether mend",
    });
});

it("takes SERVICE.localhost for a host, and puts a dead database before one dead entrance of two", async () => {
  const site = await serving(
    serviceText(1, 'uses = ["db"]\nconstraints = { nodes = ["a1"] }').replace("example.com", "localhost") +
      inner("db", 'constraints = { nodes = ["a2"] }'),
  );
  site.reportAgent("a2", { version: "0.9.0", level: 9 });
  site.must("OpenEntrance", "a2", { settings: defaultSettings });
  await site.contact("a2", "lost");
  expect(await site.chain("web.localhost")).toMatch(
    /^shop\/web is ready, but it uses shop\/db, whose state is unknown\n.*node a2 is lost/s,
  );
});

describe("an alert", () => {
  async function keepCause(site: WhySite, id: string): Promise<void> {
    raise(site, id, "workload");
    await site.pass(30_000);
    const context = { world: site.world, wake: () => undefined } as unknown as ControllerContext;
    const controller = causeController(site.source, site.trafficOf).start(context);
    for (const command of await runPass(controller, { changed: new Set(), due: [], sweep: false }, site.clock.now()))
      expect(site.refusal(command, { name: "n1", role: "member" })).toBe("accepted");
  }

  it("keeps the onset and the cause of a crash loop when the log is compacted", async () => {
    const site = await serving();
    await site.deploy(shop(2));
    await site.pass(20_000);
    await site.fail("web-r1", exited(1), exited(1, 2));
    await keepCause(site, "workload-failing:web-r1");
    const { chain, undo, certainty } = await site.ask("web");
    site.first = site.world.index + 1;
    await site.fail("web-r1", exited(1, 3), exited(1, 4));
    expect(await site.ask("web")).toMatchObject({ chain, undo, certainty, readFrom: { index: site.first } });
  });

  it("of a tenant keeps only what its people may know", async () => {
    const dev: Identity = { name: "dev@acme", role: "viewer" };
    const site = new WhySite();
    site.must("SetTenant", "acme", { tenant: { quota: {}, vlan: null } });
    await site.order("DrainAgent", "a1", { reason: "for Globex" });
    await site.run("own", { tenant: "acme", constraints: { ...specOf().constraints, nodes: ["a1"] } });
    await keepCause(site, "workload-unplaced:own");
    expect(listFindings(site.world, dev)[0]?.cause?.chain.at(-1)?.text).toBe("node a1 is being drained");
  });
});
