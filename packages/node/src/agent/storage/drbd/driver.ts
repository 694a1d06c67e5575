/** The disk driver `drbd` (docs/internals/storage/drbd.md). Snapshots are those of the logical volume below DRBD, on one node. */
import { setTimeout as sleep } from "node:timers/promises";
import { resourcePrefix } from "@aether/core/internal/storage/drbd/order";
import { splitBrainIn, type DrbdEvent } from "../../../host/drbd.ts";
import type { Disk, DiskDriver } from "../../workloads/runtime/runtime.ts";
import { LvmDriver } from "../drivers/lvm.ts";
import type { FollowerPorts } from "./follower.ts";
import { Followers } from "./followers.ts";
import { dataOf, KernelDevice } from "./kernel-device.ts";
import { watchEvents, type DrbdHost } from "./kernel.ts";

/** A start that waits keeps one of the node's few places for preparations. It is tried again. */
const promotionMs = { max: 60_000, poll: 250 };

export class DrbdDriver implements DiskDriver {
  readonly followers: Followers;
  readonly #node: string;
  readonly #lvm = new LvmDriver();
  readonly #devices = new Map<string, KernelDevice>();
  readonly #deviceOf: (id: string) => KernelDevice;
  readonly #stopWatching: () => void;

  constructor(ports: FollowerPorts, dataDir: string, host: DrbdHost) {
    this.#node = ports.node;
    this.#deviceOf = (id) => {
      const device =
        this.#devices.get(id) ?? new KernelDevice({ host, dataDir, lvm: this.#lvm, orderOf: this.followers.orderOf }, id);
      this.#devices.set(id, device);
      return device;
    };
    this.followers = new Followers(ports, this.#deviceOf);
    this.#stopWatching = watchEvents((event) => this.#onEvent(event, parseInt(host.version)));
  }

  close(): void {
    this.#stopWatching();
    this.followers.close();
  }

  probe = () => this.#lvm.probe();
  has = (id: string) => this.#lvm.has(dataOf(id));
  poolRoom = () => this.#lvm.poolRoom();
  measurePool = () => this.#lvm.measurePool();
  listSnapshots = (id: string) => this.#lvm.listSnapshots(dataOf(id));
  openSnapshot = (id: string, name: string) => this.#lvm.openSnapshot(dataOf(id), name);
  deleteSnapshot = (id: string, name: string) => this.#lvm.deleteSnapshot(dataOf(id), name);
  measureRollBack = (id: string, name: string) => this.#lvm.measureRollBack(dataOf(id), name);

  attach = async (id: string, sizeBytes: number, type: Disk["type"]): Promise<Disk> =>
    (await this.#promoted(id, { sizeBytes, type })).open(type);
  attachReader = async (id: string): Promise<Disk> => (await this.#promoted(id)).open(null);

  async delete(id: string): Promise<void> {
    await this.followers.of(id).exclusively(() => this.#deviceOf(id).delete());
    this.followers.forget(id);
    this.#devices.delete(id);
  }

  /** The device mapper cannot freeze a file system above DRBD, so a snapshot is as after a power cut. */
  async takeSnapshot(id: string, name: string): Promise<void> {
    await (await this.#promoted(id)).flush();
    await this.#lvm.takeSnapshot(dataOf(id), name);
  }

  async rollBack(id: string, name: string): Promise<void> {
    await this.#takeDown(id);
    await this.#lvm.rollBack(dataOf(id), name);
  }

  /** The instance runs until `fill` ends. The next start brings the resource up. */
  replace(id: string, sizeBytes: number, type: Disk["type"], fill: (stage: Disk) => Promise<void>): Promise<void> {
    return this.#lvm.replace(dataOf(id), sizeBytes, type, (stage) => fill(stage).then(() => this.#takeDown(id)));
  }

  #takeDown = (id: string): Promise<void> => this.followers.of(id).exclusively(() => this.#deviceOf(id).takeDownOnlyCopy());

  /** With several copies only the follower promotes. */
  async #promoted(id: string, wanted?: Parameters<KernelDevice["promoteOnlyCopy"]>[0]): Promise<KernelDevice> {
    const [follower, device] = [this.followers.of(id), this.#deviceOf(id)];
    const promoteIfAlone = async (): Promise<boolean> => {
      const { drbd, holders } = this.followers.orderOf(id) ?? {};
      if (drbd !== undefined) return false;
      if ((holders?.primary ?? this.#node) !== this.#node) throw new Error(`the volume ${id} is on ${holders?.primary} now`);
      return device.promoteOnlyCopy(wanted).then(() => true);
    };
    for (const until = performance.now() + promotionMs.max; performance.now() < until; await sleep(promotionMs.poll))
      if ((await follower.exclusively(promoteIfAlone)) || follower.isOpen) return device;
    const why = follower.report?.fault ?? "it waits for its other copy, or for the members to let it go on alone";
    throw new Error(`the volume ${id} is not promoted here: ${why}`);
  }

  #onEvent(event: DrbdEvent | null, major: number): void {
    if (event === null) {
      for (const device of this.#devices.values()) device.connectionChanges++;
      return this.followers.wakeAll();
    }
    const name = event.fields.get("name") ?? "";
    const id = name.slice(resourcePrefix.length);
    const device = name.startsWith(resourcePrefix) ? this.#devices.get(id) : undefined;
    if (device === undefined) return;
    if (event.fields.has("connection")) device.connectionChanges++;
    if (splitBrainIn(event) === null) this.followers.of(id).wake();
    else this.followers.of(id).noteSplitBrain(major < 9 ? null : Number(event.fields.get("peer-node-id")));
  }
}
