import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { agentController } from "../../cluster/agent/controller.ts";
import { AgentEvacuated } from "../../cluster/agent/events.ts";
import { agents, type AgentRow } from "../../cluster/agent/state.ts";
import { chosenBy } from "../../cluster/backup-format/plan.ts";
import { planRestore } from "../../cluster/backup-format/testing/plan-restore.ts";
import { registry } from "../../registry.ts";
import { findOngoingWork } from "../restore/ongoing-work.ts";
import { disruptionController } from "../disruption/decide.ts";
import type { Command } from "../../kernel/command.ts";
import { PlacementForgotten, PlacementReported } from "../../workloads/placement/events.ts";
import type { PlacementReport } from "../../workloads/placement/report.ts";
import { placements } from "../../workloads/placement/state.ts";
import { samples as placementSamples } from "../../workloads/placement/testing/samples.ts";
import { memberOf, readyCluster } from "../../testing/rules-bench.ts";
import { StartUpgrade } from "../../cluster/upgrade/commands.ts";
import { specOf } from "../../workloads/spec/testing/specs.ts";
import { DeclareWorkload, StopWorkload } from "../../workloads/workload/commands.ts";
import { byName } from "../../kernel/world.ts";
import { reboot } from "./nouns.ts";
import { nodeReboots, reboots } from "./state.ts";
import { nodeRebootView } from "./view.ts";

const id = "0000abcd";
const n1 = memberOf("n1");
const constraints = { ...specOf().constraints, pool: "batch" };

/** Three members, and agents that do what their views say. */
class Fleet {
  readonly bench = readyCluster(3);
  readonly boots = new Map<string, number>();
  readonly refusals = new Map<string, string>();
  /** They go down and do not return; they never finish their drain. */
  readonly dying = new Set<string>();
  readonly stuck = new Set<string>();
  mostOffDuty = 0;
  #sequence = 0;

  constructor(...names: readonly string[]) {
    for (const [at, name] of names.entries()) {
      const hash = String(at + 1).repeat(64);
      this.bench.try({ type: "CreateAgentToken", id: hash.slice(0, 12), hash, name, pool: "batch" });
      this.bench.try({ type: "JoinAgent", id: name, hash, key: hash, address: "192.0.2.7" }, n1);
      this.boots.set(name, 0);
      this.#act(name);
    }
  }

  agent = (name: string) => this.bench.world.get(agents, name)?.row as AgentRow;
  request = (fields: object = {}) => this.bench.try({ type: "RequestReboot", id, pool: "batch", ...fields });
  contact = (name: string, contact: string) =>
    this.bench.try({ type: "RecordAgentContact", id: name, contact, names: [name], asOf: this.bench.world.index }, n1);

  /** The workload's instance on the node begins again, and reports that. */
  runs(workload: string, node: string, state: Partial<PlacementReport> = {}): void {
    const { world } = this.bench;
    const placement = `${workload}.${node}.5f3a9c1e`;
    const made = {
      ...placementSamples[0]!,
      node,
      incarnation: this.agent(node).incarnation,
      workloadType: "daemon",
      exclusive: true,
    };
    const reported = placementSamples[1] as typeof PlacementReported.Type;
    if (world.get(placements, placement) === undefined) world.apply([{ ...made, id: placement }]);
    world.apply([PlacementReported.of(placement, { stamp: reported.stamp, state: { ...reported.state, ...state } })]);
  }

  get row() {
    return this.bench.world.get(reboots, id)?.row;
  }

  /** For each node: its state, its duty, and how often it has rebooted. */
  get nodes(): string[] {
    return Array.from(
      this.boots,
      ([name, boots]) => `${this.bench.world.get(nodeReboots, name)?.row.state} ${this.agent(name).duty} ${boots}`,
    );
  }

