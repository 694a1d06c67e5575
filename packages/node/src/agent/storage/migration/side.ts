/**
 * The base class of the two agents in a volume's migration, source and target. Each runs `attempt` until the log commits or aborts the
 * migration, then `conclude` or `undo`, and reports its progress as a receipt.
 *
 * Invariant: a side never decides the outcome. After a failure of its own it reports `failed`, and waits for the log's decision.
 */
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { isUndecided, type MoveRole, type SideReceipt } from "@aether/core/internal/migration/volume/protocol";
import type { Orders } from "../../ports.ts";
import { diskPollMs, diskWaitMsMax } from "../cloud-disks/wait.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Move, MovePorts } from "./ports.ts";

const retryMs = 500;
const retryMsMax = 10_000;
const verificationsMax = 3;

export abstract class Side {
  receipt: SideReceipt | undefined;
  protected readonly ports: MovePorts;
  protected move: Move;
  protected orders: Orders;
  readonly #role: MoveRole;
  readonly #closing = new AbortController();
  readonly #watchers = new Set<() => void>();
  #running: Promise<void> | undefined;

  constructor(ports: MovePorts, role: MoveRole, move: Move, orders: Orders) {
    this.ports = ports;
    this.#role = role;
    this.move = move;
    this.orders = orders;
  }

  update(move: Move, orders: Orders): void {
    this.move = move;
    this.orders = orders;
    this.#running ??= this.#run().catch(() => undefined);
    this.wake();
  }

  wake(): void {
    for (const watcher of this.#watchers) watcher();
  }

  /** The next agent goes on from the notes on the disk. */
  async close(): Promise<void> {
    this.#closing.abort(new Error("its agent has stopped"));
    await this.#running;
  }

  /** This side's part before the decision, which aborts `signal`. A rejection is reported as `failed`. */
  protected abstract attempt(signal: AbortSignal): Promise<void>;
  /** After an abort. It is repeated until it succeeds. */
  protected abstract undo(): Promise<void>;
  /** This side's part after the commit. When it resolves, the side reports `released`. */
  protected abstract conclude(): Promise<void>;

  /** Sets the receipt that the agent sends to the leader. */
  protected report(receipt: SideReceipt): void {
    this.receipt = receipt;
    this.ports.onChange();
  }

  /** Resolves with the first answer that is neither undefined, null nor false. It asks again at each update. */
  protected until<T>(ask: () => T | undefined | null | false, signal = this.#closing.signal): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const watcher = (): void => {
      const answer = signal.aborted ? null : ask();
      if (signal.aborted) reject(signal.reason);
      else if (answer === undefined || answer === null || answer === false) return;
      else resolve(answer);
      this.#watchers.delete(watcher);
      signal.removeEventListener("abort", watcher);
    };
    this.#watchers.add(watcher);
    signal.addEventListener("abort", watcher);
    watcher();
    return promise;
  }

  /** Runs `work` with a signal that aborts when `holds` no longer does, or when the work has ended. */
  protected async while<T>(holds: () => boolean, work: (signal: AbortSignal) => Promise<T>, outer = this.#closing.signal) {
    const over = new AbortController();
    const end = (): void => over.abort(outer.aborted ? outer.reason : new Error("the migration has changed"));
    void this.until(() => !holds(), AbortSignal.any([outer, over.signal])).then(end, end);
    return work(over.signal).finally(end);
  }

  protected async sleep(ms: number, signal = this.#closing.signal): Promise<void> {
    let isDue = false;
    const cancel = this.ports.clock.after(ms, () => [(isDue = true), this.wake()]);
    await this.until(() => isDue, signal).finally(cancel);
  }

  /** Repeats a step until it succeeds, or `onFault` throws. */
  protected async persist<T>(step: () => Promise<T>, onFault?: (error: unknown) => void, signal = this.#closing.signal) {
    for (let faults = 0, last = ""; ; faults++) {
      try {
        return await step();
      } catch (error) {
        signal.throwIfAborted();
        if (reasonOf(error) !== last)
          this.ports.log.warn("volume-migration-stuck", { migration: this.move.id, why: reasonOf(error) });
        last = reasonOf(error);
        onFault?.(error);
        await this.sleep(backoffMs(retryMs, faults, retryMsMax), signal);
      }
    }
  }

  /** The full verification. A mirror has had it before the commit. */
  protected async verify(): Promise<void> {
    let faults = 0;
    const read = async (signal: AbortSignal): Promise<string> =>
      this.move.mode === "mirror" ? (this.move.commit?.digest ?? "") : this.ports.copier.verify(this.move, this.#role, signal);
    const count = (error: unknown): void => {
      if (++faults >= verificationsMax) throw error;
    };
    await this.#reportFailure(
      () => this.move.phase === "committed",
      async (signal) => this.report({ state: "verified", digest: await this.persist(() => read(signal), count, signal) }),
    );
  }

  async #reportFailure(holds: () => boolean, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    if (!holds()) return;
    await this.while(holds, work).catch((error: unknown) => {
      this.#closing.signal.throwIfAborted();
      if (holds()) this.report({ state: "failed", why: reasonOf(error) });
    });
  }

  /** After the longest wait the driver's refusal fails the migration. */
  async #awaitDisks(): Promise<void> {
    const { clock, findAwaitedDisk } = this.ports;
    const storages = this.move.volumes.map(({ from, to }) => (this.#role === "source" ? from : to));
    const deadline = clock.now() + diskWaitMsMax;
    while (findAwaitedDisk?.(storages) !== undefined && this.move.phase !== "aborted" && clock.now() < deadline)
      await this.sleep(diskPollMs);
  }

  async #run(): Promise<void> {
    await this.#awaitDisks();
    const isOpen = (): boolean => isUndecided(this.move.phase);
    await this.#reportFailure(isOpen, async (signal) => {
      await this.attempt(signal);
      await this.until(() => false, signal);
    });
    await this.until(() => this.orders.settled && !isOpen());
    await (this.move.phase === "aborted" ? this.persist(() => this.undo()) : this.conclude());
    this.ports.log.info("volume-migration-released", { migration: this.move.id, role: this.#role, phase: this.move.phase });
    this.report({ state: "released" });
  }
}
