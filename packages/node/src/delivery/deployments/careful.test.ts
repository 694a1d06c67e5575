/** Updates, drains and reboots of a service with volumes. */
import { nodeReboots } from "@aether/core/internal/maintenance/reboot/state";
import { rebootRoutes } from "@aether/core/internal/maintenance/reboot/routes";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { templateOf } from "@aether/core/internal/workloads/placement/decide";
import { PlacementStopOrdered } from "@aether/core/internal/workloads/placement/events";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { explainHeldDrain } from "@aether/core/internal/scheduling/plan/held-drain";
import { describe, expect, it } from "vitest";
import { Site } from "./testing/site.ts";

const database = (release: number, more = "", instances = 3): string => `[[services]]
name = "db"
command = ["db"]
cpu = 0.1
instances = ${instances}
spread = "node"
volumes = [{ name = "data", path = "data", size = "1GiB" }]
ports = [{ name = "sql", protocol = "tcp" }]
environment = { RELEASE = "${release}" }
deployment.healthy_for = "60s"
${more}
`;

const unready = { health: "unhealthy", message: "its readiness check failed: status 503" } as const;
const crashed = { phase: "restarting", restarts: 1, message: "exit code 1" } as const;

class Database extends Site {
  /** By "SLOT@RELEASE", or by slot for every release. */
  readonly faults = new Map<string, Partial<PlacementReport>>();
  fewestReady = Infinity;

  static async serving(more = "", instances = 3): Promise<Database> {
    const site = new Database();
    site.join("a3");
    site.reportOf = ({ row }) => {
      const release = templateOf(site.world, row)?.environment["RELEASE"];
      return site.faults.get(`${row.slot}@${release}`) ?? site.faults.get(row.slot) ?? {};
    };
    await site.deploy(database(1, more, instances));
    await site.pass(60_000);
    site.onEntry = () => void (site.fewestReady = Math.min(site.fewestReady, site.show("db").ready));
    return site;
  }

  /** The release of each instance, in the order of their slots. */
  releases(): string {
    const { instances } = this.show("db");
    const releaseOf = (id: string) => templateOf(this.world, this.placement(id))?.environment["RELEASE"];
    return instances.map(({ placement }) => releaseOf(placement)).join(" ");
  }

  placement(id: string) {
    return this.world.get(placements, id)!.row;
  }

  stopped(): readonly string[] {
    return this.events("PlacementStopOrdered").map(({ id }) => id.split(".", 2).join("."));
  }

  nodeOf(slot: number): string {
    return this.show("db").instances[slot]!.node;
  }

  async drain(node: string): Promise<void> {
    await this.order("DrainAgent", node, { reason: "test" });
  }
}

