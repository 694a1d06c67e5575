/** What a node does and reports for its volumes, apart from tasks, jobs and migrations: cloud disks, replication, promotions, and their faults. */
import type { Orders } from "../ports.ts";
import { refuseStrayData } from "../workloads/runtime/volume-links.ts";
import { volumesOf } from "../workloads/tasks/view.ts";
import type { Task } from "../workloads/runtime/runtime.ts";
import { NodeDisks, type CloudDiskPorts } from "./cloud-disks/node-disks.ts";
import { LazyStandbys } from "./database/standby/lazy-standbys.ts";
import type { StandbyPorts } from "./database/standby/ports.ts";
import { lostPromotions, notedPromotions } from "./drivers/promotion-note.ts";
import { LazyReplicator } from "./replication/lazy-replicator.ts";
import type { ReplicatorOptions } from "./replication/replicator.ts";
import { VolumeFaults } from "./volumes/faults.ts";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { volumesFolder } from "./drivers/folder.ts";
import { mountVolumes } from "./drivers/limited-folder.ts";

type Ports = Omit<ReplicatorOptions, "standbys"> & StandbyPorts & CloudDiskPorts;

export class NodeVolumes {
  readonly replicator: LazyReplicator;
  readonly #ports: Ports;
  readonly #disks: NodeDisks;
  readonly #standbys: LazyStandbys;
  readonly #faults: VolumeFaults;
  #lostPromotions = {};
  #promotions: ReturnType<typeof notedPromotions> = [];

  /** Call it when the agent starts, before anything reads a volume. */
  static mount = (dataDir: string): Promise<void> => mountVolumes(volumesFolder(dataDir));

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#faults = new VolumeFaults(ports.clock, ports.onChange);
    this.#disks = new NodeDisks(ports);
    this.#standbys = new LazyStandbys(ports);
    this.replicator = new LazyReplicator({ ...ports, faults: this.#faults, standbys: this.#standbys });
  }

  /** For the parts that delete a volume's data, or start a task on it. */
  get sources() {
    const copied = async (id: string): Promise<void> =>
      void (await Promise.all([this.replicator.idle(id), this.#standbys.idle(id)]));
    return {
      copied,
      standbyEnded: this.#standbys.idle,
      faults: this.#faults,
      findAwaitedDisk: this.#disks.findAwaitedDisk,
      prepareVolumes: (task: Task) => this.#standbys.prepareStart(task),
    };
  }

  /** Receipts by thing. */
  get states() {
    return { ...this.#lostPromotions, ...this.replicator.states, ...this.#standbys.states, ...this.#disks.states };
  }

  get report() {
    return { promotions: this.#promotions, volumeFaults: this.#faults.report };
  }

  obey(orders: Orders): void {
    const { view, settled } = orders;
    const { dataDir } = this.#ports;
    this.#lostPromotions = settled ? {} : lostPromotions(dataDir, volumesOf(view));
    this.#promotions = view.epoch.generation > 1 ? notedPromotions(dataDir, volumesOf(view)) : [];
    this.#disks.obey(orders);
    // The replicator waits for a standby that ends, so that must have heard of its end.
    this.#standbys.obey(orders);
    this.replicator.obey(settled ? volumesOf(view) : new Map());
  }

  /** Finds the processes that write beside their volumes, and the files that a restart has set aside for that reason. */
  async checkLinks(): Promise<void> {
    const tasks = this.#ports.tasks();
    for (const id of volumesOf(this.#ports.view()).keys())
      await this.#faults.watch("reach", id, refuseStrayData(tasks, id)).catch(() => undefined);
    this.replicator.recheck();
  }

  /** Lets the volumes with a limit grow while they are in use. */
  async maintain(): Promise<void> {
    for (const [id, order] of volumesOf(this.#ports.view())) {
      if (order.isLimited !== true || order.wanted !== "kept") continue;
      const driver = await this.#ports.driver(order);
      if (driver.maintain !== undefined) await succeeds(this.#faults.watch("maintain", id, driver.maintain(id, order.sizeBytes)));
    }
  }

  close = async (): Promise<void> =>
    void (await Promise.all([this.#standbys.close(), this.replicator.close(), this.#disks.close()]));
}
