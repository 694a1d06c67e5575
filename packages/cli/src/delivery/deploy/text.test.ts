import { expect, it } from "vitest";
import type { DeploymentShown, DeployPlan, ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { rolloutOf } from "@aether/core/internal/delivery/release/testing/releases";
import { causesFirst, progressLines } from "./follow.ts";
import { changesConversion, nextText, planLines, rollbackCommand, scaledText, stateText, stuckText } from "./text.ts";

it("a plan names a change of the count", () => {
  const web = { name: "web", action: "release", deployment: "web.2", changes: [], total: 1, rollout: rolloutOf() } as const;
  const plan = (totalBefore: number): DeployPlan => ({
    services: [{ ...web, totalBefore }],
    replaced: [],
    missing: [],
    warnings: [],
  });
  expect(planLines(plan(3), true)[0]).toContain("with 1 instance instead of 3\n");
  expect(planLines(plan(1), true)[0]).toContain("with 1 instance\n");
});

it("a plan names changed fields in words, and no strategy of one step", () => {
  const changes = ["memoryLimitBytes", "workingDir", "image", "DB_PASS"];
  const rollout = { ...rolloutOf(), strategy: "immediate", holdMs: 0 } as const;
  const web = { name: "web", action: "release", deployment: "web.2", changes, total: 1, totalBefore: 1, rollout } as const;
  expect(planLines({ services: [web], replaced: [], missing: [], warnings: [] }, true)).toEqual([
    "web would be deployed as release 2, with 1 instance; changed: memory limit, working dir, image, DB_PASS",
  ]);
});

it.for([
  [["environment", "version", "environment.PGPASSWORD"], "version, environment.PGPASSWORD"],
  [["environment", "environment.port", "DB_PASS"], "environment.port, DB_PASS"],
] as const)("a plan names a changed variable as one change: %j", ([changes, text]) => {
  const web = {
    name: "web",
    action: "amend",
    deployment: null,
    changes,
    total: 1,
    totalBefore: 1,
    rollout: rolloutOf(),
  } as const;
  const [line] = planLines({ services: [web], replaced: [], missing: [], warnings: [] }, false);
  expect(line?.split("; changed: ")[1]).toBe(text);
});

it("a plan says why another tag is no release", () => {
  const web = { name: "web", action: "amend", deployment: null, total: 1, totalBefore: 1, rollout: rolloutOf() } as const;
  const lineOf = (...changes: string[]) =>
    planLines({ services: [{ ...web, changes }], replaced: [], missing: [], warnings: [] }, false)[0];
  expect(lineOf("imageTag", "version")).toContain("without a new release, because its image has the same digest as before;");
  expect(lineOf("routes")).toContain("without a new release;");
});

it.for([
  { what: "a new service", totalBefore: null, changes: [], tells: true },
  { what: "another bound file", totalBefore: 1, changes: ["assets", "version"], tells: true },
  { what: "a variable or an image", totalBefore: 1, changes: ["environment", "image", "TITLE"], tells: false },
])("a plan tells of a Compose file's binds and ports for $what: $tells", ({ totalBefore, changes, tells }) => {
  const web = { name: "web", action: "release", deployment: "web.2", total: 1, rollout: rolloutOf() } as const;
  const services = [{ ...web, totalBefore, changes }];
  expect(changesConversion({ services, replaced: [], missing: [], warnings: [] })).toBe(tells);
});

it("scaling counts two releases apart", () => {
  const sides = [3, 1].map((ready, at) => ({ release: at + 1, ready }));
  expect(scaledText({ name: "api", total: 3, ready: 4, sides } as unknown as ServiceShown)).toBe(
    "api is scaled to 3: 3 ready of release 1, 1 ready of release 2",
  );
});

it("a release that does not start says when it is rolled back, and how to do that now", () => {
  const stuck = { id: "web.2", service: "web", rollsBackAt: 600_000 };
  expect(stuckText(stuck as unknown as DeploymentShown)).toMatch(
    /release 2 of web is rolled back by 00:10:00 UTC; .*now: aether app rollback web$/,
  );
});

it("a suspension with a deadline says when it is rolled back", () => {
  const suspended = { id: "web.2", service: "web", rollsBackAt: 600_000, isSuspended: true };
  expect(stuckText(suspended as unknown as DeploymentShown)).toBe(
    "unless you promote it, release 2 of web is rolled back at 00:10:00 UTC",
  );
});

const at = (id: string, state: string) => ({ id, state, steps: [{}], reason: "", from: null }) as unknown as DeploymentShown;

it.each(["shifting", "observing", "waiting", "holding", "draining"])("%s has a percentage only between two releases", (state) => {
  const canary = { ...at("web.2", state), from: 1, service: "web", workload: "web-r2", split: 500 };
  const steps = [{}, {}] as unknown as DeploymentShown["steps"];
  expect(stateText({ ...canary, steps })).toContain("%");
  expect(stateText({ ...canary, steps, from: null })).not.toContain("%");
  expect(stateText({ ...canary, steps, workload: "web" })).not.toContain("%");
  expect(stateText(canary)).not.toContain("%");
});

it.each([
  ["holding", "still run"],
  ["draining", "drain"],
])("a release that is %s has old instances, unless it has replaced them in place", (state, what) => {
  const second = { ...at("web.2", state), from: 1, service: "web" };
  expect(stateText({ ...second, workload: "web-r2" })).toBe(`has taken over; the old instances ${what}`);
  expect(stateText({ ...second, workload: "web" })).toBe("is running");
});

it("the way back names the application only if each of its new releases has an earlier one", () => {
  const released = (service: string, from: number | null) => ({
    ...at(`${service}.2`, "completed"),
    fullName: `shop/${service}.2`,
    application: "shop",
    service,
    from,
  });
  expect(rollbackCommand([released("web", 1), released("api", 1)])).toBe("aether app rollback shop");
  expect(rollbackCommand([released("web", 1), released("api", null)])).toBe("aether app rollback shop/web");
  expect(rollbackCommand([released("web", null)])).toBeUndefined();
});

it("progress tells each change of a service once, and a terminal the one that is behind", () => {
  const next = progressLines(false);
  const log = new Array<string>();
  const tell = (line: string) => void log.push(line);
  for (const state of ["preparing", "queued"]) tell(next([at("api.1", state), at("web.1", "queued")], tell));
  expect(log).toEqual(["release 1 of api is preparing", "release 1 of web is queued", "release 1 of api is queued"]);
  // The conclusion tells what is complete, so the log's last line stays.
  expect(next([at("api.1", "completed"), at("web.1", "queued")], tell)).toBe(log[2]);
  expect(log).toHaveLength(3);
  expect(progressLines(true)([at("api.1", "completed"), at("web.1", "queued")], tell)).toBe(
    "release 1 of web is queued (1 of 2 done)",
  );
});

it("a log tells the line of two states in a row once", () => {
  const next = progressLines(false);
  const log = new Array<string>();
  for (const state of ["holding", "draining"]) next([at("web.1", state), at("api.1", "queued")], (line) => void log.push(line));
  expect(log).toEqual(["release 1 of web is running"]);
  expect(next([at("web.1", "draining"), at("api.1", "queued")], () => undefined)).toBe("release 1 of api is queued");
});

it("a log does not repeat a line to which a deployment returns, unless its state has changed between", () => {
  const next = progressLines(false);
  const log = new Array<string>();
  const tell = (line: string) => void (line === log.at(-1) || log.push(line));
  for (const [state, reason] of [
    ["preparing", "0 of 1 ready"],
    ["preparing", "0 of 1 ready; it waits for db"],
    ["preparing", "0 of 1 ready"],
    ["queued", ""],
    ["preparing", "0 of 1 ready"],
  ] as const)
    tell(next([{ ...at("web.1", state), reason }], tell));
  expect(log.map((line) => line.replace("release 1 of web is ", ""))).toEqual([
    "preparing: 0 of 1 ready",
    "preparing: 0 of 1 ready; it waits for db",
    "queued",
    "preparing: 0 of 1 ready",
  ]);
});

it("a failed release is told before those that it took along", () => {
  const all = [{ id: "db.1", isTakenAlong: true as const }, { id: "web.1" }];
  expect(causesFirst(all).map(({ id }) => id)).toEqual(["web.1", "db.1"]);
});

it("progress says what a shift and a hold wait for", () => {
  const next = progressLines(true);
  expect(next([at("web.1", "shifting")], () => undefined)).toBe(
    "release 1 of web is ready, and waits for the cluster's proxies to confirm it",
  );
  expect(next([{ ...at("web.1", "holding"), since: 1_000, until: 6_000 }], () => undefined)).toBe(
    "release 1 of web is running, and is watched for 5.0 s",
  );
});

it("a suspension names the remedy for a visitor who suspends each release", () => {
  const next = nextText({ id: "web.2", state: "waiting", isSuspended: true } as DeploymentShown);
  expect(next).toMatch(/deploy rollback web\.2.*app promote web\.2 --force.*trusted.*ignore_single_client/);
});

it("a plan names the releases that it replaces, and those that a job runs before, as the file does", () => {
  const named = { name: "shop-web", fullName: "shop/web", deployment: "shop-web.3" };
  const web = { ...named, action: "release", changes: [], total: 1, totalBefore: 1, rollout: rolloutOf() } as const;
  const job = { name: "migrate", schedule: null, before: ["web"], action: "run", deployments: ["shop-web.3"] } as const;
  const lines = planLines({ services: [web], jobs: [job], replaced: ["shop-web.2"], missing: [], warnings: [] }, false);
  expect([lines[0], lines[2]]).toEqual(["release 2 of web is rolled back", "job migrate is run before release 3 of web"]);
});

it("a log tells once why an instance cannot start, and leaves the rest to the verdict", () => {
  const cause = "crun: executable file `/app/webb` not found in $PATH: No such file or directory";
  const attempt = (count: number): string => `0 of 1 ready; web-r3.0 could not be started (attempt ${count} of 3)`;
  const failed = "web-r3.0 could not be started";
  const next = progressLines(false);
  const log = new Set<string>();
  const tell = (line: string) => void log.add(line);
  for (const [state, reason] of [
    ["preparing", attempt(1)],
    ["preparing", attempt(1)],
    ["preparing", attempt(2)],
    ["rolling-back", failed],
    ["rolled-back", failed],
  ] as const)
    tell(next([{ ...at("web.3", state), reason: `${reason}: ${cause}`, startFault: cause }], tell));
  expect([...log]).toEqual([
    `release 3 of web is preparing: ${attempt(1)}: ${cause}`,
    `release 3 of web is preparing: ${attempt(2)}`,
    `release 3 of web is rolling back: ${failed}`,
    "release 3 of web was rolled back",
  ]);
});
