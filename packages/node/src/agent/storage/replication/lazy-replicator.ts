/** Stands in for the {@link Replicator} until the node has a replicated volume or has set data aside, so that other agents load none of it. */
import { needsReplicator, type CopyOrder, type VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { Lazy } from "../../lazy.ts";
import type { StreamEnd } from "../../workloads/streams/stream-end.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Replicator } from "./replicator.ts";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { listVolumesWithAside } from "../drivers/data-notes.ts";

type Ports = ConstructorParameters<typeof Replicator>[0];

export class LazyReplicator {
  readonly #ports: Ports;
  readonly #replicator = new Lazy<Replicator>(() =>
    import("./replicator.ts").then(({ Replicator }) => new Replicator(this.#ports)),
  );
  #volumes: ReadonlyMap<string, VolumeOrder> = new Map();
  #isClosed = false;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  get states(): Replicator["states"] | undefined {
    return this.#replicator.part?.states;
  }

  obey(volumes: ReadonlyMap<string, VolumeOrder>): void {
    this.#volumes = volumes;
    this.recheck();
  }

  /** A volume without a replica can have data that is set aside too. The replicator lists that, as the volume's only holder. */
  recheck(): void {
    if (this.#isClosed) return;
    const { node, dataDir } = this.#ports;
    const withAside = new Set(this.#volumes.size === 0 ? [] : listVolumesWithAside(dataDir));
    const volumes = new Map(this.#volumes);
    const alone = { primary: node, replica: null, superseded: false, promoting: false, promoted: null };
    for (const [id, order] of volumes)
      // Other nodes would take live data on shared storage for their own leftovers.
      if (withAside.has(id) && !isShared(order.driver)) volumes.set(id, { holders: alone, ...order });
    this.#replicator.update((replicator) => replicator.obey(volumes, withAside));
    if (!this.#replicator.isRequested && [...volumes.values()].some((order) => needsReplicator(order, this.#ports.node)))
      this.#replicator.load().catch((error: unknown) => this.#ports.log.warn("volume-stuck", { why: reasonOf(error) }));
  }

  idle = async (id: string): Promise<void> => this.#replicator.part?.idle(id);

  async serve(end: StreamEnd, order: CopyOrder): Promise<void> {
    const replicator = await this.#replicator.settled();
    if (replicator === undefined) throw new Error("its view has no replicated volume yet");
    await replicator.serve(end, order);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await (await this.#replicator.retire())?.close();
  }
}
