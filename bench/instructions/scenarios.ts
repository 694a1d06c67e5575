/** Three pure scenarios on the rows of a small cluster. Each asserts its outcome, so that no build is quick by doing less. */
import assert from "node:assert/strict";
import type { Command } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import type { PlacementRow } from "@aether/core/internal/workloads/placement/state";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import type { WorkloadSummary } from "@aether/core/internal/workloads/workload/shapes";
import { Kind, type Entry } from "@aether/raft/internal/types";
import type * as modules from "./modules.ts";

export type Build = typeof modules;
export type Measure = <Result>(scenario: string, work: () => Result) => Result;

const now = Date.UTC(2026, 0, 1);
const operator: Identity = { name: "bench", role: "operator" };
const leader: Identity = { name: "n1", role: "member" };
const nodes = Array.from({ length: 64 }, (_, number) => `node-${number}`);
/** One large workload and many small ones, because some costs are of an instance and others of a workload. */
const workloads = Array.from({ length: 21 }, (_, number) => ({ id: `work-${number}`, replicas: number === 0 ? 80 : 1 }));
const offer = {
  cpuMillis: { total: 64_000, outside: 0 },
  memoryBytes: { total: 250 * GiB, outside: 0 },
  diskBytes: { total: 1_000 * GiB, outside: 0 },
  thermalMargin: 30,
  wear: 7,
  load: { percent: 35, pressure: 2, settledCpuMillis: 0 },
};
const running = {
  phase: "running",
  health: "unchecked",
  restarts: 0,
  exit: null,
  message: "",
  host: "192.0.2.7",
  ports: [],
  unenforced: [],
};

export function runScenarios(build: Build, measure: Measure): void {
  const member = new Member(build);
  formCluster(member);
  for (const { id, replicas } of workloads) member.commit({ type: "DeclareWorkload", id, spec: specOf({ replicas }) }, operator);

  const batch = {
    type: "DecideAuctions",
    id: "work-0",
    lots: workloads.map(({ id }) => ({ workload: id, version: 1, selection: 0, patient: false })),
    selections: [{ nodes, others: [] }],
    needs: ["process", "program:sleep"],
    answers: Object.fromEntries(nodes.map((name) => [name, { v: 1, offer, bids: [900], lacks: {} }])),
  };
  // The first run of each scenario compiles its functions, and is not counted.
  member.decide(batch, leader);
  member.append(measure("deciding a batch", () => member.decide(batch, leader)));
  for (const { id, row } of member.state.rows.all<PlacementRow>("placement"))
    member.report(row.node, { type: "ReportPlacement", id, state: { ...running, run: row.run } });

  const digest = member.state.digest();
  const follower = new Member(build);
  const reached = measure("applying entries", () => {
    for (const entry of member.entries) follower.append(entry);
    return follower.state.digest();
  });
  assert.deepEqual(reached, digest);

  const list = prepareList(build, member);
  assert.deepEqual(
    list().map(({ ready }) => ready),
    workloads.map(({ replicas }) => replicas),
  );
  measure("listing workloads", () => JSON.stringify(list()));
}

function formCluster(member: Member): void {
  const hash = "ab".repeat(32);
  const members = [{ name: "n1", member: 1, address: "127.0.0.1:7401" }];
  const cluster = { clusterId: hash.slice(32), size: 1, provider: "local", configuration: {}, members };
  member.commit({ type: "InitialiseCluster", id: "bench", ...cluster }, operator);
  member.commit({ type: "AdmitNode", id: "n1", member: 1 }, leader);
  member.commit({ type: "MarkClusterReady", id: "bench" }, operator);
  member.commit({ type: "BeginGeneration", id: "current" }, leader);
  member.commit({ type: "CreateAgentToken", id: hash.slice(0, 12), hash, uses: nodes.length }, operator);
  const state = { version: "0.9.0", level: 9, running: 0, strays: [], refused: [], obeys: null };
  for (const [number, id] of nodes.entries()) {
    member.commit({ type: "JoinAgent", id, hash, key: String(number).padStart(64, "0"), address: "192.0.2.7" }, leader);
    member.report(id, { type: "ReportAgent", id, state });
  }
}

function prepareList({ registry }: Build, { state: { rows } }: Member): () => readonly WorkloadSummary[] {
  const list = registry.noun("workload")?.routes?.[0]?.routes["list"]?.list;
  assert.ok(list);
  const request = { query: {}, now, caller: operator } as Parameters<typeof list.show>[2];
  return () => workloads.map(({ id }) => list.show(rows, id, request, rows) as WorkloadSummary);
}

/** A member's rules and rows, without consensus or a disk. */
class Member {
  readonly state: ReturnType<Build["emptyState"]>;
  readonly entries: Entry[] = [];
  readonly #build: Build;

  constructor(build: Build) {
    this.#build = build;
    this.state = build.emptyState(build.registry, () => false);
  }

  decide(input: Command, actor: Identity): Entry {
    const type = this.#build.registry.command(input.type);
    assert.ok(type);
    const command = type.parse(input);
    if ("rejected" in command) throw new Error(JSON.stringify(command));
    const decision = type.decide(this.state.rows, command, { actor, at: now, bits: "0".repeat(32) });
    if ("rejected" in decision) throw new Error(decision.message);
    const data = this.#build.encodeEntry({ at: now, actor, cause: input.type, request: null, events: decision.events });
    return { index: this.entries.length + 1, term: 1, kind: Kind.normal, data };
  }

  append(entry: Entry): void {
    this.entries.push(entry);
    this.state.apply(entry, new Set());
  }

  commit(command: Command, actor: Identity): void {
    this.append(this.decide(command, actor));
  }

  report(node: string, receipt: Command): void {
    const stamp = { epoch: { generation: 1, index: this.entries.length }, boot: "boot", sequence: 1 };
    this.commit({ ...receipt, stamp }, { name: node, role: "agent" });
  }
}
