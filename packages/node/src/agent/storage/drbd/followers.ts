/** A follower for each DRBD volume of the node's view. */
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { Orders } from "../../ports.ts";
import { volumesOf } from "../../workloads/tasks/view.ts";
import type { Device } from "./device.ts";
import { Follower, type FollowerPorts } from "./follower.ts";

export class Followers {
  readonly #ports: FollowerPorts;
  readonly #deviceOf: (id: string) => Device;
  readonly #followers = new Map<string, Follower>();
  #orders: ReadonlyMap<string, VolumeOrder> = new Map();

  constructor(ports: FollowerPorts, deviceOf: (id: string) => Device) {
    this.#ports = ports;
    this.#deviceOf = deviceOf;
  }

  /** After a recovery the view may be older than the devices, so they are left alone until it is settled. */
  obey({ view, settled }: Pick<Orders, "view" | "settled">): void {
    this.#orders = new Map([...volumesOf(view)].filter(([, { driver }]) => driver === "drbd"));
    for (const id of new Set([...this.#orders.keys(), ...this.#followers.keys()])) {
      const order = this.#orders.get(id);
      this.of(id).obey(settled && order?.wanted === "kept" ? order : undefined);
    }
  }

  /** Undefined for the target of a volume's migration, which the view does not call a DRBD volume of this node yet. */
  orderOf = (id: string): VolumeOrder | undefined => this.#orders.get(id);

  of(id: string): Follower {
    return this.#followers.getOrInsertComputed(id, () => new Follower(this.#ports, id, this.#deviceOf(id)));
  }

  wakeAll(): void {
    for (const follower of this.#followers.values()) follower.wake();
  }

  forget(id: string): void {
    this.#followers.get(id)?.obey(undefined);
    this.#followers.delete(id);
  }

  get states(): Readonly<Record<string, unknown>> {
    return Object.fromEntries(
      [...this.#followers].flatMap(([id, { report }]) => (report === null ? [] : [[volumesInView.key(id), { drbd: report }]])),
    );
  }

  close(): void {
    for (const follower of this.#followers.values()) follower.obey(undefined);
  }
}
