/** The rollouts of a run: gives each host an operating system, puts operator and rules together, and leads through the checks at the end. */
import { disruptionOf } from "@aether/core/internal/cluster/disruption/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { nodeSystems, rollouts, systemIdOf } from "@aether/core/internal/maintenance/rollout/state";
import { hostDeployments } from "@aether/core/internal/metal/objects/state";
import type { Work } from "@aether/node/internal/agent/ports";
import type { RolloutsPlan } from "../../plan/maintenance.ts";
import { Scene } from "../cluster/agents/scene.ts";
import type { HostWork, SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import { strikeLeader } from "../fencing/faults.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { Host, type HostParts } from "./host.ts";
import { RolloutOperator } from "./operator.ts";
import { findHost, RolloutRules, targetsOf } from "./rules.ts";
import { deploymentName, Systems } from "./systems.ts";

type Must = (rule: string, wrong: () => readonly string[]) => Promise<void>;

const idle: Work = { obey: () => undefined, observe: () => ({ running: [], states: {} }) };
/** Good systems that the operator may need after the faults. One may still meet a host that is silent, or on an earlier trial. */
const deploymentsMax = 4;

export class Rollouts {
  readonly #scene: Scene;
  readonly #workloads: Workloads;
  readonly #hosts: Host[] = [];
  readonly #parts: HostParts;
  readonly #rules: RolloutRules;
  readonly #operator: RolloutOperator;

  /** Call it after the fences are set up, since it wraps their devices, and before the first member starts. */
  constructor(workloads: Workloads, plan: RolloutsPlan) {
    const { cluster } = workloads.scene;
    const scene = new Scene(cluster, workloads.scene.plan);
    const systems = new Systems(cluster.plan.seed);
    this.#scene = scene;
    this.#workloads = workloads;
    this.#rules = new RolloutRules(scene, this.#hosts);
    this.#operator = new RolloutOperator(scene, plan, systems, this.#hosts);
    this.#parts = {
      scene,
      plan,
      systems,
      onTrial: (host, order) => cluster.observe(() => this.#rules.onTrial(host, order)),
      onConfirm: (host) => cluster.observe(() => this.#rules.onConfirm(host)),
    };
    this.#addResets();
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#scene.counts;
  }

  /**
   * Builds the work of one process of a host's agent. The hosts of members carry no workloads, because a simulated fence of a member stops
   * only the member, and not its host.
   */
  readonly workOf = (simHost: SimHost, process: WorkHost): HostWork => {
    const host = this.#hosts.find((each) => each.simHost === simHost) ?? new Host(simHost, this.#parts);
    if (!this.#hosts.includes(host)) this.#hosts.push(host);
    const inner = host.member === undefined ? this.#workloads.workOf(simHost, process) : { work: idle, topics: new Map() };
    return { ...inner, work: host.executor(inner.work, process) };
  };

  start(): void {
    const { cluster } = this.#scene;
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      for (const event of events)
        if (/^(Operation|Target|Rollout|Power|Node(?!System))/.test(event.type)) this.#recordEvent(event, index);
      if (events.some(({ type }) => /^Target(?!Reported)/.test(type))) strikeLeader(this.#scene, this.#parts.plan, "Target");
      cluster.observe(() => this.#rules.committed(events));
    };
    this.#operator.start();
    this.#scene.beforeEnd(Infinity, () => this.#attend());
  }

  /** `must` lets time pass until the list is empty. All hosts that live have power. */
  async conclude(must: Must): Promise<void> {
    const { rows } = this.#scene;
    const versionOf = (): number => rows.get(hostDeployments, deploymentName)?.index ?? 0;
    for (let left = deploymentsMax; ; left--) {
      await this.#awaitEnd(must);
      if (left === 0 || !this.#needsPerson()) break;
      const before = versionOf();
      await must("a healed quorum works again", () => (versionOf() > before ? [] : (this.#operator.deploy(), ["a deployment"])));
    }
    await must("no machine is forgotten", () => [...this.#underWay(), ...this.#lacking().map(({ simHost }) => simHost.label)]);
    await must("a host ends in its old or its confirmed system", () => [
      ...this.#living().flatMap(({ simHost, isOnTrial, running }) => (isOnTrial ? `${simHost.label} tries ${running}` : [])),
      ...(disruptionOf(rows) === undefined ? [] : ["the disruption budget is held"]),
    ]);
  }

  /** The time limit is for each target, since a whole rollout may take longer. */
  async #awaitEnd(must: Must): Promise<void> {
    const ended = (): number => this.counts["TargetEnded"] ?? 0;
    for (let left = 50; left > 0 && this.#underWay().length > 0; left--) {
      const before = ended();
      await must("a rollout goes on under any leader", () => (ended() > before ? [] : this.#underWay()));
    }
  }

  /** The rollout in progress and its targets, in words. Empty when there is none. */
  #underWay(): readonly string[] {
    const { rows } = this.#scene;
    const id = this.#operator.operation?.id ?? "";
    const state = rows.get(rollouts, deploymentName)?.row.state;
    if (state !== "requested" && state !== "rolling") return [];
    return [`${id} is ${state}`, ...targetsOf(rows, id).map((one) => `${one.node} is ${one.state} after ${one.step}`)];
  }

  /**
   * Whether the operator must deploy again: the rollout has stopped, or a host lacks the desired system because that is bad or the host was
   * skipped. Any other host gets its system by itself.
   */
  #needsPerson(): boolean {
    const { rows } = this.#scene;
    const isSkipped = ({ simHost }: Host): boolean => {
      const last = rows.get(nodeSystems, simHost.name)?.row.last;
      return last?.system === this.#desired() && last.outcome !== "done";
    };
    if (rows.get(rollouts, deploymentName)?.row.state !== "following") return true;
    return this.#lacking().some((host) => this.#parts.systems.isBad(this.#desired()) || isSkipped(host));
  }

  #desired(): string {
    const system = this.#scene.rows.get(hostDeployments, deploymentName)?.row.system;
    return system === undefined ? "" : systemIdOf(system);
  }

  /** The hosts that own their node's name now. `#lacking` are those of them that have not confirmed the desired system. */
  #living = (): readonly Host[] =>
    this.#hosts.filter((host) => findHost(this.#scene.rows, this.#hosts, host.simHost.name) === host);
  #lacking = (): readonly Host[] => this.#living().filter(({ confirmed }) => confirmed !== this.#desired());

  #attend(): void {
    this.#operator.attend();
    this.#scene.cluster.world.after(3_000, null, "attend", () => this.#attend());
  }

  /** Adds the action `reset` to the simulated fence devices, which otherwise only cut power. */
  #addResets(): void {
    const { cluster } = this.#scene;
    const { switchesOf } = cluster;
    if (switchesOf === undefined) return;
    cluster.switchesOf = (process) => async (node, level, signal) => {
      const device = await switchesOf(process)(node, level, signal);
      const reset = async (): Promise<void> => {
        this.#scene.count("resets");
        findHost(this.#scene.rows, this.#hosts, node)?.reset("is reset by its switch");
      };
      return { ...device, set: (action) => (action === "reset" ? reset() : device.set(action)) };
    };
  }

  #recordEvent(event: DomainEvent, index: number): void {
    const { type, id } = event;
    const kind = (event["step"] ?? event["outcome"] ?? event["as"] ?? event["direction"]) as string | undefined;
    this.#scene.count(type);
    if (kind !== undefined) this.#scene.count(`${type}.${kind}`);
    this.#scene.cluster.world.record("log", `${index} ${type} ${id} ${kind ?? ""} ${(event["why"] as string | undefined) ?? ""}`);
  }
}
