/**
 * Limits how many jobs of a node work in one store at a time. A store is what hangs as a whole: an S3 or SFTP server, or a mounted file
 * system. Each has slots of its own, so one that hangs holds up no job of another, however many volumes use it.
 */
import { findMountPoint } from "@aether/system/internal/mounts";
import { Slots } from "../../workloads/tasks/slots.ts";

export class StoreSlots {
  readonly #count: number;
  readonly #byStore = new Map<string, Slots>();

  constructor(count: number) {
    this.#count = count;
  }

  /** The slots of the store that has the repository at `location`. */
  of(location = ""): Slots {
    const store = storeOf(location);
    return this.#byStore.getOrInsertComputed(store, () => new Slots(this.#count));
  }
}

function storeOf(location: string): string {
  if (location.startsWith("/")) return findMountPoint(location);
  return /^(?:s3:https?|sftp):\/\/[^/]+|^sftp:[^:]+/.exec(location)?.[0] ?? location;
}

/** After a pause for a lock, a short wait is not reported. It would hide the lock's step, and so delay its alert for ever. */
const retakeNoticeMs = 30_000;

/** One job's claim to a slot. The job gives the slot up while it only waits, because other repositories of the store may work. */
export class JobSlot {
  readonly #slots: Slots;
  readonly #onWaiting: (isWaiting: boolean) => void;
  #isNeeded = false;
  #release: (() => void) | undefined;

  constructor(slots: Slots, onWaiting: (isWaiting: boolean) => void) {
    this.#slots = slots;
    this.#onWaiting = onWaiting;
  }

  /** Calls may be nested. If `signal` aborts the wait, the work runs without a slot, so that it can clean up. */
  async hold<Result>(work: () => Promise<Result>, signal: AbortSignal): Promise<Result> {
    if (this.#isNeeded) return work();
    this.#isNeeded = true;
    try {
      await this.#take(signal, 0);
      return await work();
    } finally {
      this.#isNeeded = false;
      this.giveUp();
    }
  }

  giveUp(): void {
    this.#release?.();
    this.#release = undefined;
  }

  /** Waits for a slot if the work of `hold` has given its own up. */
  async retake(signal: AbortSignal): Promise<void> {
    if (this.#isNeeded && this.#release === undefined) await this.#take(signal, retakeNoticeMs);
  }

  async #take(signal: AbortSignal, noticeMs: number): Promise<void> {
    if (signal.aborted) return;
    const taken = Promise.withResolvers<void>();
    const released = Promise.withResolvers<void>();
    const keep = (): Promise<void> => {
      taken.resolve();
      return released.promise;
    };
    this.#release = released.resolve;
    const notice = setTimeout(() => this.#onWaiting(true), noticeMs);
    await Promise.race([taken.promise, this.#slots.run(keep, signal)]);
    clearTimeout(notice);
    this.#onWaiting(false);
  }
}
