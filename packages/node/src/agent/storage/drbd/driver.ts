/** The disk driver `drbd` (docs/internals/storage.md). Snapshots are those of the logical volume below DRBD, on one node. */
import { resourcePrefix } from "@aether/core/internal/storage/drbd/order";
import { volumeMigrationsInView } from "@aether/core/internal/migration/volume/view-key";
import { waitUntil } from "@aether/system/internal/wait";
import { isPrimaryOn } from "@aether/core/internal/storage/volume/view-key";
import { splitBrainIn, type DrbdEvent } from "../../../host/drbd.ts";
import type { Orders } from "../../ports.ts";
import type { Disk, DiskDriver } from "../../workloads/runtime/runtime.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { volumesOf } from "../../workloads/tasks/view.ts";
import { LvmDriver } from "../drivers/lvm.ts";
import { nodeIdOf } from "./connections.ts";
import type { Follower, FollowerPorts } from "./follower.ts";
import { Followers } from "./followers.ts";
import { dataOf, KernelDevice } from "./kernel-device.ts";
import { readEvents, watchEvents, type DrbdHost } from "./kernel.ts";
import { StrandedData, sweepEveryMs } from "./stranded-data.ts";

/** A start that waits keeps one of the node's few places for preparations. It is tried again. */
const promotionMsMax = 60_000;
const releaseRetryMs = 30_000;

export class DrbdDriver implements DiskDriver {
  readonly followers: Followers;
  readonly #node: string;
  readonly #lvm = new LvmDriver();
  readonly #devices = new Map<string, KernelDevice>();
  readonly #deviceOf: (id: string) => KernelDevice;
  readonly #stopWatching: () => void;
  readonly #log: FollowerPorts["log"];
  readonly #stranded: StrandedData;
  readonly #sweeps: NodeJS.Timeout;
  /** The volumes that may have a resource here. Undefined while the view cannot tell. */
  #known: ReadonlySet<string> | undefined;
  #retry: NodeJS.Timeout | undefined;

  constructor(ports: FollowerPorts, dataDir: string, host: DrbdHost) {
    this.#node = ports.node;
    this.#log = ports.log;
    this.#deviceOf = (id) => {
      const device =
        this.#devices.get(id) ?? new KernelDevice({ host, dataDir, lvm: this.#lvm, orderOf: this.followers.orderOf }, id);
      this.#devices.set(id, device);
      return device;
    };
    this.followers = new Followers(ports, this.#deviceOf);
    this.#stopWatching = watchEvents((event) => this.#onEvent(event));
    this.#stranded = new StrandedData(ports.node, this);
    const warn = (volume: string, error: unknown) =>
      this.#log.warn("drbd-failed", { volume, step: "sweep", why: reasonOf(error) });
    this.#sweeps = setInterval(() => void this.#stranded.sweep(Date.now(), warn), sweepEveryMs).unref();
  }

  obey(orders: Pick<Orders, "view" | "settled">): void {
    this.followers.obey(orders);
    const { view, settled } = orders;
    if (settled) for (const [id, order] of volumesOf(view)) this.#stranded.note(id, order);
    const onDrbd = [...volumesOf(view)].flatMap(([id, { driver }]) => (driver === "drbd" ? id : []));
    // Both ends of a volume's migration have a resource while the volume is elsewhere.
    const moving = [...volumeMigrationsInView.entries(view)].flatMap(([, { volumes }]) => volumes.map(({ id }) => id));
    const before = this.#known;
    const known = settled && view.refused.length === 0 ? new Set([...onDrbd, ...moving]) : undefined;
    this.#known = known;
    if (known !== undefined && (before === undefined || [...before].some((id) => !known.has(id)))) void this.#releaseStrays();
  }

