/** A cluster of rows with a fleet, an image token and the controller, and hosts that speak to it by commands. */
import { hash } from "node:crypto";
import { tokenIdOf } from "../../../cluster/agent-protocol/token.ts";
import { CompleteHandover, RecordAgentContact, ReportAgent } from "../../../cluster/agent/commands.ts";
import { agents } from "../../../cluster/agent/state.ts";
import { addArtifact, applyText } from "../../fleet-file/testing/files.ts";
import type { MachineInventory } from "../../hardware/inventory.ts";
import { anInventory } from "../../hardware/testing/inventories.ts";
import { CreateImageToken } from "../../image-token/commands.ts";
import { systemDigest } from "../../install-protocol/calls.ts";
import type { Command, Rejection } from "../../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../../kernel/event.ts";
import { registry } from "../../../registry.ts";
import { memberOf, operator, readyCluster, type Done, type RulesBench } from "../../../testing/rules-bench.ts";
import * as commands from "../commands.ts";
import { machineController } from "../controller.ts";
import { MachineTx } from "../transaction.ts";
import { nextOrder, type NextOrder } from "../orders.ts";
import type { MachineShown } from "../shapes.ts";
import { showMachine } from "../show.ts";
import { machines, type MachineRow } from "../state.ts";
import { isBelowFloor } from "../../../old-data/floor.ts";

interface AgentRelease {
  readonly version: string;
  readonly level: number;
}

export const minute = 60_000;
export const sha = (text: string): string => hash("sha256", text);
export const member = memberOf("n1");

export const fleetWith = (rule = 'approval = "automatic"', nodeClass = "", artifact = "debian:12"): string => `
[networks.lab]
static = { subnet = "10.0.0.0/24", first = "10.0.0.100", last = "10.0.0.119" }
[disk_policies.ssd]
root = { rotational = false }
[profiles.debian]
system = { driver = "image", artifact = "${artifact}" }
disk_policy = "ssd"
network = "lab"
[classes.worker]
profile = "debian"
${nodeClass}
[rules.lab]
match = { serial = "<glob> LAB-*" }
class = "worker"
name = "worker-{n}"
${rule}
`;

export const withRootDisk = (facts: MachineInventory, change: Partial<MachineInventory["disks"][number]>): MachineInventory => ({
  ...facts,
  disks: facts.disks.map((disk, at) => (at === 0 ? { ...disk, ...change } : disk)),
});
export const someData = { content: { state: "data", table: "gpt", signatures: [] } } as const;

/** Reading a file takes longer than most tests. */
const declarations = new Map<string, readonly DomainEvent[]>();

export class MachineBench {
  readonly rules: RulesBench;
  readonly world: RulesBench["world"];
  readonly log: { readonly event: DomainEvent; readonly actor: Identity }[] = [];
  now = 1_000_000;
  #drawn = 0;

  constructor(fleet = fleetWith(), uses = 100, members = 1) {
    this.rules = readyCluster(members);
    this.world = this.rules.world;
    addArtifact(this.rules, "debian", "12", "a");
    addArtifact(this.rules, "debian", "13", "b");
    const known = declarations.get(fleet);
    if (known === undefined) declarations.set(fleet, this.apply(fleet));
    else this.record(known, operator);
    this.addToken("image", uses);
  }

  apply(fleet: string): readonly DomainEvent[] {
    const done = applyText(this.rules, fleet, true);
    if ("rejected" in done) throw new Error(done.message);
    this.#wake(done.events);
    return done.events;
  }

  addToken(secret: string, uses = 100): void {
    this.do(CreateImageToken.of(tokenIdOf(sha(secret)), { hash: sha(secret), uses, ttlMs: 60 * minute }));
  }

  /** Decides and applies a command, and then all that the controller makes of it. */
  do(command: Command, actor: Identity = operator): Done | Rejection {
    const type = registry.command(command.type);
    if (type?.roles.includes(actor.role) !== true) throw new Error(`${actor.role} may not issue ${command.type}`);
    const decision = type.decide(this.world, command, { actor, at: this.now, bits: this.draw().slice(0, 32) });
    if ("rejected" in decision) return decision;
    this.record(decision.events, actor);
    return (decision.answer as { readonly refused?: Rejection } | undefined)?.refused ?? decision;
  }

  record(events: readonly DomainEvent[], actor: Identity = member): void {
    if (events.length === 0) return;
    this.world.apply(events, { actor, at: this.now });
    this.log.push(...events.map((event) => ({ event, actor })));
    this.#wake(events);
  }

  pass(ms: number): void {
    this.now += ms;
    this.#wake([]);
  }

  draw(): string {
    return sha(String(++this.#drawn));
  }

  /** Number `n`, or these facts. It is off. */
  box(facts: number | MachineInventory = 1): Box {
    return new Box(this, typeof facts === "number" ? anInventory(facts) : facts);
  }

  #wake(events: readonly DomainEvent[]): void {
    const changed = new Set(events.map(({ type, id }) => `${registry.nounOf(type)?.name}/${id}`));
    const wakeup = { changed, due: this.world.due(this.now), sweep: events.some(({ type }) => type === "ClusterRecovered") };
    for (const command of machineController.reconcile(this.world, wakeup, this.now)) this.do(command, member);
  }
}

/** Each method is one call, and gives the reason of its refusal or "ok". */
export class Box {
  facts: MachineInventory;
  name = "m-none";
  key = "";
  token = "";
  /** Its image can test it. */
  canTest = false;
  file: { readonly plan: string | null; readonly system: string | null } = { plan: null, system: null };
  readonly #bench: MachineBench;
  #boot = "";
  #sequence = 0;

  constructor(bench: MachineBench, facts: MachineInventory) {
    this.#bench = bench;
    this.facts = facts;
  }