  round(ms = 5_000): void {
    const { bench } = this;
    bench.now += ms;
    const wakeup = { changed: new Set<string>(), due: bench.world.due(bench.now), sweep: false };
    for (const controller of [reboot.controller, agentController, disruptionController])
      for (const command of controller?.reconcile(bench.world, wakeup, bench.now) ?? []) this.#must(command, n1);
    for (const name of this.boots.keys()) this.#act(name);
    this.mostOffDuty = Math.max(this.mostOffDuty, this.nodes.filter((node) => !node.includes("on-duty")).length);
  }

  until(holds: () => boolean = () => this.row?.ended !== null): void {
    for (let left = 400; !holds(); left--) {
      if (left === 0) throw new Error(`it is stuck: ${this.nodes.join(", ")}`);
      this.round();
    }
  }

  #must(command: Command, actor: Parameters<Fleet["bench"]["try"]>[1]): void {
    expect(this.bench.try(command, actor)).not.toHaveProperty("rejected");
  }

  #act(name: string): void {
    const { world } = this.bench;
    const { duty, since, contact } = this.agent(name);
    const actor = { name, role: "agent" } as const;
    if (contact === "lost") return;
    if (/^n\d/.test(name) && this.bench.node(name).duty === "draining") this.#must({ type: "CompleteDrain", id: name }, n1);
    const part = world.get(nodeReboots, name)?.row;
    const view = part && nodeRebootView.render(part, 5, world);
    if (view?.boot === `boot-${this.boots.get(name)}`) {
      expect(duty).toBe("decommissioned");
      if (this.dying.has(name)) return void this.contact(name, "lost");
      this.boots.set(name, (this.boots.get(name) ?? 0) + 1);
    }
    const stamp = { epoch: { generation: 1, index: ++this.#sequence }, boot: `boot-${this.boots.get(name)}`, sequence: 1 };
    if (duty === "draining" && this.agent(name).evacuating) {
      world.apply(world.by(placements, "node", name).map((each) => PlacementForgotten.of(each.id, {})));
      world.apply([AgentEvacuated.of(name, {})]);
    }
    const obeys = duty === "draining" && !this.stuck.has(name) ? since.index : null;
    const state = { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys };
    this.#must({ type: "ReportAgent", id: name, stamp, state }, actor);
    const { handover } = this.agent(name);
    if (handover !== null) this.#must({ type: "CompleteHandover", id: name, since: handover }, n1);
    const refusal = this.refusals.get(name) ?? null;
    if (view) this.#must({ type: "ReportNodeReboot", id: name, stamp, state: { reboot: view.reboot, refusal } }, actor);
  }
}

