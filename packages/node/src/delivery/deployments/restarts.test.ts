/** What takes an instance down outside of a shift of traffic. */
import { successors } from "@aether/core/internal/workloads/successor/state";
import { describe, expect, it } from "vitest";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { levelFor } from "@aether/core/internal/kernel/features";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { settleMs } from "@aether/core/internal/workloads/secret/state";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import { serviceText, servingSite, siteAtLevel, type Site } from "./testing/site.ts";

const listed = (site: Site) => site.routing()?.sides.flatMap(({ instances }) => instances.map(({ id }) => id)) ?? [];

/** All instances keep a connection. Gives those that were ordered down, and fails if the entrance used one at that time. */
function watch(site: Site): readonly string[] {
  const down: string[] = [];
  for (const id of listed(site)) site.busy.add(id);
  site.onEntry = () => {
    for (const { type, id } of site.entries.at(-1) ?? []) {
      if (type !== "PlacementRestartOrdered" && type !== "PlacementStopOrdered") continue;
      down.push(id);
      if (site.busy.has(id) || listed(site).includes(id)) site.logged.push(`${id} goes down while the entrance uses it`);
    }
  };
  return down;
}

describe("an instance is drained first, one at a time", () => {
  it("for a restart, as a changed secret orders it, across a change of leader", async () => {
    const site = await servingSite();
    const down = watch(site);
    await site.order("RestartWorkload", "web-r1");
    site.changeLeader();
    await site.pass(5_000);
    expect([down, site.split()]).toEqual([[], "web-r1 100% ×3"]);
    site.busy.clear();
    await site.pass(40_000);
    expect([new Set(down).size, site.split()]).toEqual([4, "web-r1 100% ×4"]);
  });

  it("for a release in place", async () => {
    const inPlace = 'in_place = true\ndeployment.strategy = "immediate"';
    const site = await servingSite(serviceText(1, inPlace));
    const down = watch(site);
    await site.deploy(serviceText(2, inPlace));
    expect([down, site.split()]).toEqual([[], "web 100% ×3"]);
    site.busy.clear();
    await site.pass(30_000);
    expect([down.length, site.split(), site.deployment("web.2").state]).toEqual([4, "web 100% ×4", "completed"]);
  });
});

describe("a release in place that cannot start", () => {
  const inPlace = 'in_place = true\ndeployment.strategy = "immediate"';

  async function expectRollback(site: Site, blueprint: string, reason: RegExp, meanwhile = (): void => undefined): Promise<void> {
    const before = listed(site);
    await site.deploy(blueprint);
    meanwhile();
    expect([site.deployment("web.2").state, listed(site)]).toEqual(["preparing", before]);
    await site.pass(700_000);
    expect(site.deployment("web.2")).toMatchObject({ state: "rolled-back", reason: expect.stringMatching(reason) });
    expect([listed(site), site.events("PlacementStopOrdered")]).toEqual([before, []]);
  }

  it("for lack of room is rolled back, and no instance has stopped", async () => {
    const site = await servingSite(serviceText(1, inPlace));
    await expectRollback(site, serviceText(2, `${inPlace}\nmemory = "900GiB"`), /waits for a node: memory/);
  });

  it("for lack of a secret too", async () => {
    const site = await servingSite(serviceText(1, inPlace));
    site.loadsInputs = false;
    const blueprint = serviceText(
      2,
      `${inPlace}\ndeployment.healthy_within = "1m"\nfiles = [{ path = "key", content = "\${secrets:key}" }]`,
    );
    await expectRollback(site, blueprint, /could not load web\.\d: Vault is sealed/, () => {
      for (const { id, row } of site.world.all(successors))
        site.receipt(row.node, "ReportSuccessor", id, { index: row.chosen.index, fault: "Vault is sealed" });
    });
  });
});

