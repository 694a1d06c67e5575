/** What a node does and reports for its volumes, apart from tasks, jobs and migrations: replication, promotions, and what stands in their way. */
import type { AgentClock, Orders } from "../ports.ts";
import { refuseStrayData } from "../workloads/runtime/volume-links.ts";
import { volumesOf } from "../workloads/tasks/view.ts";
import { lostPromotions, notedPromotions } from "./drivers/promotion-note.ts";
import { LazyReplicator } from "./replication/lazy-replicator.ts";
import type { ReplicatorOptions } from "./replication/replicator.ts";
import { VolumeFaults } from "./volumes/faults.ts";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { volumesFolder } from "./drivers/folder.ts";
import { mountVolumes } from "./drivers/limited-folder.ts";

type Ports = ReplicatorOptions & { readonly clock: AgentClock };

export class NodeVolumes {
  readonly replicator: LazyReplicator;
  readonly #ports: Ports;
  readonly #faults: VolumeFaults;
  #lostPromotions = {};
  #promotions: ReturnType<typeof notedPromotions> = [];

  /** Call it when the agent starts, before anything reads a volume. */
  static mount = (dataDir: string): Promise<void> => mountVolumes(volumesFolder(dataDir));

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#faults = new VolumeFaults(ports.clock, ports.onChange);
    this.replicator = new LazyReplicator({ ...ports, faults: this.#faults });
  }

  /** For the parts that delete a volume's data. */
  get sources() {
    return { copied: this.replicator.idle, faults: this.#faults };
  }

  /** Receipts by thing. */
  get states() {
    return { ...this.#lostPromotions, ...this.replicator.states };
  }

  get report() {
    return { promotions: this.#promotions, volumeFaults: this.#faults.report };
  }

  obey({ view, settled }: Orders): void {
    const { dataDir } = this.#ports;
    this.#lostPromotions = settled ? {} : lostPromotions(dataDir, volumesOf(view));
    this.#promotions = view.epoch.generation > 1 ? notedPromotions(dataDir, volumesOf(view)) : [];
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

  close = (): Promise<void> => this.replicator.close();
}
