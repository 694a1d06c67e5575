/** Stands in for the {@link Replicator} until the node has a replicated volume, so that other agents load none of it. */
import { needsReplicator, type CopyOrder, type VolumeOrder } from "@aether/core/internal/storage/volume/order";
import type { StreamEnd } from "../../workloads/streams/stream-end.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Replicator } from "./replicator.ts";

type Ports = ConstructorParameters<typeof Replicator>[0];

export class LazyReplicator {
  readonly #ports: Ports;
  #volumes: ReadonlyMap<string, VolumeOrder> = new Map();
  #replicator: Replicator | undefined;
  #loading: Promise<void> | undefined;
  #isClosed = false;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  get states(): Replicator["states"] | undefined {
    return this.#replicator?.states;
  }

  obey(volumes: ReadonlyMap<string, VolumeOrder>): void {
    this.#volumes = this.#isClosed ? new Map() : volumes;
    this.#replicator?.obey(this.#volumes);
    if (![...this.#volumes.values()].some((order) => needsReplicator(order, this.#ports.node))) return;
    this.#loading ??= this.#load().catch((error: unknown) => this.#ports.log.warn("volume-stuck", { why: reasonOf(error) }));
  }

  idle = async (id: string): Promise<void> => this.#replicator?.idle(id);

  async serve(end: StreamEnd, order: CopyOrder): Promise<void> {
    await this.#loading;
    if (this.#replicator === undefined) throw new Error("its view has no replicated volume yet");
    await this.#replicator.serve(end, order);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#replicator?.close();
  }

  async #load(): Promise<void> {
    const { Replicator } = await import("./replicator.ts");
    if (this.#isClosed) return;
    this.#replicator = new Replicator(this.#ports);
    this.#replicator.obey(this.#volumes);
  }
}
