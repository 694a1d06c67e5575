/** A host's side of DRBD: the product's followers over the model, a volume's start, and snapshots that hold no data. */
import { jobsInView, type JobOrder } from "@aether/core/internal/storage/job/view-key";
import type { Action, Device } from "@aether/node/internal/agent/storage/drbd/device";
import { Followers } from "@aether/node/internal/agent/storage/drbd/followers";
import { volumeIdsOf } from "@aether/node/internal/agent/workloads/tasks/view";
import type { ReplicationPlan } from "../../plan/replication.ts";
import type { Stream } from "../../world/stream.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { HostWork, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Equip, Machine } from "../workloads/machine.ts";
import { Resource, type DrbdHost } from "./drbd.ts";

export interface HostParts {
  readonly scene: Scene;
  readonly plan: ReplicationPlan;
  /** Brings the links up to date with the hosts' power and cables. */
  readonly settle: () => void;
  readonly beforeAction: (host: StorageHost, resource: Resource, action: Action) => void;
}

export class StorageHost implements DrbdHost {
  readonly machine: Machine;
  readonly address: string;
  readonly resources = new Map<string, Resource>();
  /** As VOLUME@NAME. */
  readonly snapshots = new Set<string>();
  /** Of its cable to the other hosts. */
  cutUntil = 0;
  followers: Followers | undefined;
  readonly #parts: HostParts;
  readonly #draw: Stream;
  #boot: string;

  constructor(machine: Machine, parts: HostParts) {
    const { label, boot } = machine.simHost;
    this.machine = machine;
    this.#parts = parts;
    this.#boot = boot;
    this.address = `10.0.0.${label.split(".")[1]}`;
    this.#draw = parts.scene.cluster.stream(`replication/host ${label}`);
  }

  drawWorkMs = (): number => this.#draw.between(1_000, this.#draw.pick([6_000, 6_000, 40_000]));