describe("a rolling reboot", () => {
  it("takes so many at a time, and leaves drained what was drained", () => {
    const fleet = new Fleet("a", "b", "c", "d", "e");
    fleet.bench.try({ type: "DrainAgent", id: "a", reason: "disk" });
    fleet.request({ atOnce: 2 });
    fleet.until();
    expect(fleet.nodes).toEqual(["done decommissioned 1", ...Array.from({ length: 4 }, () => "done on-duty 1")]);
    expect([fleet.mostOffDuty, fleet.row?.stopped, fleet.row?.ended]).toMatchObject([3, null, { done: 5, total: 5 }]);
    fleet.round(8 * 86_400_000);
    expect([fleet.bench.world.count(reboots), fleet.bench.world.count(nodeReboots)]).toEqual([0, 0]);
  });

  it("drains nothing when one agent refuses, or does not answer", () => {
    const refusing = new Fleet("a", "b");
    const silent = new Fleet("a", "b");
    refusing.refusals.set("b", "it does not own the box");
    for (const fleet of [refusing, silent]) fleet.request();
    silent.contact("b", "lost");
    for (const fleet of [refusing, silent]) {
      fleet.until();
      expect([fleet.nodes, fleet.mostOffDuty]).toEqual([["skipped on-duty 0", "failed on-duty 0"], 0]);
    }
    expect(refusing.row?.stopped).toEqual({ as: "failed", why: "b: it does not own the box" });
  });

  it("stops at a node that does not return, which stays drained", () => {
    const fleet = new Fleet("a", "b", "c");
    fleet.dying.add("b");
    fleet.request({ bootMs: 60_000 });
    fleet.until();
    expect(fleet.nodes).toEqual(["done on-duty 1", "failed decommissioned 0", "skipped on-duty 0"]);
    expect(fleet.row?.stopped?.why).toBe("b: it is not back 60 s after the order");
  });

  it("does not call a node healthy that falls silent after its boot", () => {
    const fleet = new Fleet("a", "b");
    fleet.request();
    fleet.until(() => fleet.nodes[0]?.startsWith("booted") === true);
    fleet.contact("a", "lost");
    fleet.until();
    expect(fleet.nodes).toEqual(["failed decommissioned 1", "skipped on-duty 0"]);
  });

  it("begins no node before the daemons of the last are ready again, and stops when one is not", () => {
    const fleet = new Fleet("a", "b", "c");
    for (const name of ["logs", "broken", "stopped"])
      fleet.bench.try(DeclareWorkload.of(name, { spec: specOf({ type: "daemon", constraints }) }));
    for (const node of ["a", "b"]) {
      for (const name of ["logs", "stopped"]) fleet.runs(name, node);
      fleet.runs("broken", node, { health: "unhealthy" });
    }
    fleet.request({ bootMs: 60_000 });
    fleet.until(() => fleet.nodes[0] === "resuming on-duty 1");
    fleet.bench.try(StopWorkload.of("stopped", {}));
    fleet.runs("logs", "a", { health: "unhealthy" });
    for (let round = 0; round < 3; round++) fleet.round();
    expect(fleet.nodes).toEqual(["resuming on-duty 1", "queued on-duty 0", "queued on-duty 0"]);
    fleet.runs("logs", "a");
    fleet.until();
    expect(fleet.nodes).toEqual(["done on-duty 1", "failed on-duty 1", "skipped on-duty 0"]);
    expect(fleet.row?.stopped?.why).toBe("b: not ready 60 s after its return to duty: logs.b");
  });

  it("and an upgrade do not take members down together", () => {
    const first = new Fleet("n2");
    const second = new Fleet("n2");
    const upgrade = StartUpgrade.of("home", { to: "0.6.0", back: false });
    first.request();
    first.until(() => first.nodes[0]?.startsWith("rebooting") === true);
    expect(first.bench.try(upgrade)).toMatchObject({ message: "member n2 is rebooting" });
    second.request();
    second.until(() => second.nodes[0]?.startsWith("draining") === true);
    second.bench.try(upgrade);
    second.until();
    expect([second.row?.stopped?.why, second.boots.get("n2")]).toEqual(["n2: the upgrade to 0.6.0 has not ended", 0]);
  });

  it("puts a node back on duty whose drain takes too long", () => {
    const fleet = new Fleet("a");
    fleet.stuck.add("a");
    fleet.request({ drainMs: 30_000 });
    fleet.until();
    expect(fleet.nodes).toEqual(["failed on-duty 0"]);
  });

  it("when cancelled, undrains what drains and finishes what has its order", () => {
    const fleet = new Fleet("a", "b", "c");
    fleet.stuck.add("b");
    fleet.request({ atOnce: 2 });
    fleet.until(() => fleet.boots.get("a") === 1);
    fleet.bench.try({ type: "CancelReboot", id });
    fleet.until();
    expect(fleet.nodes).toEqual(["done on-duty 1", "skipped on-duty 0", "skipped on-duty 0"]);
  });

  it("leaves a node drained whose machine is to be rescued meanwhile", () => {
    const fleet = new Fleet("a");
    fleet.bench.try({ type: "AdoptMachine", id: "a" });
    fleet.request();
    fleet.until(() => fleet.boots.get("a") === 1);
    fleet.bench.try({ type: "RescueMachine", id: "a" });
    fleet.until();
    expect(fleet.nodes).toEqual(["done decommissioned 1"]);
  });

  it("takes members one by one, and none that the quorum needs", () => {
    const well = new Fleet("n1", "n2", "n3");
    const weak = new Fleet("n1", "n2");
    for (const fleet of [well, weak]) fleet.request({ atOnce: 3 });
    well.until();
    well.round();
    expect([well.nodes, well.boots.size]).toEqual([Array.from({ length: 3 }, () => "done on-duty 1"), 3]);
    expect(well.mostOffDuty).toBe(1);
    weak.until(() => weak.nodes[0]?.startsWith("draining") === true);
    weak.bench.try({ type: "RecordContact", id: "n3", contact: "lost" }, n1);
    weak.until();
    expect([weak.row?.stopped?.why, ...weak.boots.values()]).toEqual([expect.stringContaining("no quorum"), 0, 0]);
  });

  it("refuses silent nodes unless told to skip them, and a node of another reboot", () => {
    const fleet = new Fleet("a", "b");
    fleet.contact("b", "lost");
    expect(fleet.request()).toMatchObject({ message: "node b cannot be rebooted: its agent is lost" });
    expect(fleet.request({ skipSilent: true })).toMatchObject({ answer: { nodes: 1, silent: ["b"] } });
    expect(fleet.request({ id: "0000eeee", skipSilent: true })).toMatchObject({ message: expect.stringContaining(id) });
    expect(fleet.request({ id: "0000eeee", pool: undefined, nodes: ["n1"] })).toMatchObject({ reason: "conflict" });
  });

  it("ends, and reboots no node twice, whatever else happens", async () => {
    const node = fc.constantFrom("a", "b", "n2");
    const act = fc.constantFrom("round", "round", "round", "lost", "reachable", "DrainAgent", "UndrainAgent", "CancelOperation");
    const stories = fc.property(fc.array(fc.tuple(act, node), { maxLength: 25 }), (story) => {
      const fleet = new Fleet("a", "b", "n2");
      fleet.request({ atOnce: 2, drainMs: 30_000, bootMs: 30_000 });
      for (const [what, name] of story) {
        if (what === "round") fleet.round();
        else if (what === "lost" || what === "reachable") fleet.contact(name, what);
        else fleet.bench.try({ type: what, id: what === "CancelOperation" ? id : name });
      }
      fleet.until();
      expect(Math.max(...fleet.boots.values())).toBeLessThanOrEqual(1);
    });
    await fc.assert(stories, { seed: 18, numRuns: 40 });
  });
});

