/** One machine, `db`, on three modelled nodes. Each controller and each node takes a step only when a test says so. */
import { hash } from "node:crypto";
import { agents } from "../../../cluster/agent/state.ts";
import { ClusterRecovered } from "../../../cluster/cluster/events.ts";
import { theCluster } from "../../../cluster/cluster/state.ts";
import { GenerationBegun, GenerationSettled } from "../../../cluster/generation/events.ts";
import { currentGeneration, generationId, unreported } from "../../../cluster/generation/state.ts";
import type { Command, Decision } from "../../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../../kernel/event.ts";
import { makePlainWorld } from "../../../kernel/testing/plain-world.ts";
import { registry } from "../../../registry.ts";
import { clusterId, memberOf, operator, readyCluster } from "../../../testing/rules-bench.ts";
import { bidVersion } from "../../../workloads/bid/protocol.ts";
import { migrations } from "../state.ts";
import { imageUploaded, machineRecord, disklessTemplate } from "./machine.ts";
import { isActive, placements } from "../../../workloads/placement/state.ts";
import { requestMigration } from "../request.ts";
import { planWorkload } from "../../../scheduling/plan/plan.ts";
import { needsIn } from "../../../workloads/secret/needs.ts";
import type { Template } from "../../../workloads/spec/spec.ts";
import { GiB, specOf } from "../../../workloads/spec/testing/specs.ts";
import { workloads } from "../../../workloads/workload/state.ts";
import { operations } from "../../../maintenance/operation/state.ts";
import { findLot } from "../choose.ts";
import { ModelledNode, type Guest } from "./modelled-node.ts";
import { successors } from "../../../workloads/successor/state.ts";
import { agentFeatureLevel } from "../../../cluster/agent-protocol/endpoint.ts";

export const nodeNames = ["a1", "a2", "a3"] as const;
export type NodeName = (typeof nodeNames)[number];

const leader = memberOf("n1");
const supply = (total: number) => ({ total, outside: 0 });
const offer = { cpuMillis: supply(8_000), memoryBytes: supply(16 * GiB), diskBytes: supply(100 * GiB) };
const bid = { v: bidVersion, offer: { ...offer, thermalMargin: "unknown", wear: "unknown" }, bids: [], lacks: {} };
const bids = { selection: { nodes: nodeNames, others: [] }, answers: Object.fromEntries(nodeNames.map((name) => [name, bid])) };
const phaseOf = { running: "running", handed: "running", down: "restarting", stopped: "stopped" } as const;

export class MigrationBench {
  world = makePlainWorld(registry);
  now = 1_000;
  readonly log: { readonly events: readonly DomainEvent[]; readonly at: number }[] = [];
  readonly nodes = { a1: new ModelledNode("a1"), a2: new ModelledNode("a2"), a3: new ModelledNode("a3") };
  /** Nodes that hear and say nothing, and those that also do nothing. */
  readonly cutOff = new Set<NodeName>();
  readonly off = new Set<NodeName>();
  /** Called after each entry, and after each step of a node. */
  onStep = (): void => undefined;
  readonly #template: Partial<Template>;
  #count = 0;

  /** `db` runs on a1. */
  constructor(template: Partial<Template> = {}) {
    this.#template = { ...disklessTemplate, ...template };
    for (const events of readyCluster(1).entries) this.apply(events);
    const begun = GenerationBegun.of(generationId, { generation: 1, clusterId });
    this.apply([begun, imageUploaded]);
    this.try({ type: "SetVmNetwork", id: "lan", network: { interface: "br0", subnet: "192.0.2.0/24" } });
    for (const name of nodeNames) {
      const key = this.#bits().repeat(2);
      this.try({ type: "CreateAgentToken", id: key.slice(0, 12), hash: key, name });
      this.try({ type: "JoinAgent", id: name, hash: key, key, address: "192.0.2.7" }, leader);
      this.report(name);
      if (name !== "a1") continue;
      this.declare();
      this.settle();
    }
  }

