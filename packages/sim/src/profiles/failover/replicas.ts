/**
 * The data of a replicated volume on all hosts, and a second volume that stays empty.
 * The leader's controller is the product's; copying and renaming are modelled.
 */
import type { HolderReport } from "@aether/core/internal/storage/volume/commands";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { replicationController } from "@aether/node/internal/storage/replication/controller";
import type { Copied, CopyRequest } from "@aether/node/internal/storage/replication/relay";
import type { HostWork, SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Machine } from "../workloads/machine.ts";
import type { Workloads } from "../workloads/workloads.ts";

/** A write is the time at which it was made. */
interface Disk {
  live?: number[] | undefined;
  copy?: readonly number[];
  aside?: readonly number[];
}

export const volumeId = "store.0.data";
export const writeMs = 500;

const runsStore = ({ programs }: Machine): boolean => programs.running.some(({ workload }) => workload === "store");

export class Replicas {
  readonly acknowledged: number[] = [];
  readonly #workloads: Workloads;
  readonly #disks = new Map<string, Disk>();

  /** Call it before the first member starts. */
  constructor(workloads: Workloads) {
    const { cluster } = workloads.scene;
    this.#workloads = workloads;
    cluster.controllersOf = (parts) => [
      replicationController({
        timers: parts.clock,
        askAgents: (question) => cluster.askAgents(parts, question),
        copyVolume: async (request) => this.#copy(request),
      }),
    ];
  }

  get counts(): Readonly<Record<string, number>> {
    return { writes: this.acknowledged.length };
  }

  get writers(): readonly Machine[] {
    return this.#workloads.machines.filter((machine) => runsStore(machine) && !machine.simHost.kernel.paused);
  }

  /** From now on each running instance keeps writing. */
  start(): void {
    const { world } = this.#workloads.scene.cluster;
    for (const { simHost } of this.writers) {
      const disk = this.diskOf(simHost.name);
      disk.live ??= [];
      disk.live.push(world.now);
      this.acknowledged.push(world.now);
    }
    world.after(writeMs, null, "write", () => this.start());
  }

  diskOf(node: string, id = volumeId): Disk {
    const disk = this.#disks.get(`${node}/${id}`) ?? {};
    this.#disks.set(`${node}/${id}`, disk);
    return disk;
  }

  readonly workOf = (simHost: SimHost, host: WorkHost): HostWork => {
    const { work, ...rest } = this.#workloads.workOf(simHost, host);
    let volumeOrders = new Map<string, VolumeOrder>();
    return {
      ...rest,
      work: {
        obey: (orders) => {
          volumeOrders = new Map(volumesInView.entries(orders.view));
          work.obey(orders);
          host.onChange();
        },
        observe: () => {
          const seen = work.observe();
          const states = { ...seen.states };
          for (const [id, order] of volumeOrders) {
            const report = this.#arrange(this.#workloads.machineOf(simHost), id, order);
            if (report !== undefined) states[volumesInView.key(id)] = report;
          }
          return { ...seen, states };
        },
      },
    };
  };

  #arrange(machine: Machine, id: string, { index, holders }: VolumeOrder): HolderReport | undefined {
    const { name } = machine.simHost;
    const disk = this.diskOf(name, id);
    if (holders === undefined || holders.primary === name || runsStore(machine)) return undefined;
    if (holders.replica === name && holders.promoting) {
      disk.live = [...(disk.copy ?? [])];
      machine.volumes.add(id);
      return { index, leftovers: [], unpacked: true };
    }
    if (disk.live !== undefined) disk.aside = disk.live;
    disk.live = undefined;
    machine.volumes.delete(id);
    return { index, leftovers: disk.aside === undefined ? [] : [`${id}@aside`] };
  }

  #copy({ volume, from, to }: CopyRequest): Copied {
    const ends = this.#workloads.machines.filter(({ simHost }) => [from, to].includes(simHost.name));
    if (ends.some(({ simHost }) => simHost.process?.paused !== false || simHost.isUnplugged)) throw new Error("no answer");
    this.diskOf(to, volume).copy = [...(this.diskOf(from, volume).live ?? [])];
    return { afterMs: 0, bytes: 1 };
  }
}