describe("an update", () => {
  it("waits healthy_for after each instance, also across a change of leader, and shows where each one is", async () => {
    const site = await Database.serving();
    await site.deploy(database(2));
    expect(site.deployment("db.2").instances?.map(({ name, text }) => `${name} ${text}`)).toEqual([
      "shop/db.0 is ready with release 2, and must stay so for 60 s",
      "shop/db.1 still has release 1",
      "shop/db.2 still has release 1",
    ]);
    site.changeLeader();
    await site.pass(45_000);
    expect(site.releases()).toBe("2 1 1");
    await site.pass(10_000);
    expect(site.releases()).toBe("2 2 1");
    await site.pass(120_000);
    expect([site.deployment("db.2").state, site.releases(), site.fewestReady]).toEqual(["completed", "2 2 2", 2]);
  });

  it("stops at an instance that turns unready, and replaces no other that fails with it", async () => {
    const site = await Database.serving();
    await site.deploy(database(2));
    site.faults.set("0@2", unready);
    await site.pass(5_000);
    for (const slot of ["1", "2"]) site.faults.set(slot, unready);
    await site.pass(100_000);
    expect([site.releases(), site.deployment("db.2").instances?.[0]?.stage]).toEqual(["2 1 1", "failing"]);
    for (const slot of ["1", "2"]) site.faults.delete(slot);
    await site.pass(300_000);
    expect([site.deployment("db.2").state, site.releases(), site.stopped()]).toEqual(["rolled-back", "1 1 1", ["db.0", "db.0"]]);
  });

  it.each(["is starting", "has yet to pass"])(
    "replaces no old instance that turns unready while the new one %s",
    async (stage) => {
      const site = await Database.serving();
      if (stage === "is starting") site.faults.set("0@2", { phase: "starting" });
      await site.deploy(database(2));
      await site.pass(5_000);
      for (const slot of ["1", "2"]) site.faults.set(slot, unready);
      await site.pass(10_000);
      expect(site.releases()).toBe("2 1 1");
      site.faults.clear();
      await site.pass(200_000);
      expect([site.deployment("db.2").state, site.releases()]).toEqual(["completed", "2 2 2"]);
    },
  );

  it("is rolled back at the first crash of an instance that had passed, beginning with that one, and as slowly", async () => {
    const site = await Database.serving('deployment.progress_deadline = "30s"', 4);
    await site.deploy(database(2, 'deployment.progress_deadline = "30s"', 4));
    await site.pass(120_000);
    expect(site.releases()).toBe("2 2 2 1");
    site.faults.set("1@2", { restarts: 1, exit: { code: 1, signal: null, oom: false } });
    await site.pass(30_000);
    expect([site.deployment("db.2").reason, site.releases()]).toEqual(["db.1 crashed: exit code 1", "2 1 2 1"]);
    await site.pass(60_000);
    expect([site.deployment("db.2").state, site.releases()]).toEqual(["rolling-back", "1 1 2 1"]);
    await site.pass(60_000);
    expect([site.deployment("db.2").state, site.releases(), site.fewestReady]).toEqual(["rolled-back", "1 1 1 1", 3]);
  });

  it("is rolled back although its broken instance uses up min_available", async () => {
    const site = await Database.serving("min_available = 2");
    site.faults.set("0@2", crashed);
    await site.deploy(database(2, "min_available = 2"));
    expect([site.deployment("db.2").state, site.releases(), site.fewestReady]).toEqual(["rolled-back", "1 1 1", 2]);
  });

  it("replaces all instances at once if none is ready, since a quorum cannot return one by one", async () => {
    const site = await Database.serving("deployment.gate = true");
    for (const slot of ["0", "1", "2"]) site.faults.set(slot, unready);
    await site.pass();
    await site.deploy(database(2, "deployment.gate = true"));
    expect(site.releases()).toBe("2 2 2");
  });

  it("waits at a gate after the first instance, whatever max_unavailable allows", async () => {
    const gated = "max_unavailable = 2\ndeployment.gate = true";
    const site = await Database.serving(gated);
    await site.deploy(database(2, gated));
    await site.pass(900_000);
    expect([site.deployment("db.2").waitsFor, site.releases()]).toEqual(["gate", "2 1 1"]);
    await site.order("PromoteDeployment", "db.2");
    expect(site.releases()).toBe("2 2 2");
    await site.pass(61_000);
    expect(site.deployment("db.2").state).toBe("completed");
  });

  it("that is cancelled at its gate restarts only the first instance", async () => {
    const site = await Database.serving("deployment.gate = true");
    await site.deploy(database(2, "deployment.gate = true"));
    await site.pass(60_000);
    await site.order("RollBackDeployment", "db.2");
    expect([site.deployment("db.2").state, site.stopped()]).toEqual(["rolled-back", ["db.0", "db.0"]]);
  });

  it("replaces nothing while it is paused", async () => {
    const site = await Database.serving();
    await site.deploy(database(2));
    await site.order("PauseDeployment", "db.2");
    await site.pass(200_000);
    expect(site.releases()).toBe("2 1 1");
    await site.order("ResumeDeployment", "db.2");
    expect(site.releases()).toBe("2 2 1");
  });

  it("goes one instance at a time, with a warning, if min_available is all instances", async () => {
    const site = await Database.serving("min_available = 3");
    const warnings = expect.arrayContaining([expect.stringContaining("min_available = 3 of 3")]);
    expect(site.try(site.command(database(2, "min_available = 3")))).toMatchObject({
      answer: { warnings, shortfalls: warnings },
    });
    await site.pass(2_000);
    expect(site.releases()).toBe("2 1 1");
    await site.pass(200_000);
    expect(site.releases()).toBe("2 2 2");
  });
});

describe("an instance that loses its placement during an update", () => {
  async function interrupt(site: Database, slot: number): Promise<void> {
    site.apply([PlacementStopOrdered.of(site.show("db").instances[slot]!.placement, { reason: "replaced" })]);
    await site.pass(5_000);
  }

  it.each([
    [3, "2 1 1", "2 2 2"],
    [2, "2 1", "2 2"],
  ])("gets the release that it had before a gate, as one of %i", async (instances, atGate, atEnd) => {
    const gated = "deployment.gate = true";
    const site = await Database.serving(gated, instances);
    await site.deploy(database(2, gated, instances));
    await site.pass(70_000);
    await interrupt(site, 1);
    await site.pass(70_000);
    expect([site.deployment("db.2").waitsFor, site.releases()]).toEqual(["gate", atGate]);
    await site.order("PromoteDeployment", "db.2");
    await site.pass(200_000);
    expect([site.deployment("db.2").state, site.releases()]).toEqual(["completed", atEnd]);
  });

  it("gets the release that it had while the first instance is unproven, and is not replaced as it starts", async () => {
    const site = await Database.serving();
    await site.deploy(database(2));
    site.faults.set("1@1", { phase: "starting" });
    await interrupt(site, 1);
    await site.pass(10_000);
    expect(site.releases()).toBe("2 1 1");
    site.faults.clear();
    await site.pass(300_000);
    expect([site.deployment("db.2").state, site.releases()]).toEqual(["completed", "2 2 2"]);
  });

  it("is the first to get the new release if no other has it", async () => {
    const gated = "deployment.gate = true";
    const site = await Database.serving(gated);
    const node = site.nodeOf(1);
    await site.drain(node);
    await site.deploy(database(2, gated));
    await site.order("UndrainAgent", node);
    await site.pass(70_000);
    expect([site.deployment("db.2").waitsFor, site.releases()]).toEqual(["gate", "1 2 1"]);
  });
});