  declare(changes: Partial<Template> = {}): void {
    this.try({ type: "DeclareWorkload", id: "db", spec: specOf({}, { ...this.#template, ...changes }) });
  }

  /** A further machine, which runs on this node. */
  addMachine(id: string, node: NodeName): void {
    this.try({ type: "DeclareWorkload", id, spec: specOf({}, this.#template) });
    this.schedule(id, [node]);
    this.settle();
  }

  /** The id of the operation, or the refusal's message. */
  migrate(to?: NodeName, workload = "db"): string {
    const id = this.#bits().slice(0, 8);
    const source = this.world.by(placements, "workload", workload).find(({ row }) => isActive(row));
    const decision = this.try({ type: "MigrateInstance", id, placement: source?.id ?? "", to });
    return "rejected" in decision ? decision.message : id;
  }

  /** One pass of the scheduler. */
  schedule(id = "db", nodes: readonly NodeName[] = nodeNames): void {
    const workload = this.world.get(workloads, id);
    if (workload === undefined) return;
    const { departures, vacancies, events } = planWorkload(this.world, workload, this.now);
    if (events.length > 0) this.try({ type: "ReconcileWorkload", id }, leader);
    for (const each of departures) this.try(requestMigration(each, "drain"), leader);
    if (vacancies.length === 0) return;
    const needs = [...needsIn(this.world, workload.row.spec, id), ...vacancies.flatMap((each) => each.needs)];
    const lots = [{ workload: id, version: workload.version, selection: 0, patient: false }];
    this.try({ type: "DecideAuctions", id, lots, selections: [{ nodes, others: [] }], needs, answers: bids.answers }, leader);
  }

  /** One pass of the controller of operations, and one of that which asks for bids. */
  advance(): void {
    for (const { id } of Array.from(this.world.all(operations))) {
      this.try({ type: "AdvanceOperation", id }, leader);
      const lot = findLot(this.world, id);
      const selection = { nodes: lot?.spec.to == null ? nodeNames : [lot.spec.to], others: [] };
      if (lot !== undefined) this.try({ type: "ChooseMigrationTarget", id, ...bids, selection, needs: lot.needs }, leader);
    }
  }

  review(): void {
    for (const { id } of Array.from(this.world.all(migrations))) this.try({ type: "ReviewMigration", id }, leader);
    const { generation = 1, settled } = currentGeneration(this.world) ?? {};
    if (settled === false && unreported(this.world, generation) === 0)
      this.apply([GenerationSettled.of(generationId, { abandoned: 0 })]);
  }

  /** The node gets the newest view, and acts on it. */
  deliver(name: NodeName): void {
    if (this.off.has(name)) return;
    if (!this.cutOff.has(name)) this.nodes[name].see(this.world);
    this.nodes[name].act();
    this.onStep();
  }

  transfer(): void {
    const up = nodeNames.flatMap((name) => (this.off.has(name) ? [] : this.nodes[name]));
    for (const source of up) for (const target of up) if (source !== target) source.sendTo(target);
    this.onStep();
  }

  /** The node sends its newest receipts, if its view is of this generation. */
  report(name: NodeName): void {
    const node = this.nodes[name];
    if (this.off.has(name) || this.cutOff.has(name) || node.generation !== currentGeneration(this.world)?.generation) return;
    const send = (type: string, id: string, state: object): unknown => {
      const stamp = { epoch: { generation: node.generation, index: 1 }, boot: "boot", sequence: ++this.#count };
      return this.try({ type, id, stamp, state }, { name, role: "agent" });
    };
    for (const [id, { receipt }] of node.attempts) if (node.migrations.has(id)) send("ReportMigration", id, receipt);
    for (const [id, guest] of node.guests) {
      const row = this.world.get(placements, id)?.row;
      const state = receiptOf(guest);
      const isNews = row?.ended === null && (row.report?.state.phase !== state?.phase || row.report?.state.run !== guest.run);
      if (state !== null && node.placements.has(id) && isNews) send("ReportPlacement", id, state);
    }
    for (const { id, row } of this.world.by(successors, "node", name))
      if (row.inputs !== undefined && row.report === null) send("ReportSuccessor", id, { index: row.chosen.index, fault: null });
    const before = this.world.get(agents, name)?.row.report;
    const { strays } = node;
    if (before?.stamp.epoch.generation !== node.generation || before.state.strays.join() !== strays.join())
      send("ReportAgent", name, { version: "0.9.0", level: agentFeatureLevel, running: 0, strays, refused: [], obeys: null });
  }

  contact(name: NodeName, contact: "reachable" | "suspected" | "lost"): void {
    this.cutOff[contact === "reachable" ? "delete" : "add"](name);
    for (const step of contact === "lost" ? ["suspected", contact] : [contact])
      this.try({ type: "RecordAgentContact", id: name, contact: step, names: [name], asOf: this.world.index }, leader);
  }

  /** Everybody takes steps until nothing changes. `except` is left out. */
  settle(except?: "transfer"): void {
    for (let rounds = 0, before = -1; rounds < 40 && before !== this.log.length; rounds++) {
      before = this.log.length;
      this.round(except);
    }
  }

  round(except?: "transfer"): void {
    this.schedule();
    this.advance();
    this.review();
    for (const name of nodeNames) this.deliver(name);
    if (except === undefined) this.transfer();
    for (const name of nodeNames) this.report(name);
  }

  /** The cluster goes on without its newest entries. */
  recover(lost: number): void {
    const generation = (currentGeneration(this.world)?.generation ?? 1) + 1;
    const kept = this.log.splice(0).slice(0, -lost || undefined);
    this.world = makePlainWorld(registry);
    for (const entry of kept) this.world.apply(entry.events, { at: entry.at });
    this.log.push(...kept);
    const oldClusterId = theCluster(this.world)?.row.clusterId ?? "";
    const next = this.#bits();
    const recovery = {
      from: "n1",
      oldClusterId,
      clusterId: next,
      member: 100 + generation,
      upTo: this.world.index,
      chain: next + next,
    };
    this.apply([ClusterRecovered.of("home", recovery), GenerationBegun.of(generationId, { generation, clusterId: next })]);
  }

  /** "node state" of every guest that holds memory. */
  get guests(): readonly string[] {
    return nodeNames.flatMap((name) =>
      [...this.nodes[name].guests.values()].flatMap(({ state }) => (state === "stopped" ? [] : `${name} ${state}`)),
    );
  }

  try(input: Command, actor: Identity = operator): Decision {
    const type = registry.command(input.type);
    const command = type?.parse(input);
    if (type === undefined || command === undefined || "rejected" in command)
      throw new Error(JSON.stringify([input.type, command]));
    const decision = type.decide(this.world, command, { actor, at: this.now, bits: this.#bits() });
    if (!("rejected" in decision) && decision.events.length > 0) this.apply(decision.events);
    return decision;
  }

  apply(events: readonly DomainEvent[]): void {
    this.log.push({ events, at: this.now });
    this.world.apply(events, { at: this.now });
    this.onStep();
  }

  #bits(): string {
    return hash("md5", String(++this.#count));
  }
}

function receiptOf({ state, run }: Guest) {
  if (state === "waiting" || state === "loaded") return null;
  const rest = { health: "unchecked", restarts: 0, exit: null, message: "", host: "192.0.2.7", unenforced: [] };
  return { ...rest, phase: phaseOf[state], run, ports: [{ name: "http", port: 80 }], machine: machineRecord };
}
