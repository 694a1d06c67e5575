/**
 * The market in a modelled cloud, with the real controllers of machines and of pools. Members have the names n1, n2, …, each in the next
 * zone. A machine joins `bootMs` after the vendor has accepted it, and its agent obeys drains and shutdowns.
 */
import { agentController } from "@aether/core/internal/cluster/agent/controller";
import { agents } from "@aether/core/internal/cluster/agent/state";
import {
  DescribeInstance,
  RecordGone,
  RecordInstance,
  RefuseInstance,
} from "@aether/core/internal/cluster/cloud-instance/commands";
import { cloudInstances, deletedByLeader } from "@aether/core/internal/cluster/cloud-instance/state";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { parseClusterFile, redactConfiguration } from "@aether/core/internal/config/cluster-file";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { PlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import type { Call } from "@aether/core/internal/maintenance/provisioning/plan";
import { firstMembers, initialise, memberOf, RulesBench } from "@aether/core/internal/testing/rules-bench";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { hash } from "node:crypto";
import { makeLog } from "../../../base/process/log.ts";
import { fromPure, type NodeController } from "../../../cluster/runner/controller.ts";
import type { AuctionPorts } from "../../../workloads/scheduler/controller.ts";
import { Market } from "../../../workloads/scheduler/testing/market.ts";
import { nothing, withReceipts, type Outcome } from "../calls.ts";
import { cloudInstanceController, type CloudConnection } from "../controller.ts";
import { placesIn } from "../pools.ts";
import { nodeScalingController } from "../scaling-controller.ts";
import { serviceController } from "../../../delivery/deployments/service-controller.ts";
import { cloudDisk } from "@aether/core/internal/storage/cloud-disk/cloud-disk";
import { findDiskCall } from "@aether/core/internal/storage/cloud-disk/review";
import { cloudDisks, isMounted } from "@aether/core/internal/storage/cloud-disk/state";
import { diskMoveController } from "../../../storage/migration/disk-moves.ts";
import { serveDisk } from "../../../storage/migration/testing/cloud-site.ts";
import { generationController } from "@aether/core/internal/cluster/generation/controller";

export interface VendorMachine {
  readonly node: string;
  readonly attempt: number;
  readonly zone: string;
  readonly size: string;
  readonly madeAt: number;
  deletedAt?: number;
}

/** What the vendor does with an order. A `dud` runs, and never joins. */
export type Launch = "boots" | "dud" | "Capacity" | "Quota";

const memoryGiB: Readonly<Record<string, number>> = { small: 4, medium: 8, large: 32 };
/** What can be reserved of a `medium` machine. */
export const mediumRoomGiB = 8 * 0.96 * 0.9;
const zones = ["r-a", "r-b", "r-c"];
const leader = memberOf("n1");
const head = `[cluster]\nname = "home"\n[security]\ncluster_secret = "long-enough"
[cloud]\nprovider = "gcp"\nregion = "r"\ninstance_type = "medium"\nzones = ${JSON.stringify(zones)}\n`;

export function configurationOf(more: string) {
  const parsed = parseClusterFile(head + more, { env: {}, readSecret: () => undefined });
  if (!("ok" in parsed)) throw new Error(JSON.stringify(parsed));
  return redactConfiguration(parsed.ok);
}

export class PoolMarket extends Market {
  readonly machines = new Map<string, VendorMachine>();
  bootMs = 60_000;
  launch: (order: Pick<VendorMachine, "zone" | "size">) => Launch = () => "boots";
  /** Called for each agent that has joined, before it bids. */
  onJoin = (_name: string): void => undefined;
  #reconnect = (): void => undefined;

  /** `file`: the rest of the cluster file after `[cloud]`. */
  constructor(file: string, membersWithAgents = 1) {
    super();
    for (const [at, { name }] of firstMembers(3).entries()) {
      const place = { zone: zones[at] ?? "", size: "medium" };
      this.machines.set(`${name}-1`, { node: name, attempt: 1, ...place, madeAt: 0 });
      this.must("AdoptInstance", name, { attempt: 1, ...place, instance: `${name}-1`, address: "192.0.2.7:7400" });
      this.must("DescribeInstance", name, { instance: `${name}-1`, zone: place.zone, spot: false });
      if (at < membersWithAgents) this.join(name, offerOf("medium"));
    }
    for (const [size, gib] of Object.entries(memoryGiB))
      this.must("RecordMachineSize", size, { cpus: 4, memoryMiB: gib * 1_024, disksMax: 2, diskKind: "pd" }, leader);
    this.configure(file);
  }

  configure(file: string): void {
    this.must("ConfigureCluster", "home", {
      configuration: configurationOf(file),
      replaces: theCluster(this.world)?.row.configurationIndex ?? 0,
    });
    this.#reconnect();
  }

  /** The agents' machines that the vendor bills. */
  get billed(): readonly VendorMachine[] {
    return [...this.machines.values()].filter(({ node, deletedAt }) => deletedAt === undefined && node.startsWith("a"));
  }

  /** The provider's agents that have not left. */
  get agents(): readonly string[] {
    return ["staying", "leaving"].flatMap((key) => this.world.by(agents, "managed", key).map(({ id }) => id));
  }

  /** Another member leads, and so every controller loses its memory. */
  changeLeader(): void {
    const term = this.store.role.term + 1;
    this.store.become("follower", term);
    this.store.become("leader", term + 1);
    this.store.announce([]);
  }

  /** It returns when the leader has noticed, and the fence is proven. */
  async deleteMachine(node: string): Promise<void> {
    for (const machine of this.machines.values()) if (machine.node === node) machine.deletedAt ??= this.clock.now();
    await this.contact(node, "lost");
    const isMember = this.world.get(cloudInstances, node)?.row.agent === undefined;
    if (isMember) this.must("RecordContact", node, { contact: "lost" }, leader);
    await this.pass(45_000);
    for (let step = 0; step < 3; step++) this.must("ReviewFences", node, { names: [node] }, leader);
  }

  override reportAgent(name: string, more: object = {}): void {
    super.reportAgent(name, { version: "0.9.0", level: 9, ...more });
  }

  override apply(events: readonly DomainEvent[]): void {
    // The market begins a generation at once. Here the real controller does, when the first agent is expected.
    if (events[0]?.type === "GenerationBegun" && this.world.count(agents) === 0) return;
    const nodes = events.map(({ type, id }) => (type.startsWith("Agent") ? id : this.world.get(placements, id)?.row.node));
    super.apply(events);
    for (const id of new Set(events.flatMap((event) => (event.type.startsWith("CloudDisk") ? event.id : []))))
      this.clock.after(100, () => this.#serveDisk(id));
    for (const node of new Set(nodes))
      if (node !== undefined && this.#isOrderedToStop(node)) this.clock.after(100, () => this.#confirmStop(node));
  }

  protected override createWorld(): PlainWorld {
    const bench = new RulesBench();
    bench.now = 0;
    const members = firstMembers(3).map((each) => ({ ...each, address: `192.0.2.7:${7400 + each.member}` }));
    bench.try({ ...initialise(3), members, provider: "gcp", configuration: configurationOf("") });
    for (const { name, member } of firstMembers(3)) bench.try({ type: "AdmitNode", id: name, member }, leader);
    bench.try({ type: "MarkClusterReady", id: "home" });
    return bench.world;
  }

  protected override moreControllers(ports: AuctionPorts): readonly NodeController[] {
    const machines = cloudInstanceController({
      cluster: { name: "home" },
      node: "n1",
      cloud: { connect: async () => this.#connect(), onChange: (changed) => this.subscribe(changed) },
      gateway: { barrier: async () => 1 },
      clock: this.clock,
      log: makeLog(
        (line) => /fleet-(?:failed|refused)/.test(line) && this.logged.push(line),
        () => new Date(0),
      ),
    });
    const ofDisks = cloudDisk.controller === undefined ? [] : [fromPure(cloudDisk.controller)];
    return [
      machines,
      nodeScalingController(ports),
      fromPure(agentController),
      fromPure(generationController),
      serviceController,
      diskMoveController(ports),
      ...ofDisks,
    ];
  }

  /** The runner may start before this class's fields exist. */
  subscribe(changed: () => void): () => void {
    this.clock.immediate(() => (this.#reconnect = changed));
    return () => undefined;
  }

  #serveDisk(id: string): void {
    const disk = this.world.get(cloudDisks, id);
    const isAtRest = disk !== undefined && isMounted(disk.row) && findDiskCall(this.world, disk.row) === null;
    if (disk !== undefined && !isAtRest) serveDisk(this, disk, "pd");
  }

  #isOrderedToStop(node: string): boolean {
    const row = this.world.get(agents, node)?.row;
    if (row === undefined || row.left || row.report?.state.obeys === row.since.index) return false;
    return (row.duty === "draining" && !row.evacuating) || row.duty === "shutting-down";
  }

  #confirmStop(node: string): void {
    if (this.#isOrderedToStop(node) && !this.box(node).silent)
      this.reportAgent(node, { obeys: this.world.get(agents, node)?.row.since.index });
  }

  #connect(): CloudConnection {
    const settings = parseCloudSettings(theCluster(this.world)?.row.configuration);
    if (settings === null) throw new Error("the cluster is in no cloud");
    return {
      settings: { ...placesIn(settings), healAfterMs: settings.healAfterMs },
      specDigest: () => "digest",
      agentTokenHash: ({ node, attempt }) => hash("sha256", `${node}-${attempt}`),
      call: async (call) => this.#call(call),
      tasks: [],
      close: async () => undefined,
    };
  }

  #call(call: Call): Outcome {
    const { node, attempt } = call;
    const instance = `${node}-${attempt}`;
    if (call.call === "ensure") return this.#ensure(call);
    const machine = this.machines.get(instance);
    if (machine === undefined || machine.deletedAt !== undefined)
      return { ...nothing, observation: { instance, state: "absent", address: "", isWitnessed: true } };
    if (call.call !== "delete") return { ...nothing, observation: { instance, state: "running", address: "10.0.0.9:7400" } };
    machine.deletedAt = this.clock.now();
    return withReceipts(RecordGone.of(node, { attempt, how: deletedByLeader }));
  }

  #ensure({ node, attempt, zone, size }: Extract<Call, { call: "ensure" }>): Outcome {
    const instance = `${node}-${attempt}`;
    if (!this.machines.has(instance)) {
      const launch = this.launch({ zone, size });
      if (launch === "Capacity" || launch === "Quota")
        return withReceipts(
          RefuseInstance.of(node, { attempt, tag: launch, code: `No${launch}`, requestId: "", message: "refused" }),
        );
      const machine = { node, attempt, zone, size, madeAt: this.clock.now() };
      this.machines.set(instance, machine);
      if (launch === "boots") this.clock.after(this.bootMs, () => this.#boot(machine));
    }
    return withReceipts(
      RecordInstance.of(node, { attempt, step: "accepted", instance }),
      DescribeInstance.of(node, { instance, zone, spot: false }),
    );
  }

  #boot({ node, size, deletedAt }: VendorMachine): void {
    const token = this.world.get(cloudInstances, node)?.row.agent?.hash;
    if (
      deletedAt !== undefined ||
      !this.try({ type: "JoinAgent", id: node, hash: token, key: token, address: "10.0.0.9" }, leader).ok
    )
      return;
    this.addBox(node, offerOf(size));
    this.onJoin(node);
    this.reportAgent(node);
  }
}

const offerOf = (size: string) => ({
  cpuMillis: { total: 4_000, outside: 0 },
  memoryBytes: { total: Math.round((memoryGiB[size] ?? 0) * 0.96 * GiB), outside: 0.25 * GiB },
});
