/** A drain's volumes under the real controllers. The nodes copy and verify at once, unless a test holds them up. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { rosterRoutes } from "@aether/core/internal/maintenance/nodes/routes";
import { operations } from "@aether/core/internal/maintenance/operation/state";
import { listDrainMoves } from "@aether/core/internal/migration/volume/drain";
import type { MovePhase, SideReceipt } from "@aether/core/internal/migration/volume/protocol";
import { volumeMigrations } from "@aether/core/internal/migration/volume/state";
import { registry } from "@aether/core/internal/registry";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { expect, it } from "vitest";
import type { Question } from "../../cluster/agent-sessions/questions.ts";
import { fromPure } from "../../cluster/runner/controller.ts";
import { Site } from "../../delivery/deployments/testing/site.ts";
import { planDrain, type PlanParts } from "../../sources/plan-handlers.ts";
import type { AuctionPorts } from "../../workloads/scheduler/controller.ts";
import { volumeTargetController } from "./auctions.ts";

const data = { name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const;
const digest = "1".repeat(64);
const released = { source: { state: "released" }, target: { state: "released" } } as const;

class Cluster extends Site {
  /** What each side reports in a phase. */
  readonly receipts: Partial<Record<MovePhase, { source?: SideReceipt; target?: SideReceipt }>> = {
    copying: { source: { state: "copied" } },
    sealing: { source: { state: "sealed", digest }, target: { state: "sealed", digest } },
    committed: { source: { state: "verified", digest }, target: { state: "verified", digest } },
    verified: { target: { state: "released" } },
    discarding: released,
    aborted: released,
  };

  protected override moreControllers(ports: AuctionPorts) {
    const nouns = registry.nouns.filter(({ name }) => name === operations.name || name === volumeMigrations.name);
    return [...nouns.flatMap(({ controller }) => (controller ? fromPure(controller) : [])), volumeTargetController(ports)];
  }

  /** Whatever `declare` starts runs on a1, and afterwards only a2 can take it. */
  static async with(declare: (cluster: Cluster) => Promise<unknown>): Promise<Cluster> {
    const cluster = new Cluster();
    for (const node of ["a2", "edge"]) await cluster.order("DrainAgent", node);
    await declare(cluster);
    await cluster.pass(5_000);
    await cluster.order("UndrainAgent", "a2");
    return cluster;
  }

  /** As the API does it. */
  async drain(payload = {}): Promise<void> {
    const command = rosterRoutes.routes.drain.command?.(this.world, { params: { name: "a1" }, payload } as never);
    expect(this.try(command as never)).toMatchObject({ ok: true });
    await this.work();
  }

  async work(rounds = 30): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      for (const { id, row } of this.world.all(volumeMigrations))
        for (const [role, receipt] of Object.entries(this.receipts[row.phase] ?? {}))
          this.receipt(row[role as "source"].node, "ReportVolumeMigration", id, { [role]: receipt });
      await this.pass(300);
    }
  }

  async plan() {
    const ask = async (question: Question) => this.bidsOf(question.names, question);
    return (await planDrain({ store: this.store, agents: { ask } } as unknown as PlanParts, "a1")).volumeMoves;
  }

  get moves() {
    return listDrainMoves(this.world, "a1", this.clock.now());
  }

  get volumeNodes(): readonly string[] {
    return Array.from(this.world.all(volumes), ({ row }) => row.node);
  }

  get isEvacuating(): boolean | undefined {
    return this.world.get(agents, "a1")?.row.evacuating;
  }
}

const withDatabase = (spec = {}, template = {}) => Cluster.with((c) => c.run("db", spec, { volumes: [data], ...template }));

