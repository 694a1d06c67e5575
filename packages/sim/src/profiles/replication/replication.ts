/** The DRBD volumes of a run: puts hosts, links, people, faults and rules together, and leads through the checks at the end. */
import { UndrainAgent } from "@aether/core/internal/cluster/agent/commands";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { CancelOperation } from "@aether/core/internal/maintenance/operation/commands";
import { TargetStepBegun } from "@aether/core/internal/maintenance/operation/events";
import { holderOfThing, operations, targets } from "@aether/core/internal/maintenance/operation/state";
import type { UpgradeSpec } from "@aether/core/internal/sites/replication-upgrade/spec";
import { RemoveVolumeCopy, ResyncVolumeCopy } from "@aether/core/internal/storage/drbd/commands";
import type { DrbdEvent } from "@aether/core/internal/storage/drbd/events";
import { volumeIdsOf } from "@aether/node/internal/agent/workloads/tasks/view";
import type { ReplicationPlan } from "../../plan/replication.ts";
import type { Stream } from "../../world/stream.ts";
import { cut, destroy, kill, reboot, spoilDisk, suspend } from "../cluster/agents/faults.ts";
import { Scene } from "../cluster/agents/scene.ts";
import type { HostWork, SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import { strikeLeader } from "../fencing/faults.ts";
import { loseQuorum } from "../outages/faults.ts";
import { giveUp } from "../workloads/operator.ts";
import type { Workloads } from "../workloads/workloads.ts";
import { advance, type Resource } from "./drbd.ts";
import { StorageHost } from "./host.ts";
import { discard, operate, Requests } from "./operator.ts";
import { ReplicationRules } from "./rules.ts";

const tickMs = 500;
const victims = ["leader", "primary", "peer"] as const;
const ofHosts = { kill, reboot, suspend, spoilDisk, cut: cut("in", "out") };
const faultKinds = [...Object.keys(ofHosts), "kill", "reboot", "cable", "cable", "destroy", "leader", "quorum", "cancel"];

export class Replication {
  readonly #scene: Scene;
  readonly #workloads: Workloads;
  readonly #plan: ReplicationPlan;
  readonly #hosts: StorageHost[] = [];
  readonly #requests = new Requests();
  readonly #rules: ReplicationRules;
  readonly #draw: Stream;
  /** Whether a running copy makes writes slow. */
  readonly #isLoaded: boolean;

  constructor(workloads: Workloads, plan: ReplicationPlan) {
    this.#workloads = workloads;
    this.#plan = plan;
    this.#scene = new Scene(workloads.scene.cluster, workloads.scene.plan);
    this.#rules = new ReplicationRules(this.#scene, this.#hosts, this.#requests);
    this.#draw = this.#scene.cluster.stream("replication/faults");
    this.#isLoaded = this.#draw.chance(0.3);
  }

  get counts(): Readonly<Record<string, number>> {
    return this.#scene.counts;
  }

  readonly workOf = (simHost: SimHost, process: WorkHost): HostWork => {
    const machine = this.#workloads.machineOf(simHost);
    const scene = this.#scene;
    const host =
      this.#hosts.find((each) => each.machine === machine) ??
      new StorageHost(machine, {
        scene,
        plan: this.#plan,
        settle: () => this.#settle(),
        beforeAction: (...given) => scene.cluster.observe(() => this.#rules.beforeAction(...given)),
      });
    if (!this.#hosts.includes(host)) this.#hosts.push(host);
    return host.workOf(process, (equip) => this.#workloads.workOf(simHost, process, equip));
  };

  start(): void {
    const scene = this.#scene;
    const { cluster } = this.#scene;
    const { onEntry } = cluster.history;
    cluster.history.onEntry = (events, index) => {
      onEntry(events, index);
      for (const event of events.filter(({ type }) => /^(Drbd|Operation|Target|Step)/.test(type))) {
        const { type, id, stamp: _stamp, v: _v, ...fields } = event;
        cluster.world.record("log", `${index} ${type} ${id} ${JSON.stringify(fields)}`);
        const detail = [event["state"], event["as"]].find((each) => typeof each === "string");
        scene.count(detail === undefined ? type : `${type}.${detail}`);
        if (type.startsWith("Drbd") && type !== "DrbdCopyReported") this.#strike(id);
        if (type === TargetStepBegun.type) this.#killAt(id, String(event["step"]));
      }
      this.#settle();
      cluster.observe(() => this.#rules.committed(events.filter(({ type }) => type.startsWith("Drbd")) as DrbdEvent[]));
    };
    operate(scene, this.#plan, this.#requests);
    scene.repeat(
      "cables",
      this.#plan.linkCutsPerS,
      () => this.#hosts.length > 0 && this.#pullCable(this.#draw.pick(this.#hosts)),
    );
    scene.repeat("forcing", this.#plan.linkCutsPerS * 3, () => this.#forceSecondary());
    const tick = (): void => {
      cluster.world.after(tickMs, null, "drbd", tick);
      cluster.observe(() => this.#tick());
    };
    tick();
  }

  /** `must` lets time pass until the list is empty. People do only what the product leaves to them. */
  conclude(must: (rule: string, wrong: () => readonly string[]) => Promise<void>): Promise<void> {
    const scene = this.#scene;
    const { cluster } = this.#scene;
    return must("writes go on, and all copies are current", () => {
      const orders = scene.agentRows.flatMap(({ id, row }) => {
        if (row.left) return [];
        if (!this.#hosts.some(({ machine: { simHost } }) => !simHost.retired && simHost.key === row.key)) return giveUp(id);
        return row.duty === "draining" || row.duty === "decommissioned" ? UndrainAgent.of(id, {}) : [];
      });
      for (const order of orders) cluster.order(order);
      for (const { id, row } of scene.rows.by(operations, "is", "open"))
        if (row.approved === null) cluster.order(CancelOperation.of(id, {}));
      for (const { id, row } of this.#rules.volumes)
        for (const { node, state, trial } of holderOfThing(scene.rows, `volume/${id}`) ? [] : (row.drbd?.copies ?? []))
          if (state === "diverged" || (trial !== undefined && state !== "leaving"))
            discard(scene, this.#requests, trial === undefined ? ResyncVolumeCopy : RemoveVolumeCopy, id, node);
      return [...orders.map(({ type, id }) => `${type} ${id}`), ...this.#rules.unsettled()];
    });
  }

  #settle(): void {
    const { now } = this.#scene.cluster.world;
    for (const host of this.#hosts) host.checkPower();
    const isUp = ({ cutUntil, machine }: StorageHost): boolean => cutUntil <= now && !machine.simHost.kernel.paused;
    for (const host of this.#hosts)
      for (const resource of host.resources.values())
        for (const [slot, address] of resource.peers) {
          const other = this.#hosts.find((each) => each.address === address);
          const link = resource.linkAt(slot);
          const peer = other !== undefined && isUp(host) && isUp(other) ? other.resources.get(resource.id) : undefined;
          if (link !== undefined && peer === undefined) resource.drop(link);
          if (link === undefined && peer?.slotOf(resource) !== undefined) resource.connect(peer);
        }
  }

  #tick(): void {
    this.#settle();
    for (const host of this.#hosts)
      for (const resource of host.resources.values()) {
        for (const link of resource.links) if (link.ends[0] === resource) advance(link, tickMs);
        const { programs, simHost } = host.machine;
        const runs = !simHost.kernel.paused && programs.running.some((task) => volumeIdsOf(task).includes(resource.id));
        const writes = runs && resource.isPrimary && resource.isUsable && !resource.isFrozen;
        if (runs && resource.isFrozen) this.#scene.count("heldWrites");
        if (writes) this.#rules.write(resource);
        this.#measure(host, resource, writes);
      }
  }

  #measure({ followers, machine }: StorageHost, resource: Resource, writes: boolean): void {
    const trials = followers?.orderOf(resource.id)?.drbd?.copies.filter(({ trial }) => trial !== undefined) ?? [];
    const isCopying = trials.some(
      ({ slot }) => resource.linkAt(slot)?.work?.is === "syncing" && !resource.linkAt(slot)?.work?.isPaused,
    );
    const isSlow = writes && isCopying && this.#isLoaded;
    if (writes) {
      resource.writes.count = resource.writes.count + 1;
      resource.writes.ms = resource.writes.ms + (isSlow ? 500 : 2);
    }
    this.#rules.notePressure(
      resource,
      isSlow && machine.simHost.process?.paused === false && machine.simHost.actsSince < this.#scene.cluster.world.now - tickMs,
      tickMs,
    );
  }

  #pullCable(host: StorageHost): void {
    const { cluster } = this.#scene;
    const ms = this.#draw.between(200, this.#draw.pick([3_000, 30_000]));
    host.machine.simHost.record(`loses its storage link for ${ms.toFixed(0)} ms`);
    host.cutUntil = Math.min(cluster.world.now + ms, cluster.faultsEndAt);
  }

  /** Somebody promotes a copy that has fallen behind, and demotes it again. */
  #forceSecondary(): void {
    for (const { id, row } of this.#rules.volumes)
      for (const { node, state } of row.drbd?.copies ?? []) {
        const own = this.#rules.hostOf(row, node)?.resources.get(id);
        const primary = this.#rules.hostOf(row, row.node)?.resources.get(id);
        const isBehind = (own?.disk?.writes.length ?? Infinity) < (primary?.disk?.writes.length ?? 0);
        if (state !== "outdated" || own?.isUsable !== true || own.links.size > 0 || !isBehind) continue;
        this.#scene.cluster.world.record(node, `is promoted by hand for ${id}`);
        this.#requests.forced.add(id);
        own.append(0);
      }
  }

  /** Kills the leader, the primary's agent or a new copy's, while the target is at this step. */
  #killAt(target: string, step: string): void {
    const scene = this.#scene;
    const draw = this.#draw;
    const { cluster } = this.#scene;
    if (!draw.chance(this.#plan.stepKills)) return;
    cluster.world.after(draw.around(draw.pick([1, 20])), null, "replication", () => {
      // In turn, so that few seeds meet all pairs.
      const victim = victims[(cluster.plan.seed + scene.count(`steps.${step}`)) % victims.length];
      const row = scene.rows.get(targets, target)?.row;
      if (!scene.hasFaults || row?.step !== step || row.state !== "active") return;
      const spec = scene.rows.get(operations, row.operation)?.row.spec as UpgradeSpec;
      const name = victim === "primary" ? row.node : spec.volumes.find(({ from }) => from === row.node)?.to[0];
      const key = scene.rows.get(agents, name ?? "")?.row.key;
      const leader = cluster.leader()?.node;
      const host = this.#hosts.find(({ machine }) => machine.simHost.key === key);
      if (victim === "leader" && leader?.process?.paused === false) leader.crash(`is killed at the step ${step}`);
      else if (victim !== "leader" && host?.machine.simHost.process?.paused === false) kill(scene, host.machine.simHost, draw);
      else return;
      scene.count(`killed.${victim}.${step}`);
    });
  }

  /** Some states last only milliseconds, which random faults would hardly meet. */
  #strike(volume: string): void {
    const scene = this.#scene;
    const draw = this.#draw;
    if (!draw.chance(this.#plan.stageFaults)) return;
    scene.cluster.world.after(draw.around(draw.pick([1, 50, 2_000])), null, "replication", () => {
      const kind = draw.pick(faultKinds);
      const host = draw.pick(this.#hosts);
      const { simHost } = host.machine;
      const operation = holderOfThing(scene.rows, `volume/${volume}`);
      if (!scene.hasFaults || simHost.process?.paused !== false) return;
      scene.count(`struck.${kind}`);
      if (kind === "leader") strikeLeader(scene, { leaderFaults: 1 }, "a copy's change");
      else if (kind === "quorum") loseQuorum(scene, draw.between(3_000, 40_000));
      else if (kind === "cable") this.#pullCable(host);
      else if (kind === "cancel") scene.cluster.order(CancelOperation.of(operation ?? "00000000", {}));
      else if (kind !== "destroy") ofHosts[kind as keyof typeof ofHosts](scene, simHost, draw);
      else if (draw.chance(0.3)) destroy(simHost);
    });
  }
}