  close(): void {
    this.#known = undefined;
    this.#stopWatching();
    clearInterval(this.#sweeps);
    this.followers.close();
  }

  probe = () => this.#lvm.probe();
  has = (id: string) => this.#lvm.has(dataOf(id));
  poolRoom = () => this.#lvm.poolRoom();
  measurePool = () => this.#lvm.measurePool();
  listSnapshots = (id: string) => this.#lvm.listSnapshots(dataOf(id));
  openSnapshot = (id: string, name: string) => this.#lvm.openSnapshot(dataOf(id), name);
  deleteSnapshot = (id: string, name: string) => this.#lvm.deleteSnapshot(dataOf(id), name);
  measureRollBack = (id: string, name: string, withNewSnapshot?: boolean) =>
    this.#lvm.measureRollBack(dataOf(id), name, withNewSnapshot);
  measureSwap = (id: string, withNewSnapshot?: boolean) => this.#lvm.measureSwap(dataOf(id), withNewSnapshot);

  attach = async (id: string, sizeBytes: number, type: Disk["type"]): Promise<Disk> =>
    (await this.#promoted(id, { sizeBytes, type })).open(type);
  attachReader = async (id: string): Promise<Disk> => (await this.#promoted(id)).open(null);

  async delete(id: string): Promise<void> {
    await this.#withDevice(id, (device) => device.delete());
    this.followers.forget(id);
    this.#devices.delete(id);
  }

  setAside = (id: string, time: string): Promise<void> => this.#withDevice(id, (device) => device.setAside(time));
  openAside = (id: string, time: string) => this.#lvm.openAside(dataOf(id), time);
  listAside = (id: string) => this.#lvm.listAside(dataOf(id));

  /** The device mapper cannot freeze a file system above DRBD, so a snapshot is as after a power cut. */
  async takeSnapshot(id: string, name: string): Promise<void> {
    await (await this.#promoted(id)).flush();
    await this.#withDevice(id, (device) => device.refuseStaleDisk());
    await this.#lvm.takeSnapshot(dataOf(id), name);
  }

  rollBack = (id: string, name: string): Promise<void> =>
    this.#withDevice(id, (device) => device.replaceOnlyCopy(() => this.#lvm.rollBack(dataOf(id), name)));

  /** The instance runs until `fill` ends. From then until the new data is in place, nothing may bring the resource up. */
  async replace(id: string, sizeBytes: number, type: Disk["type"], fill: (stage: Disk) => Promise<void>): Promise<void> {
    let swap: Promise<void> | undefined;
    const replaced: Promise<void> = this.#lvm.replace(dataOf(id), sizeBytes, type, async (stage) => {
      await fill(stage);
      await new Promise<void>((isDown, fails) => {
        const finish = (): Promise<void> => {
          isDown();
          return replaced;
        };
        swap = this.#withDevice(id, (device) => device.replaceOnlyCopy(finish));
        swap.catch(fails);
      });
    });
    await replaced;
    await swap;
  }

  #withDevice = (id: string, work: (device: KernelDevice) => Promise<void>): Promise<void> =>
    this.followers.of(id).exclusively(() => work(this.#deviceOf(id)));

  /**
   * A node that was away when its copy was given up, or its volume deleted, gets no order about it. The resource would keep a port that
   * another volume may get, and a former primary would hold its writes for ever.
   */
  async #releaseStrays(): Promise<void> {
    clearTimeout(this.#retry);
    const retry = (volume: string) => (error: unknown) => {
      this.#log.warn("drbd-failed", { volume, step: "release", why: reasonOf(error) });
      clearTimeout(this.#retry);
      if (this.#known !== undefined) this.#retry = setTimeout(() => void this.#releaseStrays(), releaseRetryMs).unref();
    };
    const isStray = (id: string): boolean => this.#known?.has(id) === false;
    for (const { object, fields } of (await readEvents("all").catch(retry("all"))) ?? []) {
      const id = object === "resource" ? volumeOf(fields) : undefined;
      if (id !== undefined && isStray(id))
        await this.#withDevice(id, async (device) => (isStray(id) ? device.release() : undefined)).catch(retry(id));
    }
  }

  /** With several copies only the follower promotes. */
  async #promoted(id: string, wanted?: Parameters<KernelDevice["promoteOnlyCopy"]>[0]): Promise<KernelDevice> {
    const follower = this.followers.of(id);
    const device = this.#deviceOf(id);
    const promoteIfAlone = async (): Promise<boolean> => {
      const { drbd, holders } = this.followers.orderOf(id) ?? {};
      if (drbd !== undefined) return false;
      if (!isPrimaryOn(holders, this.#node)) throw new Error(`the volume is on ${holders?.primary} now`);
      return device.promoteOnlyCopy(wanted).then(() => true);
    };
    const isPromoted = async (): Promise<boolean> => (await follower.exclusively(promoteIfAlone)) || follower.isOpen;
    if (await waitUntil(isPromoted, promotionMsMax, { everyMs: 250 })) return device;
    const why = follower.report?.fault ?? "it waits for its other copy, or for the members to let it go on alone";
    throw new Error(`the volume is not promoted here: ${why}`);
  }

  #onEvent(event: DrbdEvent | null): void {
    if (event === null) {
      for (const device of this.#devices.values()) device.connectionChanges++;
      return this.followers.wakeAll();
    }
    const id = volumeOf(event.fields) ?? "";
    const device = this.#devices.get(id);
    if (device !== undefined) deliver(event, device, this.followers.of(id));
  }
}

export function deliver(event: DrbdEvent, device: KernelDevice, follower: Follower): void {
  if (event.fields.has("connection")) device.connectionChanges++;
  if (splitBrainIn(event) === null) follower.wake();
  else follower.noteSplitBrain(device.major < 9 ? null : nodeIdOf(event));
}

/** Undefined for a resource that is not Aether's. */
function volumeOf(fields: DrbdEvent["fields"]): string | undefined {
  const name = fields.get("name");
  return name?.startsWith(resourcePrefix) === true ? name.slice(resourcePrefix.length) : undefined;
}
