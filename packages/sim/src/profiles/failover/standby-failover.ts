/**
 * A database with `failover = "0s"` meets a few incidents in a row, each from a state in which its standby is in sync. The model checks the rows
 * at each write. This file checks that writes go on in time, and that the protection comes back without a person.
 */
import { DrainAgent, UndrainAgent } from "@aether/core/internal/cluster/agent/commands";
import { SetFenceLevels } from "@aether/core/internal/fencing/levels/commands";
import { SwitchToStandby } from "@aether/core/internal/storage/standby/commands";
import { standbys } from "@aether/core/internal/storage/standby/state";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { hold } from "../../checks/violation.ts";
import { insist } from "../../cluster/newcomers.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { Pass } from "../rehearsal/predict.ts";
import type { Machine } from "../workloads/machine.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { pickFate, silence } from "./silence.ts";
import { databaseId, type StandbyModel } from "./standby-model.ts";
import { leaseWaitMs } from "@aether/core/internal/cluster/agent-protocol/times";

const timesMs = { join: 8_000, release: 10_000, failover: 45_000, switchover: 5_000, protectAgain: 120_000 };
const incidents = ["primaryFails", "standbyFails", "linkFails", "primaryFailsAlone", "switchover", "brokenSwitchover"] as const;
const incidentsInRun = 3;

const spec = toSpec({ command: ["store"], failover: 0, volumes: [{ name: "data", path: "data", size: 2 ** 30 }] }, {});

interface Pair {
  readonly primary: Machine;
  readonly standby: Machine;
}

export class StandbyFailover {
  readonly #model: StandbyModel;
  readonly #workloads: Workloads;
  readonly #scene: Scene;
  readonly #pass: Pass;
  readonly #draw: ReturnType<Scene["cluster"]["stream"]>;

  constructor(workloads: Workloads, model: StandbyModel, pass: Pass) {
    this.#workloads = workloads;
    this.#scene = workloads.scene;
    this.#model = model;
    this.#pass = pass;
    this.#draw = this.#scene.cluster.stream("standby");
  }

  async run(): Promise<void> {
    const { cluster } = this.#scene;
    await this.#pass(timesMs.join);
    for (const { simHost } of this.#workloads.machines) cluster.order(SetFenceLevels.of(simHost.name, { levels: [] }));
    // On members, a host's death also takes the leader, or the other host's session.
    const nodes = cluster.nodes.length > 1 ? cluster.nodes.map(({ name }) => name) : [];
    insist(cluster, DeclareWorkload.of("store", { spec: { ...spec, constraints: { ...spec.constraints, nodes } } }));
    let pair = await this.#awaitProtection("the start");
    for (let count = 0; count < incidentsInRun; count++) {
      const incident = this.#draw.pick(incidents);
      await this.#pass(this.#draw.between(0, 5_000));
      cluster.world.record("standby", incident);
      await this[incident](pair);
      pair = await this.#awaitProtection(incident);
      this.#scene.count(`standby.${incident}`);
    }
  }

  /** The host may return at any moment of the failover. */
  async primaryFails({ primary }: Pair): Promise<void> {
    const bringBack = this.#silence(primary);
    if (this.#draw.chance(0.3)) await this.#pass(this.#draw.between(10_000, 45_000));
    else await this.#expectWrites(timesMs.failover, "writes go on after a failover");
    bringBack();
  }

  async standbyFails({ standby }: Pair): Promise<void> {
    const bringBack = this.#silence(standby);
    await this.#expectWrites(timesMs.release, "writes go on without a standby");
    await this.#pass(this.#draw.between(0, 40_000));
    bringBack();
  }

  async linkFails(): Promise<void> {
    this.#model.isLinkCut = true;
    await this.#expectWrites(timesMs.release, "writes go on without a standby");
    this.#model.isLinkCut = false;
  }

  /** The primary fails at any moment of the release, or after it. The standby answers, and must take over only if it lacks nothing. */
  async primaryFailsAlone({ primary }: Pair): Promise<void> {
    this.#model.isLinkCut = true;
    await this.#pass(this.#draw.pick([this.#draw.between(2_800, 3_800), this.#draw.between(0, 8_000)]));
    // The link returns just before, so that the primary may fail while the standby is awaited again.
    this.#model.isLinkCut = this.#draw.chance(0.5);
    await this.#pass(this.#draw.between(0, 600));
    const bringBack = this.#silence(primary);
    await this.#pass(70_000);
    this.#model.isLinkCut = false;
    bringBack();
  }

  async switchover({ primary: { simHost }, standby }: Pair): Promise<void> {
    const { cluster } = this.#scene;
    // The agent of a member is drained only with that member.
    const isDrain = this.#draw.chance(0.5) && cluster.nodes.every(({ name }) => name !== simHost.name);
    insist(cluster, isDrain ? DrainAgent.of(simHost.name, {}) : SwitchToStandby.of(databaseId, {}));
    const from = this.#model.acknowledged.length - 1;
    await this.#pass(leaseWaitMs);
    const times = [...this.#model.acknowledged.slice(from), cluster.world.now];
    const gapMs = Math.max(...times.slice(1).map((time, index) => time - times[index]!));
    hold(gapMs <= timesMs.switchover, "a switchover holds writes for a moment only", () => `${gapMs} ms`);
    hold(standby.programs.running.length > 0, "the standby takes over in a switchover", () => standby.simHost.name);
    if (isDrain) insist(cluster, UndrainAgent.of(simHost.name, {}));
  }

  async brokenSwitchover({ primary, standby }: Pair): Promise<void> {
    this.#scene.cluster.order(SwitchToStandby.of(databaseId, {}));
    await this.#pass(this.#draw.around(300));
    const bringBack = this.#silence(this.#draw.pick([primary, standby]));
    await this.#pass(this.#draw.between(1_000, 70_000));
    bringBack();
  }

  #silence(machine: Machine): () => void {
    return silence(this.#scene, machine, pickFate(this.#draw, machine));
  }

  async #expectWrites(withinMs: number, rule: string): Promise<void> {
    const { acknowledged } = this.#model;
    const before = acknowledged.length;
    for (let waitedMs = 0; waitedMs < withinMs && acknowledged.length === before; waitedMs += 500) await this.#pass(500);
    hold(acknowledged.length > before, rule, () => `no write for ${withinMs} ms`);
  }

  async #awaitProtection(after: string): Promise<Pair> {
    const { acknowledged } = this.#model;
    const read = () => this.#scene.rows.get(standbys, databaseId)?.row;
    // The rows may still be those from before an incident, so they must hold for longer than a release or a lease takes.
    for (let waitedMs = 0, calmMs = 0; calmMs < 15_000; waitedMs += 1_000) {
      const before = acknowledged.length;
      await this.#pass(1_000);
      const hosts = this.#model.listHostsWithOldData();
      const isWell = read()?.state === "promotable" && acknowledged.length > before && hosts.length === 0;
      calmMs = isWell ? calmMs + 1_000 : 0;
      const why = () => `after ${after}: ${read()?.state}, old data on [${hosts.join()}]`;
      hold(waitedMs < timesMs.protectAgain, "a database is protected again without a person", why);
    }
    const machineOf = (name?: string) => this.#workloads.machines.find(({ simHost }) => simHost.name === name)!;
    return { primary: machineOf(read()?.primary.node), standby: machineOf(read()?.standby.node) };
  }
}
