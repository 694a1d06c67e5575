/** Checks that the controllers' subscriptions have missed nothing (docs/internals/controllers.md). */
import type { Runner } from "@aether/node/internal/cluster/runner/runner";
import type { EventStore } from "@aether/store/internal/types";
import { hold } from "../checks/violation.ts";

export class ForcedSweeps {
  /** By the member's store. The first release has no runner. */
  readonly #runners = new WeakMap<EventStore, Runner>();
  #isSettled = false;

  add(store: EventStore, runner: Runner): void {
    this.#runners.set(store, runner);
  }

  /** Call it whenever the cluster has settled. */
  force(leader: EventStore | undefined): void {
    this.#isSettled = true;
    if (leader !== undefined) this.#runners.get(leader)?.audit();
  }

  /** Under faults, a periodic sweep may come just before the timer of a controller that polls. */
  found(work: string): void {
    hold(!this.#isSettled, "a sweep of a settled cluster finds no work", () => work);
  }
}