it("an instance runs on while its volume is copied, and the drain ends when the old copy is deleted", async () => {
  const c = await withDatabase();
  expect(await c.plan()).toEqual([{ volumes: [{ id: "db.0.data", sizeBytes: GiB }], users: ["db.0"], to: "a2" }]);
  const { copying, discarding } = c.receipts;
  Object.assign(c.receipts, { copying: {}, discarding: {} });
  await c.drain();
  expect([c.where("db"), c.moves]).toMatchObject([["a1 running"], [{ state: "moving" }]]);
  Object.assign(c.receipts, { copying });
  await c.work();
  expect([c.where("db"), c.moves, c.isEvacuating]).toMatchObject([["a2 running"], [{ state: "moved" }], true]);
  Object.assign(c.receipts, { discarding });
  await c.work();
  expect([c.moves, c.isEvacuating]).toEqual([[], false]);
});

it.each([
  ["one that keeps volumes", (c: Cluster) => c.drain({ keepVolumes: true })],
  ["the cluster's own", (c: Cluster) => c.order("DrainAgent", "a1")],
])("a drain leaves the volume in place if it is %s", async (_name, drain) => {
  const c = await withDatabase();
  await drain(c);
  await c.work();
  expect([c.where("db"), c.volumeNodes, c.isEvacuating]).toEqual([[], ["a1"], false]);
});

it("a deadline for a reboot's drain moves no volume", async () => {
  const c = await withDatabase();
  await c.order("UndrainAgent", "edge");
  await c.order("RequestReboot", "0000000a", { nodes: ["a1"] });
  c.receipt("a1", "ReportNodeReboot", "a1", { reboot: "0000000a", refusal: null });
  for (let step = 0; step < 3; step++) c.must("AdvanceReboot", "0000000a", {}, memberOf("n1"));
  expect(c.world.get(agents, "a1")?.row.reason).toBe("reboot 0000000a");
  await c.drain({ deadlineMs: 1_000 });
  expect([c.volumeNodes, c.events("AgentVolumeMovesOrdered")]).toEqual([["a1"], []]);
});

it("a volume for which no node has room stays as the plan says, and moves when the drain is repeated with room", async () => {
  const c = await withDatabase();
  const { offer } = c.box("a2");
  c.box("a2").offer = { ...offer, diskBytes: { total: GiB, outside: 0 } };
  const why = expect.stringMatching(/^no node can take it; a2: .*disk/);
  expect(await c.plan()).toMatchObject([{ whyNot: why }]);
  await c.drain();
  expect([c.where("db"), c.moves, c.isEvacuating]).toMatchObject([[], [{ state: "staying", detail: why }], false]);
  c.box("a2").offer = offer;
  await c.drain();
  expect(c.where("db")).toEqual(["a2 running"]);
});

it("in the plan, each volume takes room from the next", async () => {
  const c = await Cluster.with((each) => each.run("db", { replicas: 2 }, { volumes: [{ ...data, sizeBytes: 40 * GiB }] }));
  c.box("a2").offer = { ...c.box("a2").offer, diskBytes: { total: 60 * GiB, outside: 0 } };
  expect((await c.plan())?.map(({ to }) => to)).toEqual(["a2", undefined]);
});

it("the volume of an instance that stays is not moved", async () => {
  const c = await withDatabase({}, { stay: true });
  await c.drain();
  expect(c.moves).toMatchObject([{ state: "staying", detail: expect.stringContaining("stay = true") }]);
  expect([c.where("db"), c.volumeNodes]).toEqual([[], ["a1"]]);
});

it("no volume goes where a strict spread would keep its instance from starting", async () => {
  const c = await withDatabase({ replicas: 2, spread: { by: "node", strict: true } });
  await c.work();
  expect(c.where("db")).toEqual(["a1 running", "a2 running"]);
  expect(await c.plan()).toMatchObject([{ whyNot: expect.stringContaining("the spread is strict") }]);
});

