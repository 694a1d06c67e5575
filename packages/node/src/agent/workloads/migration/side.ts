/** What the source and the target of a migration have in common: one attempt, the log's decision, and the work that follows from it. */
import type { MigrationReceipt, MigrationView } from "@aether/core/internal/migration/vm/protocol";
import { isPrimaryOn, volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import type { Orders } from "../../ports.ts";
import type { TaskRecord } from "../tasks/ports.ts";
import { reasonOf } from "../tasks/record.ts";
import type { MigrationPorts } from "./ports.ts";

/** `forgotten`: a recovery has lost the migration, and nobody knows what was decided. */
export type Decision = "committed" | "aborted" | "forgotten";

const retryMs = 1_000;

export abstract class Side {
  readonly id: string;
  /** This node's placement. */
  readonly placement: string;
  protected readonly ports: MigrationPorts;
  protected orders: Orders;
  /** Undefined when it has left the view. */
  protected view: MigrationView | undefined;
  #receipt: MigrationReceipt | undefined;
  readonly #attempt = new AbortController();
  readonly #closing = new AbortController();
  #change = Promise.withResolvers<void>();
  #running: Promise<void> | undefined;

  constructor(ports: MigrationPorts, id: string, placement: string, orders: Orders) {
    this.ports = ports;
    this.id = id;
    this.placement = placement;
    this.orders = orders;
  }

  get receipt(): MigrationReceipt | undefined {
    return this.#receipt;
  }

  get isReleased(): boolean {
    return this.#receipt?.state === "released";
  }

  /** Call it for new orders, and when a task has changed. */
  update(orders: Orders, view: MigrationView | undefined): void {
    this.orders = orders;
    this.view = view;
    if (!this.isOpen) this.#attempt.abort(new Error("the migration has ended"));
    this.#running ??= this.#run().catch(() => undefined);
    this.#wake();
  }

  /** The agent stops. The connections end with it, and so does the attempt. */
  async close(): Promise<void> {
    for (const controller of [this.#closing, this.#attempt]) controller.abort(new Error("its agent has stopped"));
    this.#wake();
    await this.#running;
  }

  /** Does this node's part. It ends only by a fault, or by `signal` when the migration is no longer open. */
  protected abstract attempt(signal: AbortSignal): Promise<never>;
  /** Undoes what is safe to undo before the log has decided. */
  protected abstract giveUp(): Promise<void>;
  /** It is repeated until it succeeds. */
  protected abstract finish(decision: Decision): Promise<Omit<MigrationReceipt, "state">>;

  protected get isOpen(): boolean {
    return this.view?.phase === "preparing" || this.view?.phase === "transferring";
  }

  protected get mayFinish(): boolean {
    return !this.isOpen;
  }

  protected get record(): TaskRecord | undefined {
    return this.ports.recordOf(this.placement);
  }

  /** Calls `f` in `ms`, unless `signal` aborts before. */
  protected after(ms: number, signal: AbortSignal, f: () => void): void {
    if (!signal.aborted) signal.addEventListener("abort", this.ports.clock.after(ms, f));
  }

  protected report(receipt: MigrationReceipt): void {
    this.#receipt = receipt;
    this.ports.onChange();
  }

  /** Resolves with the first answer that is neither undefined nor false. It asks again at each update. */
  protected async until<T>(ask: () => T | undefined | false, signal = this.#closing.signal): Promise<T> {
    for (;;) {
      signal.throwIfAborted();
      const answer = ask();
      if (answer !== undefined && answer !== false) return answer;
      await this.#change.promise;
    }
  }

  /** Waits until the task has let go of them, and spares those that the view gives to this node. */
  protected async dropVolumes(drop: (id: string, storage: Storage) => Promise<void>): Promise<void> {
    await this.until(() => !this.record?.task && this.record?.report.phase !== "starting");
    for (const volume of this.view?.volumes ?? []) {
      const order = volumesInView.get(this.orders.view, volume.id);
      if (order === undefined || !isPrimaryOn(order.holders, this.ports.node)) await drop(volume.id, volume);
    }
  }

  #wake(): void {
    this.#change.resolve();
    this.#change = Promise.withResolvers();
  }

  async #run(): Promise<void> {
    const { signal } = this.#attempt;
    const why = this.isOpen ? await this.attempt(signal).catch(reasonOf) : "";
    this.#attempt.abort(new Error(why));
    if (this.isOpen && !this.#closing.signal.aborted) {
      this.ports.log.warn("migration-failed", { migration: this.id, why });
      this.report({ state: "failed", why });
    }
    await this.#persist(() => this.giveUp());
    const result = await this.#persist(async () => {
      await this.until(() => this.orders.settled && this.mayFinish);
      const phase = this.view?.phase;
      return this.finish(phase === "committed" || phase === "aborted" ? phase : "forgotten");
    });
    this.ports.log.info("migration-released", { migration: this.id, phase: this.view?.phase ?? "forgotten" });
    this.report({ ...result, state: "released" });
  }

  async #persist<T>(step: () => Promise<T>): Promise<T> {
    for (let fault = ""; ;) {
      try {
        return await step();
      } catch (error) {
        this.#closing.signal.throwIfAborted();
        if (reasonOf(error) !== fault) this.ports.log.warn("migration-stuck", { migration: this.id, why: reasonOf(error) });
        fault = reasonOf(error);
        let isDue = false;
        const cancel = this.ports.clock.after(retryMs, () => [(isDue = true), this.#wake()]);
        await this.until(() => isDue).finally(cancel);
      }
    }
  }
}