describe("min_available", () => {
  it("does not widen a restart", async () => {
    const site = await Database.serving("min_available = 2", 4);
    await site.order("RestartService", "db");
    await site.pass(200_000);
    expect([site.events("PlacementRestartOrdered").length, site.fewestReady]).toEqual([4, 3]);
  });

  it("allows as many drains as it leaves room for, and holds the next, which says what it protects", async () => {
    const site = await Database.serving("min_available = 1");
    const nodes = [0, 1, 2].map((slot) => site.nodeOf(slot));
    for (const node of nodes) await site.drain(node);
    expect([site.stopped(), explainHeldDrain(site.world, nodes[2]!, site.clock.now())]).toEqual([
      ["db.0", "db.1"],
      "shop/db.2 runs on: shop/db has min_available = 1, and would be left with 0 ready",
    ]);
    await site.order("UndrainAgent", nodes[0]!);
    expect([site.stopped().at(-1), site.fewestReady]).toEqual(["db.2", 1]);
  });

  it("holds a drain also where all instances are on one node", async () => {
    const together = 'min_available = 2\nconstraints = { nodes = ["a1"] }';
    const site = await Database.serving(together);
    await site.drain("a1");
    await site.pass(60_000);
    expect([site.stopped(), site.fewestReady]).toEqual([["db.0"], 2]);
  });

  it("keeps a rolling reboot from beginning with a node that it needs", async () => {
    const site = await Database.serving("min_available = 2");
    site.faults.set("0", unready);
    await site.pass();
    expect(beginReboot(site, [site.nodeOf(1)])).toEqual([]);
    expect(readReboot(site)).toMatchObject({
      nodes: [{ state: "queued", protects: "shop/db has min_available = 2, and would be left with 1 ready" }],
    });
    site.faults.clear();
    await site.pass();
    expect(advanceReboot(site)).toEqual([site.nodeOf(1)]);
  });
});

describe("the primary goes last", () => {
  async function withPrimary(slot: number, more = ""): Promise<Database> {
    const site = await Database.serving(more);
    site.faults.set(String(slot), { roles: ["primary"] });
    await site.pass();
    return site;
  }

  it("in an update, and only when the others have passed", async () => {
    const site = await withPrimary(0, "max_unavailable = 3");
    await site.deploy(database(2, "max_unavailable = 3"));
    expect(site.releases()).toBe("1 2 2");
    await site.pass(60_000);
    expect(site.releases()).toBe("2 2 2");
  });

  it("in a drain", async () => {
    const site = await withPrimary(0, 'constraints = { nodes = ["a1"] }');
    await site.drain("a1");
    expect(site.stopped()).toEqual(["db.1", "db.2", "db.0"]);
  });

  it.each([0, 1, 2])("in a rolling reboot, if it is instance %i", async (slot) => {
    const site = await withPrimary(slot);
    const nodes = [0, 1, 2].map((each) => site.nodeOf(each));
    expect(beginReboot(site, nodes, 3).toSorted()).toEqual(nodes.toSpliced(slot, 1).toSorted());
    expect(advanceReboot(site)).toContain(nodes[slot]);
  });
});

const rebootId = "0000abcd";

/** Gives the nodes whose drains begin. */
function beginReboot(site: Site, nodes: readonly string[], atOnce = 1): readonly string[] {
  site.must("RequestReboot", rebootId, { nodes, atOnce });
  for (const node of nodes) site.receipt(node, "ReportNodeReboot", node, { reboot: rebootId, refusal: null });
  return advanceReboot(site);
}

function advanceReboot(site: Site): readonly string[] {
  site.must("AdvanceReboot", rebootId, {}, memberOf("n1"));
  return [...site.world.all(nodeReboots)].filter(({ row }) => row.state === "draining").map(({ id }) => id);
}

const readReboot = ({ world, clock }: Site): unknown =>
  rebootRoutes.routes.get.read?.(world, { params: { id: rebootId }, now: clock.now() } as never);