  onEvent({ id }: Resource, splitBrain?: number): void {
    if (splitBrain !== undefined) this.#parts.scene.count("splitBrains");
    const { process } = this.machine.simHost;
    const { followers } = this;
    if (process === null) return;
    this.#parts.scene.cluster.world.after(1, process, "drbd", () =>
      splitBrain === undefined ? followers?.of(id).wake() : followers?.of(id).noteSplitBrain(splitBrain),
    );
  }

  checkPower(): void {
    if (this.#boot === this.machine.simHost.boot) return;
    this.#boot = this.machine.simHost.boot;
    for (const resource of this.resources.values()) resource.takeDown();
  }

  workOf(process: WorkHost, supervise: (equip: Equip) => HostWork): HostWork {
    const wait = (ms: number) =>
      new Promise<void>((resume) => process.clock.after(this.#draw.around(ms), resume)).then(this.#parts.settle);
    const followers = (this.followers = new Followers({ ...process, node: this.machine.simHost.name }, (id) =>
      this.#deviceOf(id, wait),
    ));
    const open = async (task: Parameters<typeof volumeIdsOf>[0]): Promise<void> => {
      for (const id of volumeIdsOf(task)) await this.#open(followers, id, wait);
    };
    const { work, ...rest } = supervise((ports) => ({
      ...ports,
      resources: {
        ...ports.resources,
        acquire: (...given) => open(given[1]).then(() => ports.resources.acquire(...given)),
        renew: (...given) => open(given[0]).then(() => ports.resources.renew(...given)),
        deleteVolume: async (...given) => {
          await followers
            .of(given[0])
            .exclusively(async () => this.#resourceOf(given[0]).perform({ do: "delete", trial: undefined }, undefined));
          followers.forget(given[0]);
          return ports.resources.deleteVolume(...given);
        },
      },
    }));
    let jobs: Readonly<Record<string, unknown>> = {};
    const drbd = { address: this.address, version: this.#parts.plan.copies > 2 ? "9.2.0" : "8.4.11" };
    return {
      ...rest,
      work: {
        obey: (orders) => {
          followers.obey(orders);
          work.obey(orders);
          const before = jobs;
          jobs = Object.fromEntries(
            [...jobsInView.entries(orders.view)].map(([id, job]) => [
              jobsInView.key(id),
              before[jobsInView.key(id)] ?? this.#runJob(job),
            ]),
          );
          if (Object.keys(jobs).some((key) => !(key in before))) process.onChange();
        },
        observe: () => {
          const seen = work.observe();
          return { ...seen, drbd, states: { ...followers.states, ...jobs, ...seen.states } };
        },
      },
    };
  }

  #runJob({ index, volume, task }: JobOrder): unknown {
    const name = "name" in task ? (task.name ?? "") : "";
    if (task.kind !== "snapshot") this.snapshots.delete(`${volume}@${name}`);
    else if (this.resources.get(volume)?.disk == null) return { index, outcome: { fault: "the volume's data is missing" } };
    else if (this.#isSpoilt()) return { index, outcome: { fault: "the volume group is full" } };
    else this.snapshots.add(`${volume}@${name}`);
    const snapshots = [...this.snapshots].flatMap((each) => (each.startsWith(`${volume}@`) ? each.slice(volume.length + 1) : []));
    return { index, outcome: { snapshots, ...(task.kind === "snapshot" && { snapshot: { name, consistency: "snapshot" } }) } };
  }

  #isSpoilt = (): boolean => this.#parts.scene.hasFaults && this.#draw.chance(this.#parts.plan.rottenCopies);

  #resourceOf(id: string): Resource {
    const resource = this.resources.get(id) ?? new Resource(this, id);
    this.resources.set(id, resource);
    return resource;
  }

  /** As the driver does it: with several copies only the follower promotes. */
  async #open(followers: Followers, id: string, wait: (ms: number) => Promise<void>): Promise<void> {
    const resource = this.#resourceOf(id);
    const { name } = this.machine.simHost;
    for (let tries = 0; tries < 120; tries++) {
      await wait(tries === 0 ? 5 : 500);
      const { drbd, holders, used } = followers.orderOf(id) ?? {};
      if (holders !== undefined && holders.primary !== name) throw new Error(`the volume ${id} is on ${holders?.primary} now`);
      if (drbd !== undefined && followers.of(id).isOpen) return;
      if (drbd !== undefined) continue;
      if (used !== true) resource.disk ??= { writes: [], isWhole: true, isRotten: false, wasVerified: true };
      resource.perform({ do: "attach", slot: 0 }, undefined);
      if (!resource.isUsable) throw new Error("DRBD calls this copy inconsistent");
      return resource.isPrimary ? undefined : resource.promote(true);
    }
    throw new Error(`the volume ${id} is not promoted here`);
  }

  #deviceOf(id: string, wait: (ms: number) => Promise<void>): Device {
    const resource = this.#resourceOf(id);
    return {
      // Time passes after a reading too, so the follower acts on a state that may have changed.
      read: async (order) => {
        await wait(10);
        const state = resource.read(order);
        return wait(10).then(() => state);
      },
      perform: async (action) => {
        // A demotion unmounts first, which writes all that is cached.
        await wait(action.do === "prepare" || action.do === "demote" ? 1_000 : 30);
        if (action.do === "demote" && this.machine.programs.running.some((task) => volumeIdsOf(task).includes(id)))
          throw new Error("Device is held open by someone");
        this.#parts.beforeAction(this, resource, action);
        resource.perform(action, this.followers?.orderOf(id)?.drbd);
        if (action.do === "prepare" && resource.disk !== null)
          resource.disk.isRotten = action.trial !== undefined && this.#isSpoilt();
        if (resource.disk === null) this.machine.volumes.delete(id);
        else this.machine.volumes.add(id);
        await wait(10);
      },
    };
  }
}
