/**
 * Carries out the orders for one cloud disk (core's storage/cloud-disk/order.ts). Each round compares the order with what the kernel has, so the
 * next agent, and one after a boot, goes on without a record.
 */
import { isDeepStrictEqual } from "node:util";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { locationOfDisk, type CloudDiskOrder, type CloudDiskReport } from "@aether/core/internal/storage/cloud-disk/order";
import type { AgentPorts } from "../../ports.ts";
import { SerialUpdates } from "../../serial-updates.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { DeviceMissing, findFileSystem, formatDevice, gib, rescanDevices } from "./device.ts";
import * as fileSystem from "./file-system.ts";

export interface MounterPorts extends Pick<AgentPorts, "clock" | "log"> {
  /** Only an agent that is installed on its host has that rescan its devices. */
  readonly ownsHost: boolean;
  /** False while the view may be one that was stored before a boot. */
  readonly isViewFresh: () => boolean;
  /** The running tasks and jobs at the location, in words. */
  readonly listUsers: (location: string) => readonly string[];
  /** Whether the view has a volume, a job or a migration there. */
  readonly isSpokenFor: (location: string) => boolean;
  /** Stops the tasks there. They start again when the disk is back, and that counts as no restart. */
  readonly interruptTasks: (location: string, why: string) => void;
  readonly onChange: () => void;
}

type Answer = Omit<CloudDiskReport, "round">;

const pauseMs = { pending: 500, faulty: 2_000, done: 5_000 };
/** Most devices come by themselves within this time. */
const rescanMs = 5_000;
const usageStepShare = 1 / 20;

export class Mounter {
  /** Its answer to the present order. */
  report: CloudDiskReport | undefined;
  readonly #ports: MounterPorts;
  readonly #id: string;
  readonly #point: string;
  readonly #rounds = new SerialUpdates(() => this.#runRound());
  #order: CloudDiskOrder;
  #cancelTimer: (() => void) | undefined;
  #rescanAt: number | undefined;
  /** The size of the device that the file system is known to fill. */
  #grownToBytes = 0;
  #isClosed = false;

  constructor(ports: MounterPorts, id: string, order: CloudDiskOrder) {
    this.#ports = ports;
    this.#id = id;
    this.#point = locationOfDisk(id);
    this.#order = order;
    void this.#rounds.request();
  }

  get order(): CloudDiskOrder {
    return this.#order;
  }

  obey(order: CloudDiskOrder): void {
    if (isDeepStrictEqual(order, this.#order)) return;
    if (order.step !== this.#order.step || !isDeepStrictEqual(order.round, this.#order.round)) this.report = undefined;
    this.#order = order;
    void this.#rounds.request();
  }

  /** The disk stays mounted, because the workloads keep running. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#rounds.settle();
    this.#cancelTimer?.();
  }

  async #runRound(): Promise<void> {
    if (this.#isClosed) return;
    this.#cancelTimer?.();
    const order = this.#order;
    const answer = await this.#carryOut(order).catch((error: unknown) => this.#explain(error));
    // A new order has asked for a round of its own.
    if (order !== this.#order) return;
    this.#cancelTimer = this.#ports.clock.after(pauseAfter(answer), () => void this.#rounds.request());

    const report = { round: order.round, ...answer };
    if (isDeepStrictEqual(report, this.report)) return;
    if (report.state !== this.report?.state || report.fault !== this.report.fault)
      this.#ports.log.info(`cloud-disk-${report.state}`, { disk: this.#id, why: report.fault ?? "" });
    this.report = report;
    this.#ports.onChange();
  }

  #carryOut(order: CloudDiskOrder): Promise<Answer> {
    if (order.step === "format") return this.#format(order);
    return order.step === "mount" ? this.#mount(order) : this.#release(order);
  }

  async #format(order: CloudDiskOrder): Promise<Answer> {
    // The disk may have got data, or its device another disk, since a stored order was given.
    if (!this.#ports.isViewFresh()) return { state: "waiting", fault: null };
    await formatDevice(order);
    return { state: "formatted", fault: null };
  }

  async #mount(order: CloudDiskOrder): Promise<Answer> {
    const point = this.#point;
    const breakage = fileSystem.isMounted(point) ? await fileSystem.findBreakage(point) : null;
    if (breakage !== null) {
      this.#ports.interruptTasks(point, `the cloud disk ${this.#id} has failed: ${breakage}`);
      if (this.#ports.listUsers(point).length > 0) return { state: "waiting", fault: breakage };
      await fileSystem.unmount(point);
    }
    if (!fileSystem.isMounted(point)) await fileSystem.mount(await findFileSystem(order), point);
    await fileSystem.makeVolumesRoot(point);
    // The volumes can be used all the same.
    const fault = await this.#grow(order).then(() => null, reasonOf);
    return { state: "mounted", usage: await this.#measure(), fault };
  }

  async #grow({ sizeGiB }: CloudDiskOrder): Promise<void> {
    const deviceBytes = await fileSystem.measureDevice(this.#point);
    if (deviceBytes < sizeGiB * gib) await this.#rescanIfDue();
    if (deviceBytes === this.#grownToBytes) return;
    await fileSystem.grow(this.#point);
    this.#grownToBytes = deviceBytes;
  }

  async #measure(): Promise<NonNullable<Answer["usage"]>> {
    const { usedBytes, totalBytes } = await fileSystem.measureUse(this.#point);
    const isEmpty = !this.#ports.isSpokenFor(this.#point) && (await fileSystem.isEmpty(this.#point));
    const last = this.report?.usage;
    const isSmallChange = last?.totalBytes === totalBytes && Math.abs(usedBytes - last.usedBytes) < usageStepShare * totalBytes;
    return { usedBytes: isSmallChange ? last.usedBytes : usedBytes, totalBytes, isEmpty };
  }

  async #release(order: CloudDiskOrder): Promise<Answer> {
    if (this.report?.state === "released") return { state: "released", fault: null };
    const users = fileSystem.isMounted(this.#point) ? this.#ports.listUsers(this.#point) : [];
    if (users.length > 0) return { state: "waiting", fault: reasonOf(`it is still used by ${users.join(", ")}`) };
    await fileSystem.unmount(this.#point);
    // A device that is gone or unreadable has nothing to lose.
    const device = await findFileSystem(order).catch(() => undefined);
    if (device !== undefined) await fileSystem.refuseBusyDevice(device, this.#point);
    return { state: "released", fault: null };
  }

  async #explain(error: unknown): Promise<Answer> {
    if (!(error instanceof DeviceMissing)) return { state: "waiting", fault: reasonOf(error) };
    await this.#rescanIfDue();
    return { state: "missing", fault: reasonOf(error) };
  }

  async #rescanIfDue(): Promise<void> {
    const { clock, ownsHost } = this.#ports;
    this.#rescanAt ??= clock.now() + rescanMs;
    if (!ownsHost || clock.now() < this.#rescanAt) return;
    this.#rescanAt = undefined;
    await succeeds(rescanDevices());
  }
}

function pauseAfter({ state, fault }: Answer): number {
  if (state === "missing") return pauseMs.pending;
  if (state === "waiting") return fault === null ? pauseMs.pending : pauseMs.faulty;
  return pauseMs.done;
}
