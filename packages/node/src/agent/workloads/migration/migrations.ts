/** A node's migrations, and the records of its running machines: docs/internals/workloads.md. */
import { isDeepStrictEqual } from "node:util";
import type { MigrationReceipt } from "@aether/core/internal/migration/vm/protocol";
import { recordLimits, type MachineRecord } from "@aether/core/internal/workloads/placement/machine-record";
import type { WebSocket } from "ws";
import type { Orders } from "../../ports.ts";
import type { Task } from "../runtime/runtime.ts";
import type { MigrationOrder } from "../streams/hop.ts";
import { reasonOf } from "../tasks/record.ts";
import type { MigrationPorts } from "./ports.ts";
import type { Side } from "./side.ts";
import { Source } from "./source.ts";
import { Target } from "./target.ts";
import { migrationsOf } from "./view.ts";

/** One run of a machine. */
interface Run {
  readonly startAt: number;
  /** The node's report on attached volumes, and the sizes of the others, when it was read. */
  readonly disks: unknown;
  /** QEMU's part, which changes only with those. */
  hardware?: MachineRecord;
  record?: MachineRecord;
  cancelTimer?: () => void;
}

const readAgainMs = 2_000;

export class Migrations {
  readonly #ports: MigrationPorts;
  readonly #sides = new Map<string, Side>();
  /** By placement. */
  readonly #runs = new Map<string, Run>();
  #orders: Orders | undefined;

  constructor(ports: MigrationPorts) {
    // A side may wait for another one of the same machine.
    const onChange = (): void => {
      ports.onChange();
      queueMicrotask(() => this.#orders && this.obey(this.#orders));
    };
    this.#ports = { ...ports, onChange };
  }

  /** By migration. */
  get receipts(): readonly (readonly [string, MigrationReceipt])[] {
    return [...this.#sides].flatMap(([id, { receipt }]) => (receipt === undefined ? [] : [[id, receipt] as const]));
  }

  machineOf(placement: string): MachineRecord | undefined {
    return this.#runs.get(placement)?.record;
  }

  /** Call it also when a task has changed. */
  obey(orders: Orders): void {
    this.#orders = orders;
    const views = migrationsOf(orders.view);
    for (const [id, { source, target }] of views) {
      if (this.#sides.has(id)) continue;
      if (source.node === this.#ports.node) this.#sides.set(id, new Source(this.#ports, id, source.placement, orders));
      else if (target.node === this.#ports.node) this.#sides.set(id, new Target(this.#ports, id, target.placement, orders));
    }
    this.#followRuns(orders);
    for (const [id, side] of this.#sides)
      if (side.isReleased && !views.has(id)) this.#sides.delete(id);
      else side.update(orders, views.get(id));
  }

  accept(ws: WebSocket, { migration, purpose }: MigrationOrder): void {
    const side = this.#sides.get(migration);
    if (!(side instanceof Target)) throw new Error(`it is not the target of the migration ${migration}`);
    side.accept(ws, purpose);
  }

  async close(): Promise<void> {
    this.#orders = undefined;
    for (const { cancelTimer } of this.#runs.values()) cancelTimer?.();
    this.#runs.clear();
    await Promise.all([...this.#sides.values()].map((side) => side.close()));
  }

  #followRuns(orders: Orders): void {
    for (const [id, { startAt, cancelTimer }] of this.#runs) {
      const record = this.#ports.recordOf(id);
      if (record?.stage === "launched" && record.startAt === startAt) continue;
      cancelTimer?.();
      this.#runs.delete(id);
    }
    for (const task of this.#ports.tasks()) {
      if (task.template.vm?.engine !== "qemu" || task.incoming !== undefined) continue;
      const record = this.#ports.recordOf(task.id);
      const known = this.#runs.get(task.id);
      if (record?.stage !== "launched") continue;
      const disks = [record.report.disks, record.disksGrownTo];
      if (known !== undefined && isDeepStrictEqual(known.disks, disks)) continue;
      known?.cancelTimer?.();
      // QEMU answers slowly while a guest catches up, and a machine without a record cannot migrate again.
      const side = this.#sides.get(task.arrival?.migration ?? "");
      const before = known?.record ?? (side instanceof Target ? side.machine : undefined);
      const run: Run = { startAt: record.startAt, disks, ...(before && { record: before }) };
      this.#runs.set(task.id, run);
      // An earlier agent may have left a migration that the view no longer has.
      const left = this.#ports.driver.readNote(task);
      if (left !== "" && !this.#sides.has(left)) this.#sides.set(left, new Source(this.#ports, left, task.id, orders));
      void this.#read(task, run);
    }
  }

  async #read(task: Task, run: Run): Promise<void> {
    const read = async (): Promise<MachineRecord> => {
      run.hardware ??= await this.#ports.driver.readHardware(task);
      const own = await this.#ports.driver.findBlockers(task).catch((error: unknown) => [reasonOf(error)]);
      const blockers = [...own, ...run.hardware.blockers].slice(0, recordLimits.blockers);
      const services = Object.entries(task.serviceAddresses ?? {}).map(([name, { host }]) => ({ name, host }));
      return {
        ...run.hardware,
        ...(services.length > 0 && { services }),
        ...(task.network?.link === "tap" && { link: "tap" as const }),
        blockers: blockers.map((text) => text.slice(0, recordLimits.blockerChars).toWellFormed()),
      };
    };
    const record = await read().catch(() => undefined);
    if (this.#runs.get(task.id) !== run) return;
    if (record === undefined) run.cancelTimer = this.#ports.clock.after(readAgainMs, () => void this.#read(task, run));
    if (isDeepStrictEqual(record ?? run.record, run.record)) return;
    if (record !== undefined) run.record = record;
    this.#ports.onChange();
  }
}
