/**
 * A cluster of three in a cloud's fake, its rows decided by the real rules, and leaders' executors over it: any of them may be deposed without
 * knowing it, killed between two requests, or cut off, as `steps` of a test say.
 */
import { clusterLabels, labelKeys } from "@aether/cloud/internal/contract/labels";
import type { CloudProvider, Labels, MachineSpec } from "@aether/cloud/internal/contract/provider";
import { specDigest } from "@aether/cloud/internal/contract/derivation";
import type { FaultPlan } from "@aether/cloud/internal/testing/http-fake";
import type { VirtualClock } from "@aether/cloud/internal/testing/virtual-clock";
import type { ProvisioningSettings } from "@aether/core/internal/maintenance/provisioning/plan";
import { cloudInstances, type CloudInstanceRow } from "@aether/core/internal/cluster/cloud-instance/state";
import { isRejection, reject, type Command } from "@aether/core/internal/kernel/command";
import { makePlainWorld, type PlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { members as memberTable, type NodeRow } from "@aether/core/internal/cluster/member/state";
import { registry } from "@aether/core/internal/registry";
import { memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import type { Answer } from "@aether/store/internal/types";
import { make as redact } from "effect/Redacted";
import { makeLog, type Log } from "../../../base/process/log.ts";
import type { Joins } from "../../../cluster/enrollment/joins.ts";
import { EnrollmentFailed, type EnrollOptions } from "../../../cluster/enrollment/provisioner.ts";
import { ask } from "../../../cluster/provider/ask.ts";
import { makeCall, placesBeside } from "../calls.ts";
import type { Cloud, PeriodicTask } from "../executor.ts";
import { offerProgram, withRecordedProgram } from "../program-offer.ts";
import { SteppedLeader } from "./stepped-leader.ts";
import { findWitness } from "@aether/core/internal/maintenance/provisioning/silent-nodes";
import { shareList } from "../shared-list.ts";

/** What a vendor's fake shows of itself. */
export interface Vendor {
  readonly provider: "hetzner" | "aws" | "gcp" | "azure";
  readonly clock: VirtualClock;
  readonly client: (plan?: FaultPlan) => CloudProvider;
  readonly machine: MachineSpec;
  /** Labels of all instances that are not ended or about to be, straight from the vendor's books. */
  readonly living: () => readonly Labels[];
  readonly made: () => number;
  readonly isRunning: (instance: string) => boolean;
  /** It ends behind everybody's back. */
  readonly destroy: (node: string) => void;
  readonly violations: () => readonly string[];
}

export const cluster = { id: "0123456789abcdef0123456789abcdef", name: "conform" };
const names = ["n1", "n2", "n3"];
const runningMs = 600_000;

export class FleetWorld {
  readonly world: PlainWorld = makePlainWorld(registry);
  readonly vendor: Vendor;
  readonly joins: Joins;
  readonly lines: string[] = [];
  readonly settings: ProvisioningSettings;
  /** Whom a quorum follows. */
  leader = 1;
  term = 1;
  /** Of the program that the leader runs. */
  programDigest = "a".repeat(64);
  /** Nodes that nobody can reach though their machines run. */
  readonly cutOff = new Set<string>();
  /** Whether their daemons answer all the same when they are dialled. */
  isAwake = false;
  /** "node/attempt" of machines that got their certificate. */
  readonly #enrolled = new Set<string>();
  readonly #log: Log;

  constructor(vendor: Vendor, joins: Joins, settings: ProvisioningSettings) {
    this.vendor = vendor;
    this.joins = withRecordedProgram(joins, this.world);
    this.settings = settings;
    this.#log = makeLog(
      (line) => this.lines.push(line),
      () => new Date(vendor.clock.now()),
    );
  }

  /** As bootstrap does: makes the machines, and hands them over to the log. */
  async begin(): Promise<void> {
    const { provider, machine } = this.vendor;
    const client = this.vendor.client();
    const members = names.map((name, at) => ({ name, member: at + 1, address: `10.0.0.${at + 1}:7600` }));
    this.submitAs({
      type: "InitialiseCluster",
      id: cluster.name,
      clusterId: cluster.id,
      size: 3,
      provider,
      configuration: {},
      members,
    });
    for (const { name, member } of members) this.submitAs({ type: "AdmitNode", id: name, member });
    this.submitAs({ type: "MarkClusterReady", id: cluster.name });
    const place = { zone: this.settings.zones[0] ?? "", size: machine.size };
    for (const { name, address } of members) {
      const asked = await ask(client.compute.ensure(this.joins.specOf({ node: name, attempt: 1, ...place })), never);
      if (!asked.ok) throw new Error(asked.error.message);
      this.#enrolled.add(`${name}/1`);
      const instance = asked.value.instance.id;
      this.submitAs({ type: "AdoptInstance", id: name, attempt: 1, ...place, instance, address });
    }
    this.vendor.clock.advance(runningMs);
  }

  submitAs(input: Command, actor = memberOf("n1")): Answer {
    const type = registry.command(input.type);
    if (type === undefined) throw new Error(`there is no command ${input.type}`);
    const command = type.parse(input);
    if ("rejected" in command) throw new Error(JSON.stringify(command));
    const as = type.roles.includes("operator") ? operator : { ...actor, name: ownNamed.has(input.type) ? input.id : actor.name };
    const decision = type.decide(this.world, command, { actor: as, at: this.vendor.clock.now(), bits: "0".repeat(32) });
    if (isRejection(decision)) return { ok: false, rejection: decision, leader: this.leader };
    if (decision.events.length > 0) this.world.apply(decision.events, { at: this.vendor.clock.now(), actor: as });
    const { index } = this.world;
    return { ok: true, index, version: 1, changed: decision.events.length > 0, replayed: false, answer: decision.answer };
  }

  /** Taken while member `id` leads. */
  submit(command: Command, id: number): Answer {
    if (this.leader === id) return this.submitAs(command, memberOf(`n${id}`));
    return { ok: false, rejection: reject("no_leader", "deposed", "wait"), leader: this.leader };
  }

  /** The executor of member `id`, in a process of its own. `knows`: whether it has heard of its own deposition. */
  executor(id: number, plan?: FaultPlan, knows: () => boolean = () => true, client = this.vendor.client(plan)): SteppedLeader {
    const { vendor, joins, world } = this;
    const { compute } = client;
    let lastTerm = this.term;
    const believes = (): boolean => {
      if (this.leader === id) lastTerm = this.term;
      return this.leader === id || (!knows() && lastTerm > 0);
    };
    const dialAt = (address: string): string => address;
    const hasOtherPlace = placesBeside(world, this.settings);
    const isAwake = (): Promise<boolean> => Promise.resolve(this.isAwake);
    const witnessFor = (node: string) => findWitness(world, node);
    const findListed = shareList({ cluster: cluster.name, world, compute, now: () => vendor.clock.now() });
    const parts = { compute, joins, enrol: this.#enrol, seeds: () => [], dialAt, hasOtherPlace, isAwake, witnessFor, findListed };
    const cloud: Cloud = {
      settings: this.settings,
      specDigest: (who) => specDigest(joins.specOf(who)),
      agentTokenHash: joins.agentTokenHash,
      offerProgram: (who) => offerProgram(joins, world, this.programDigest, who),
      call: (call, signal) => makeCall(parts, call, signal),
      tasks: this.tasks(client, id),
      listTasks: this.listTasks(client),
    };
    const submit = (command: Command) => Promise.resolve(this.submit(command, id));
    const caughtUp = (): Promise<boolean> => {
      this.onCaughtUp();
      return Promise.resolve(this.leader === id);
    };
    const termLed = () => (believes() ? lastTerm : null);
    return new SteppedLeader({ cluster, world, cloud, submit, caughtUp, log: this.#log, now: vendor.clock.now }, termLed);
  }

  /** Between a plan and its calls: what others have written meanwhile is applied here. */
  onCaughtUp: () => void = () => undefined;
  /** What the leader does beside the machines; none unless a test says so. */
  tasks: (client: CloudProvider, id: number) => readonly PeriodicTask[] = () => [];
  listTasks: (client: CloudProvider) => () => readonly PeriodicTask[] = () => () => [];

  rowOf(node: string): CloudInstanceRow | undefined {
    return this.world.get(cloudInstances, node)?.row;
  }

  nodes(): readonly NodeRow[] {
    return [...this.world.all(memberTable)].map(({ row }) => row).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** With the token of that machine's user data. Says whether it is on duty then. */
  joinAgent(node: string, attempt = this.rowOf(node)?.attempt ?? 1): boolean {
    const hash = this.joins.agentTokenHash({ node, attempt });
    if (!this.submitAs({ type: "JoinAgent", id: node, hash, key: hash, address: "10.0.1.1" }).ok) return false;
    const stamp = { epoch: { generation: 1, index: this.world.index }, boot: "first", sequence: 1 };
    const state = { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys: null };
    return this.submitAs({ type: "ReportAgent", id: node, stamp, state }, { role: "agent", name: node }).ok;
  }

  /** What is wrong at the vendor's, at any moment. */
  wrongs(): readonly string[] {
    const living = this.vendor.living();
    const mine = clusterLabels(cluster.name);
    const bare = living.filter((labels) => Object.entries(mine).some(([key, value]) => labels[key] !== value));
    const nodes = living.map((labels) => labels[labelKeys.node]);
    const twice = nodes.filter((node, at) => nodes.indexOf(node) !== at);
    return [
      ...twice.map((node) => `${node} has two machines`),
      ...bare.map(() => "one without labels"),
      ...this.vendor.violations(),
    ];
  }

  /** Daemons on running machines join and are heard; others fall silent. */
  live(): void {
    for (const { name, address, contact, member, left } of this.nodes()) {
      const row = this.rowOf(name);
      if (left || row === undefined) continue;
      const runs = row.id !== null && this.vendor.isRunning(row.id) && this.#enrolled.has(`${name}/${row.attempt}`);
      const isUp = runs && !this.cutOff.has(name);
      if (isUp && address === null) this.submitAs({ type: "JoinNode", id: name, address: "10.0.0.9:7600" });
      else if (isUp && contact === "lost" && row.attempt > 1)
        this.submitAs({ type: "RejoinNode", id: name, member, verdict: "wiped", address: "10.0.0.9:7600" });
      const current = this.nodes().find((node) => node.name === name);
      if (isUp && current?.duty === "joining") this.submitAs({ type: "AdmitNode", id: name, member: current.member });
      if (current?.address !== null) this.submitAs({ type: "RecordContact", id: name, contact: isUp ? "reachable" : "lost" });
    }
  }

  readonly #enrol = async ({ joinFile, signal = never }: Pick<EnrollOptions, "joinFile" | "signal">): Promise<"enrolled"> => {
    const id = this.rowOf(joinFile.node)?.id ?? "";
    if (!this.vendor.isRunning(id)) throw new EnrollmentFailed("unreachable", "nothing answers");
    this.#enrolled.add(`${joinFile.node}/${joinFile.attempt}`);
    await this.vendor.clock.sleep(100, signal);
    return "enrolled";
  };
}

const never = new AbortController().signal;
/** Said by a node of itself. */
const ownNamed: ReadonlySet<string> = new Set(["JoinNode", "RejoinNode"]);

export const joinsGiven = (machine: MachineSpec, zoneOf: (zone: string) => string | undefined) => ({
  cluster,
  secret: redact("fleet-test-secret-0123456789abcdef"),
  settings: { nodePort: 7600, bundleUrl: null },
  machineOf: ({ zone, size }: { readonly zone: string; readonly size: string }): MachineSpec => {
    const at = zoneOf(zone);
    return { ...machine, size, ...(at === undefined ? {} : { zone: at }) };
  },
  daemon: {},
  files: { backupToken: null, providerEnv: null },
});
