/** The real controller and rules over a world in memory, under a manual clock. Nodes bid by the real formula and obey after 10 ms. */
import type { Profile } from "@aether/core/internal/kernel/labels";
import type { AuctionWon } from "@aether/core/internal/workloads/auction/events";
import { noReservation, type Announcement, type Offer } from "@aether/core/internal/workloads/bid/protocol";
import { buildBidAnswer } from "@aether/core/internal/workloads/bid/score";
import { GenerationBegun } from "@aether/core/internal/cluster/generation/events";
import { generationId } from "@aether/core/internal/cluster/generation/state";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { Command } from "@aether/core/internal/kernel/command";
import type { DomainEvent, Identity } from "@aether/core/internal/kernel/event";
import type { PlacementReport, VolumeContent } from "@aether/core/internal/workloads/placement/report";
import { placements, type Placement } from "@aether/core/internal/workloads/placement/state";
import { registry } from "@aether/core/internal/registry";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { showWorkload } from "@aether/core/internal/scheduling/workload/show";
import { clusterId, memberOf, operator, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import type { Answer } from "@aether/store/internal/types";
import { makeLog } from "../../../base/process/log.ts";
import { replicationController } from "../../../storage/replication/controller.ts";
import { Runner } from "../../../cluster/runner/runner.ts";
import { ManualStore } from "../../../cluster/runner/testing/manual-store.ts";
import type { Question, Reply } from "../../../cluster/agent-sessions/questions.ts";
import { volumeJobController } from "../../../storage/jobs/controller.ts";
import type { NodeController } from "../../../cluster/runner/controller.ts";
import { workloadController, type AuctionPorts } from "../controller.ts";
import { templateOf } from "@aether/core/internal/workloads/placement/decide";
import { ownFilesOf } from "@aether/core/internal/workloads/spec/scratch-root";
import { SuccessorChosen } from "@aether/core/internal/workloads/successor/events";
import { successors } from "@aether/core/internal/workloads/successor/state";
import type { PlainWorld } from "@aether/core/internal/kernel/testing/plain-world";

export interface Box {
  offer: Offer;
  lacks: Record<string, string>;
  /** It neither bids nor obeys. */
  silent: boolean;
  /** How long its bid takes. */
  bidMs?: number;
  /** Laid over its answers, and over its receipts for what it is told to run. */
  forges: object;
  reports: Partial<PlacementReport>;
}

/** With the host's reserve, 9 GiB of memory can be reserved. */
const offer: Offer = {
  cpuMillis: { total: 8_000, outside: 0 },
  memoryBytes: { total: 10 * GiB, outside: 0 },
  diskBytes: { total: 100 * GiB, outside: 0 },
  thermalMargin: "unknown",
  wear: "unknown",
};
const leader = memberOf("n1");

export const memory = (gib: number) => ({ resources: { cpuMillis: 100, memoryBytes: gib * GiB, diskBytes: 0 } });

export class Market {
  readonly world = this.createWorld();
  readonly clock = makeManualClock(0);
  readonly store = new ManualStore(this.world, (command, done) => done(this.try(command, leader)));
  readonly entries: (readonly DomainEvent[])[] = [];
  readonly questions: Question[] = [];
  readonly runner: Runner;
  readonly liveness = { isUnsure: false };
  /** Stands for each copy of a volume. */
  copy = () => Promise.resolve({ afterMs: 0, bytes: 1 });
  /** Called after each entry. */
  onEntry = (): void => undefined;
  /** While it is set, rules get this time, as they do from a log that is ahead of the clock. */
  logTime: number | undefined;
  /** What nodes report of a placement that is ordered to stop. */
  stopsTo: "stopping" | "stopped" = "stopped";
  /** Laid over the receipts of a placement that is told to run. */
  reportOf: (placement: Placement) => Partial<PlacementReport> = () => ({});
  /** What the receipts of a placement say of its watched volumes. */
  contentsOf: (placement: Placement) => readonly VolumeContent[] = () => [];
  readonly #sentContents = new Map<string, readonly VolumeContent[]>();
  /** Nodes say what they keep outside volumes, as agents do from feature level 9 on. */
  reportsOwnFiles = false;
  /** Nodes load the inputs of a successor when they are told. */
  loadsInputs = true;
  readonly #boxes = new Map<string, Box>();
  readonly logged: string[] = [];

  constructor(...nodes: string[]) {
    const { store, clock } = this;
    const log = makeLog(
      (line) => this.logged.push(line),
      () => new Date(0),
    );
    const ports = { timers: clock, liveness: this.liveness, askAgents: (question: Question) => this.#ask(question) };
    const replicas = replicationController({ ...ports, copyVolume: () => this.copy() });
    this.runner = new Runner([workloadController(ports), replicas, volumeJobController(ports), ...this.moreControllers(ports)], {
      node: "n1",
      store,
      timers: clock,
      clock,
      log,
    });
    this.apply([GenerationBegun.of(generationId, { generation: 1, clusterId })]);
    for (const name of nodes) this.join(name);
  }

  protected createWorld(): PlainWorld {
    return readyCluster(1).world;
  }

  protected moreControllers(_ports: AuctionPorts): readonly NodeController[] {
    return [];
  }

  join(name: string, changes: Partial<Offer> = {}, profile: Partial<Profile> = {}): Box {
    const hash = this.#bits().repeat(2);
    this.must("CreateAgentToken", hash.slice(0, 12), { hash, name, ...profile });
    this.must("JoinAgent", name, { hash, key: hash, address: "192.0.2.7" }, leader);
    this.reportAgent(name);
    return this.addBox(name, changes);
  }

  protected addBox(name: string, changes: Partial<Offer>): Box {
    this.#boxes.set(name, { offer: { ...offer, ...changes }, lacks: {}, silent: false, forges: {}, reports: {} });
    return this.box(name);
  }

  box(name: string | null): Box {
    return this.#boxes.get(name ?? "") as Box;
  }

  reportAgent(name: string, more: object = {}): void {
    this.receipt(name, "ReportAgent", name, {
      version: "0.8.0",
      level: 8,
      running: 0,
      strays: [],
      refused: [],
      obeys: null,
      ...more,
    });
  }

  receipt(name: string, type: string, id: string, state: object): Answer {
    const stamp = { epoch: { generation: 1, index: this.world.index }, boot: "boot", sequence: 1 };
    return this.try({ type, id, stamp, state }, { name, role: "agent" });
  }

  async contact(name: string, contact: "reachable" | "suspected" | "lost"): Promise<void> {
    this.box(name).silent = contact !== "reachable";
    for (const step of contact === "lost" ? ["suspected", contact] : [contact])
      this.must("RecordAgentContact", name, { contact: step, names: [name], asOf: this.world.index }, leader);
    await this.pass();
  }

  declare(name: string, ...spec: Parameters<typeof specOf>): void {
    this.must("DeclareWorkload", name, { spec: specOf(...spec) });
  }

  async run(name: string, ...spec: Parameters<typeof specOf>): Promise<WorkloadShown> {
    await this.order("DeclareWorkload", name, { spec: specOf(...spec) });
    return this.show(name);
  }

  async order(type: string, id: string, fields: object = {}): Promise<void> {
    this.must(type, id, fields);
    await this.pass();
  }

  /** The default is shorter than any retry by time. */
  async pass(ms = 1_000): Promise<void> {
    for (const { id } of this.world.all(placements)) this.clock.after(10, () => this.#obey(id));
    for (const { id } of this.world.all(successors)) this.clock.after(10, () => this.#load(id));
    await this.clock.advance(ms);
    if (this.logged.length > 0) throw new Error(this.logged.join("\n"));
  }

  show(name: string): WorkloadShown {
    const workload = this.world.get(workloads, name);
    if (workload === undefined) throw new Error(`there is no workload ${name}`);
    return showWorkload(this.world, workload, this.clock.now());
  }

  /** "node state" of each instance. */
  where(name: string): readonly string[] {
    return this.show(name)
      .instances.map(({ node, state }) => `${node} ${state}`)
      .toSorted();
  }

  why(name: string): readonly string[] | undefined {
    return this.show(name).waiting?.reasons.map(({ text }) => text);
  }

  events(type: string): readonly DomainEvent[] {
    return this.entries.flat().filter((event) => event.type === type);
  }

  get won(): readonly (typeof AuctionWon.Type)[] {
    return this.events("AuctionWon") as readonly (typeof AuctionWon.Type)[];
  }

  must(type: string, id: string, fields: object = {}, actor = operator): void {
    const answer = this.try({ type, id, ...fields }, actor);
    if (!answer.ok) throw new Error(answer.rejection.message);
  }

  try(input: Command, actor: Identity = operator): Answer {
    const type = registry.command(input.type);
    const at = this.logTime ?? this.clock.now();
    const command = type?.parse(input);
    if (type === undefined || command === undefined || "rejected" in command)
      throw new Error(JSON.stringify([input.type, command]));
    const decision = type.decide(this.world, command, { actor, at, bits: this.#bits() });
    if ("rejected" in decision) return { ok: false, rejection: decision, leader: 1 };
    const { events, answer } = decision;
    if (events.length > 0) this.apply(events);
    return { ok: true, index: this.world.index, version: 0, changed: events.length > 0, replayed: false, answer };
  }

  apply(events: readonly DomainEvent[]): void {
    for (const event of events) registry.event(event.type)?.parse(event);
    this.entries.push(events);
    this.world.apply(events, { at: this.clock.now() });
    this.store.announce(events.map(({ type, id }) => `${registry.nounOf(type)?.name}/${id}`));
    for (const { type, id } of events) if (type.startsWith("Placement")) this.clock.after(10, () => this.#obey(id));
    for (const { type, id } of events) if (type === SuccessorChosen.type) this.clock.after(10, () => this.#load(id));
    this.onEntry();
  }

  #bits(): string {
    return this.world.index.toString(16).padStart(8, "0").repeat(4);
  }

  #obey(id: string): void {
    const placement = this.world.get(placements, id);
    if (placement?.row.ended !== null || this.box(placement.row.node).silent) return;
    const state = this.#stateOf(placement);
    const volumeContents = this.contentsOf(placement);
    const isKnown = isSameJson([state, volumeContents], [placement.row.report?.state ?? null, this.#sentContents.get(id) ?? []]);
    if (isKnown) return;
    this.#sentContents.set(id, volumeContents);
    this.receipt(placement.row.node, "ReportPlacement", id, { ...state, ...(volumeContents.length > 0 && { volumeContents }) });
  }

  #load(id: string): void {
    const row = this.world.get(successors, id)?.row;
    if (!this.loadsInputs || row?.inputs === undefined || row.report !== null || this.box(row.node).silent) return;
    this.receipt(row.node, "ReportSuccessor", id, { index: row.chosen.index, fault: null });
  }

  #stateOf(placement: Placement): PlacementReport {
    const { node, run, stop } = placement.row;
    const ports = [{ name: "http", port: 20_000 }];
    const template = templateOf(this.world, placement.row);
    const ownFiles = this.reportsOwnFiles && template && ownFilesOf({ type: placement.row.workloadType, template });
    const running = {
      ...(ownFiles && { ownFiles }),
      phase: "running",
      health: "unchecked",
      run,
      restarts: 0,
      exit: null,
      message: "",
      host: "192.0.2.7",
      ports,
      unenforced: [],
    } as const;
    return stop === null
      ? { ...running, ...this.box(node).reports, ...this.reportOf(placement) }
      : { ...running, phase: this.stopsTo, ...(ownFiles && { exit: { code: 0, signal: null, oom: false } }) };
  }

  async #ask(question: Question): Promise<readonly Reply[]> {
    this.questions.push(question);
    const msOf = (name: string): number => (this.box(name).silent ? Infinity : (this.box(name).bidMs ?? 2));
    const heard = question.names.filter((name) => msOf(name) <= question.withinMs);
    const tookMs = Math.min(question.withinMs, Math.max(2, ...question.names.map(msOf)));
    await new Promise<void>((resume) => this.clock.after(tookMs, resume));
    return this.bidsOf(heard, question);
  }

  bidsOf(names: readonly string[], question: Question): readonly Reply[] {
    return names.map((name) => {
      const box = this.box(name);
      const answer = buildBidAnswer(
        question.body as Announcement,
        { offer: box.offer, reserved: noReservation, limits: {} },
        box.lacks,
      );
      return { name, body: { ...answer, ...box.forges } };
    });
  }
}