it("a failed copy stops nothing, and holds the drain until a person decides", async () => {
  const c = await withDatabase();
  c.receipts.copying = { target: { state: "failed", why: "the disk has failed" } };
  await c.drain();
  expect(c.moves).toMatchObject([{ state: "failed", detail: "a2: the disk has failed" }]);
  expect([c.where("db"), c.isEvacuating, c.events("VolumeMigrationBegun").length]).toEqual([["a1 running"], true, 1]);
  await c.drain({ keepVolumes: true });
  expect([c.where("db"), c.isEvacuating]).toEqual([[], false]);
});

const container = {
  kind: "container",
  image: { reference: `registry.example.com/db@sha256:${digest}` },
  volumes: [{ ...data, path: "/data" }],
};

it("a container stops only when its new node has loaded its image", async () => {
  const c = await withDatabase({}, container);
  c.loadsInputs = false;
  await c.drain();
  expect([c.where("db"), c.moves]).toMatchObject([["a1 running"], [{ detail: "a2 loads what db.0 needs" }]]);
  c.loadsInputs = true;
  await c.work();
  expect([c.where("db"), c.events("SuccessorChosen").length, c.world.count(successors)]).toEqual([["a2 running"], 1, 0]);
});

it("an instance whose last pass has failed runs again when its node is undrained", async () => {
  const c = await withDatabase({}, container);
  c.receipts.sealing = { target: { state: "failed", why: "the disk has failed" } };
  await c.drain();
  expect([c.where("db"), c.moves]).toMatchObject([[], [{ state: "failed" }]]);
  await c.order("UndrainAgent", "a1");
  expect([c.where("db"), c.world.count(successors)]).toEqual([["a1 running"], 0]);
});

it("the end of the drain ends its migration", async () => {
  const c = await withDatabase();
  c.receipts.copying = {};
  await c.drain();
  await c.order("UndrainAgent", "a1");
  await c.work();
  expect([c.where("db"), c.events("VolumeMigrationAborted").length]).toEqual([["a1 running"], 1]);
});

it("no instance stops while another of its workload is not ready", async () => {
  const c = await withDatabase({ replicas: 2 });
  c.box("a2").reports = { phase: "starting" };
  await c.drain();
  expect(c.where("db")).toEqual(["a1 running", "a2 starting"]);
  expect(c.moves).toMatchObject([{ state: "waiting", detail: expect.stringContaining("max_unavailable") }]);
  c.box("a2").reports = {};
  await c.work();
  expect(c.where("db")).toEqual(["a2 running", "a2 running"]);
});

it("nor does one whose copy had begun before the other failed", async () => {
  const c = await withDatabase();
  await c.run("db", { replicas: 2 }, { volumes: [data] });
  const { copying } = c.receipts;
  c.receipts.copying = {};
  await c.drain();
  c.reportOf = ({ row }) => (row.slot === "1" ? { phase: "restarting" } : {});
  await c.pass();
  Object.assign(c.receipts, { copying });
  await c.work();
  expect(c.moves[0]).toMatchObject({ state: "waiting", detail: expect.stringContaining("the switch waits") });
});

it("the instances that share an application's volume move together, with their own volumes", async () => {
  const blueprint = `[[volumes]]\nname = "uploads"\nsize = "1GiB"
[[services]]\nname = "web"\ncommand = ["web"]\ninstances = 2\nvolumes = [{ name = "uploads", path = "uploads" }]
[[services]]\nname = "worker"\ncommand = ["worker"]
volumes = [{ name = "uploads", path = "uploads" }, { name = "queue", path = "queue", size = "1GiB" }]`;
  const c = await Cluster.with((each) => each.deploy(blueprint));
  expect(await c.plan()).toMatchObject([{ volumes: [{}, {}], users: ["web.0", "web.1", "worker.0"], to: "a2" }]);
  await c.drain();
  expect([...c.where("web"), ...c.where("worker")]).toEqual(["a2 running", "a2 running", "a2 running"]);
  expect([c.volumeNodes, c.events("VolumeMigrationBegun").length]).toEqual([["a2", "a2"], 1]);
});