  get row(): MachineRow {
    return this.#bench.world.get(machines, this.name)!.row;
  }

  get shown(): MachineShown {
    return showMachine(this.#bench.world, this.#bench.world.get(machines, this.name)!, this.#bench.now);
  }

  get order(): NextOrder {
    return nextOrder(MachineTx.toRead(this.#bench.world, this.name, this.#bench.now));
  }

  get #ofPlan() {
    return { key: this.key, plan: this.row.plan?.digest ?? this.row.finished ?? sha("none") };
  }

  /** An operator's command for this machine. */
  ask(command: { of(id: string, fields: never): Command }, fields: object = {}): string {
    return outcome(this.#bench.do(command.of(this.name, fields as never)));
  }

  announce(secret = "image"): string {
    const fields = {
      hash: sha(secret),
      key: this.key,
      identity: this.facts.identity,
      boot: "b",
      address: "192.0.2.1",
      canTest: this.canTest,
    };
    const done = this.#bench.do(commands.AnnounceMachine.of(tokenIdOf(sha(secret)), fields), member);
    if (!("rejected" in done)) this.name = (done.answer as { readonly machine: string }).machine;
    return outcome(done);
  }

  sendFacts = (): string => this.#call(commands.RecordMachineFacts.of(this.name, { key: this.key, facts: this.facts }));

  /** A new boot announces itself and sends its facts. */
  bootImage(secret = "image"): string {
    this.key = this.#bench.draw();
    const announced = this.announce(secret);
    return announced === "ok" ? this.sendFacts() : announced;
  }

  takeToken(): string {
    const nonce = this.#bench.draw().slice(0, 32);
    const done = this.#bench.do(commands.IssueInstallToken.of(this.name, { ...this.#ofPlan, nonce, hash: sha(nonce) }), member);
    if (!("rejected" in done)) this.token = (done.answer as { readonly nonce: string }).nonce;
    return outcome(done);
  }

  begin(fields: object = {}): string {
    const disk = this.row.plan?.wipes[0]?.id ?? null;
    return this.#call(commands.BeginInstall.of(this.name, { ...this.#ofPlan, hash: sha(this.token), disk, ...fields }));
  }

  start = (): string => [this.takeToken(), this.begin()].find((result) => result !== "ok") ?? "ok";
  step = (step: string): string => this.#call(commands.StartInstallStep.of(this.name, { ...this.#ofPlan, step }));
  failStep = (final = false): string =>
    this.#call(commands.FailInstallStep.of(this.name, { ...this.#ofPlan, step: "write", error: "no\n\u001B space", final }));

  certify(agentKey = sha(`agent ${this.token}`), hostKey?: string): string {
    const { plan } = this.row;
    const result = this.#call(commands.CertifyMachineAgent.of(this.name, { ...this.#ofPlan, agentKey, hostKey }));
    if (result === "ok" && plan?.action === "install") this.file = { plan: plan.digest, system: systemDigest(plan.system) };
    return result;
  }

  receipt(fields: object = {}): string {
    const { plan } = this.row;
    const written = { disk: plan?.wipes[0]?.id ?? "", system: plan?.action === "install" ? systemDigest(plan.system) : null };
    return this.#call(commands.CompleteInstall.of(this.name, { ...this.#ofPlan, ...written, ...fields }));
  }

  /** Carries out the plan that it is given. */
  carryOut(): string {
    const started = this.start();
    if (started !== "ok") return started;
    this.certify();
    return this.receipt();
  }

  /** The system boots, and its agent reports. */
  bootSystem(release?: AgentRelease): string {
    this.#boot = this.#bench.draw().slice(0, 8);
    this.contact("lost");
    const node = this.row.assignment?.node ?? "none";
    const result = this.report(release);
    const since = this.#bench.world.get(agents, node)?.row.handover ?? null;
    if (since !== null) this.#bench.do(CompleteHandover.of(node, { since }), member);
    return result;
  }

  /** The agent's receipts: it runs nothing, and obeys its duty. */
  report(release?: AgentRelease): string {
    const node = this.row.assignment?.node ?? "none";
    const actor = { name: node, role: "agent" } as const;
    const stamp = { epoch: { generation: 1, index: this.#bench.world.index }, boot: this.#boot, sequence: ++this.#sequence };
    const obeys = this.#bench.world.get(agents, node)?.row.since.index ?? null;
    const state = { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys, ...release };
    this.#bench.do(ReportAgent.of(node, { stamp, state }), actor);
    this.contact("reachable");
    if (isBelowFloor(state.level)) return "ok";
    return outcome(
      this.#bench.do(
        commands.ReportMachine.of(this.name, { stamp, state: { ...this.file, facts: this.facts, fault: null } }),
        actor,
      ),
    );
  }

  contact(contact: "reachable" | "suspected" | "lost"): void {
    const node = this.row.assignment?.node ?? "none";
    for (const next of contact === "lost" ? (["suspected", "lost"] as const) : [contact])
      this.#bench.do(RecordAgentContact.of(node, { contact: next, names: [node], asOf: this.#bench.world.index }), member);
  }

  /** From off to active. */
  activate(): this {
    this.bootImage();
    this.carryOut();
    this.facts = withRootDisk(this.facts, someData);
    this.bootSystem();
    if (this.row.phase !== "active") throw new Error(`${this.name} is ${this.row.phase}: ${this.shown.waits?.for}`);
    return this;
  }

  /** It finishes its drain, falls silent and boots the image. */
  returnToImage(secret = "image"): string {
    this.report();
    this.contact("suspected");
    return this.bootImage(secret);
  }

  #call(command: Command): string {
    return outcome(this.#bench.do(command, member));
  }
}

export const outcome = (done: Done | Rejection): string => ("rejected" in done ? done.reason : "ok");