describe("a changed secret", () => {
  async function setKey(site: Site, letter: string): Promise<void> {
    site.must("SetSecret", "key", { sealed: sealedSample(letter) });
    await site.pass(settleMs);
    site.must("ReconcileSecret", "key", {}, memberOf("n1"));
  }

  async function changeSecret(instances: number): Promise<Site> {
    const text = serviceText(1).replace("instances = 4", `instances = ${instances}`);
    const site = await servingSite(text.replace("environment = {", 'environment = { KEY = "${secrets:key}",'));
    await setKey(site, "A");
    return site;
  }

  /** Each instance with the new value exits `afterS` seconds after each start. Resolves with the fewest instances that had traffic. */
  async function crashWithIt(site: Site, afterS: number): Promise<number> {
    const startedAt = new Map<string, number>();
    site.reportOf = ({ id, row }) => {
      if (row.run === 1) return {};
      if (!startedAt.has(id)) startedAt.set(id, site.clock.now());
      const cycles = (site.clock.now() - (startedAt.get(id) ?? 0)) / 1_000 / (afterS + 2);
      return { restarts: Math.floor(cycles), ...(cycles % 1 > afterS / (afterS + 2) && { phase: "restarting" }) };
    };
    let fewest = Infinity;
    for (let second = 0; second < 180; second++) {
      await site.pass(1_000);
      fewest = Math.min(fewest, listed(site).length);
    }
    return fewest;
  }

  const countRestarted = (site: Site): number => site.events("PlacementRestartOrdered").length;

  it("restarts the next instance when the one before has been ready for healthy_for", async () => {
    const site = await changeSecret(3);
    const counts = [];
    for (const waitMs of [9_000, 10_000, 10_000]) {
      await site.pass(waitMs);
      counts.push(countRestarted(site));
    }
    expect(counts).toEqual([1, 2, 3]);
  });

  it.for([
    { afterS: 6, restarted: 1 },
    { afterS: 15, restarted: 2 },
  ])("restarts no further instance once one has failed after $afterS s, until it is set right", async ({ afterS, restarted }) => {
    const site = await changeSecret(4);
    expect(await crashWithIt(site, afterS)).toBeGreaterThanOrEqual(4 - restarted);
    expect(countRestarted(site)).toBe(restarted);
    site.reportOf = () => ({});
    await setKey(site, "B");
    await site.pass(60_000);
    expect([countRestarted(site), site.show("web-r1").state]).toEqual([restarted + 4, "running"]);
  });

  it("leaves an only instance running for as long as its successor fails", async () => {
    expect(await crashWithIt(await changeSecret(1), 6)).toBe(1);
  });

  describe("of an only container, which has files of its own", () => {
    async function changeSecretOfContainer(): Promise<Site> {
      const site = siteAtLevel(levelFor("keptRootDisks"));
      site.reportsOwnFiles = true;
      site.must("SetSecret", "key", { sealed: sealedSample("A") });
      const text = serviceText(1, `image = "registry.example/web@sha256:${"a".repeat(64)}"`);
      await site.deploy(
        text.replace("instances = 4", "instances = 1").replace("environment = {", 'environment = { KEY = "${secrets:key}",'),
      );
      await site.pass(30_000);
      await setKey(site, "B");
      return site;
    }

    it("leaves it running for as long as its successor fails", async () => {
      expect(await crashWithIt(await changeSecretOfContainer(), 6)).toBe(1);
    });

    it("replaces it by a second one, which a later restart keeps", async () => {
      const site = await changeSecretOfContainer();
      const [first] = listed(site);
      await site.pass(60_000);
      const second = listed(site);
      expect([second.length, second.includes(first ?? ""), countRestarted(site)]).toEqual([1, false, 0]);
      await site.order("RestartService", "web");
      await site.pass(60_000);
      expect([listed(site), countRestarted(site)]).toEqual([second, 1]);
    });
  });
});

describe("a release's last ready instance", () => {
  const single = (more = "") => serviceText(1, more).replace("instances = 4", "instances = 1");

  it.each([
    ["a restart", (site: Site) => site.order("RestartWorkload", "web-r1")],
    ["a move", (site: Site) => site.order("MovePlacement", listed(site)[0] ?? "")],
  ])("serves through %s, until its successor is ready and it is drained", async (_what, order) => {
    const site = await servingSite(single());
    const old = listed(site);
    const down = watch(site);
    await order(site);
    await site.pass(5_000);
    expect([down, site.split(), site.running()]).toEqual([[], "web-r1 100% ×1", "web-r1 ×2"]);
    expect(listed(site)).not.toEqual(old);
    site.busy.clear();
    await site.pass(5_000);
    expect([down, site.running(), site.show("web-r1").state]).toEqual([old, "web-r1 ×1", "running"]);
  });

  it("is spared also where all may be down at once", async () => {
    const site = await servingSite(serviceText(1, "max_unavailable = 4"));
    const down = watch(site);
    await site.order("RestartWorkload", "web-r1");
    await site.pass(5_000);
    expect([down, site.split()]).toEqual([[], "web-r1 100% ×1"]);
    site.busy.clear();
    await site.pass(5_000);
    expect([new Set(down).size, site.split(), site.running()]).toEqual([4, "web-r1 100% ×4", "web-r1 ×4"]);
  });

  it.each([
    ["no node takes a second one", "", { process: "it is full" }],
    ["there must never be two", "singleton = true", undefined],
  ])("restarts in place, after a short drain, if %s", async (_why, more, lacks) => {
    const site = await servingSite(single(more));
    const name = site.routing()?.sides[0]?.name ?? "";
    if (lacks !== undefined) for (const node of ["a1", "a2"]) site.box(node).lacks = lacks;
    for (const id of listed(site)) site.busy.add(id);
    await site.order("RestartWorkload", name);
    await site.pass(7_000);
    expect([site.events("PlacementRestartOrdered").length, site.running(), site.show(name).state]).toEqual([
      1,
      `${name} ×1`,
      "running",
    ]);
  });
});

it("an instance with a fixed port keeps off an entrance that listens there", async () => {
  const site = await servingSite(serviceText(1).replace('{ host = "web.example.com" }', "{ port = 5432 }"));
  site.box("edge").lacks = {};
  for (const host of [443, 5_432, 5_433])
    await site.run(
      `on-${host}`,
      { constraints: { ...specOf().constraints, nodes: ["edge"] } },
      { ports: [{ name: "p", protocol: "tcp", host }] },
    );
  expect(site.world.by(placements, "node", "edge").map(({ row }) => row.workload)).toEqual(["on-5433"]);
});
