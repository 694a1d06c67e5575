/**
 * The copies of a machine's disks that show one moment (docs/internals/storage.md). Each has its own stream, and
 * they wait for each other at the steps that must be taken for all at once. When one fails, the leader ends all streams.
 */
import { once } from "node:events";

interface Meeting {
  readonly items: unknown[];
  readonly result: PromiseWithResolvers<unknown>;
}

/** Resolves with the result of `work`, which runs once, when every copy of the set has brought its item to this step. */
export type Together = <Item, Result>(
  step: string,
  item: Item,
  work: (items: readonly Item[]) => Promise<Result>,
) => Promise<Result>;

/** For a volume that is copied by itself. */
export const alone: Together = (_step, item, work) => work([item]);

export class CopySets {
  /** By the set's id and the step. */
  readonly #meetings = new Map<string, Meeting>();

  /** For one copy. `signal` ends its wait for the others, but not a `work` that has begun: the volume's next step must come after that. */
  join({ id, size }: { readonly id: string; readonly size: number }, signal: AbortSignal): Together {
    return async <Item, Result>(step: string, item: Item, work: (items: readonly Item[]) => Promise<Result>) => {
      signal.throwIfAborted();
      const key = `${id} ${step}`;
      const meeting = this.#meetings.get(key) ?? { items: [], result: Promise.withResolvers() };
      const { items, result } = meeting;
      this.#meetings.set(key, meeting);
      items.push(item);
      if (items.length === size) {
        this.#meetings.delete(key);
        work(items as Item[]).then(result.resolve, result.reject);
      }
      void once(signal, "abort").then(() => {
        if (this.#meetings.get(key) !== meeting) return;
        this.#meetings.delete(key);
        result.reject(signal.reason);
      });
      return (await result.promise) as Result;
    };
  }
}