describe.each(["a1", "n2"])("a restore and the reboot of %s", (node) => {
  const backUp = ({ bench }: Fleet) =>
    registry.nouns.flatMap(({ name: noun, backup }) =>
      backup === undefined
        ? []
        : [...bench.world.all(byName(noun))].map((each) => ({ noun, id: each.id, wanted: backup.wanted(each.row) })),
    );
  const planOf = ({ bench }: Fleet, things: ReturnType<typeof backUp>) =>
    planRestore(registry, bench.world, things, chosenBy(registry, []));
  function rebooting() {
    const fleet = new Fleet(node);
    const before = backUp(fleet);
    fleet.request();
    fleet.until(() => fleet.nodes[0]?.startsWith("rebooting") === true);
    return { fleet, before };
  }

  it("does not put a node on duty that is going down, and says that the reboot goes on", () => {
    const { fleet, before } = rebooting();
    const { things, kept } = planOf(fleet, before);
    expect([things, kept[0]?.why]).toEqual([[], `reboot ${id} has it drained; afterwards: aether node undrain ${node}`]);
    expect(findOngoingWork(fleet.bench.world)).toEqual([
      { what: `reboot ${id} goes on`, command: `aether operation cancel ${id}` },
    ]);
  });

  it("does not bring back the drain of a reboot that has ended, which nobody would end", () => {
    const { fleet } = rebooting();
    const during = backUp(fleet);
    fleet.until();
    expect([planOf(fleet, during).things, findOngoingWork(fleet.bench.world)]).toEqual([[], []]);
  });
});
