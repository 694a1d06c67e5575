/** After an outage nodes return one by one. The first would win the work that still runs on the others, so its auctions wait a little. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { World } from "@aether/core/internal/kernel/world";
import type { PendingInstance } from "@aether/core/internal/scheduling/plan/pending-instance";

/** An agent dials at least every 8 s, and members greet about 200 a second. */
const waitMs = 15_000;
const waitMsPerNode = 5;
/** The least time between two waits, so that a node that comes and goes cannot hold auctions up. */
const restMs = 60_000;
const stragglersMin = 2;

export class Stragglers {
  readonly #lost = new Set<string>();
  #awaited: ReadonlySet<string> = new Set();
  #until = -Infinity;

  /** Whether a wait begins. `now` is cluster time. */
  notice(world: World, changed: readonly string[], now: number): boolean {
    let hasReturned = false;
    for (const node of changed) {
      const contact = world.get(agents, node)?.row.contact;
      if (contact === "lost") this.#lost.add(node);
      else if (this.#lost.delete(node) && contact === "reachable") hasReturned = true;
    }
    if (!hasReturned || this.#lost.size < stragglersMin || now < this.#until + restMs) return false;
    this.#awaited = new Set(this.#lost);
    this.#until = now + waitMs + this.#lost.size * waitMsPerNode;
    return true;
  }

  /** Until when the workload of these vacancies waits, or null. */
  waitOf(pending: readonly PendingInstance[], now: number): number | null {
    const isAwaited = (node = "") => this.#awaited.has(node) && this.#lost.has(node);
    return now < this.#until && pending.some(({ replaces }) => isAwaited(replaces?.row.node)) ? this.#until : null;
  }
}
