/**
 * The leader's controller of held addresses (docs/internals/network.md). It adds what no row says: whether a node is silent
 * though not lost, and for how long the lost nodes have been back.
 */
import type { Command } from "@aether/core/internal/kernel/command";
import { changedIds, type Wakeup } from "@aether/core/internal/kernel/controller";
import { batchMax, ReviewNetworkHolds } from "@aether/core/internal/network/address/commands";
import { freeBelow } from "@aether/core/internal/network/address/decide";
import { holdStepMs, networkAddresses } from "@aether/core/internal/network/address/state";
import type { ControllerContext, NodeController } from "../cluster/runner/controller.ts";

export interface HoldPorts {
  readonly liveness: { readonly hasSilentNode: boolean };
}

const sampleMs = 10_000;

export const holdController = (ports: HoldPorts): NodeController => ({
  name: "network-holds",
  start(context) {
    const term = new HoldReconciler(ports, context);
    return { reconcile: (wakeup, now) => term.pass(wakeup, now) };
  },
});

/** The controller's state during one leadership. */
class HoldReconciler {
  readonly #ports: HoldPorts;
  readonly #context: ControllerContext;
  /** The aged addresses, by ascending horizon. Those that can be freed are at the front. */
  readonly #aged = new Set<string>();
  /** When each value of `freeBelow` last held, for those of the last `holdStepMs`. */
  readonly #limits = new Map<number, number>();
  /** A new leader does not know for how long a node has been back, so it begins as if all had been lost until now. */
  #limit = 0;

  constructor(ports: HoldPorts, context: ControllerContext) {
    this.#ports = ports;
    this.#context = context;
  }

  pass(wakeup: Wakeup, now: number): readonly Command[] {
    const { world, wakeIn } = this.#context;
    this.#readAged(wakeup);
    const due = wakeup.due.flatMap(({ noun, id }) => (noun === networkAddresses.name ? [id] : []));
    if (due.length + this.#aged.size === 0) return [];
    wakeIn(sampleMs);
    const isUnsure = this.#ports.liveness.hasSilentNode;
    const limit = this.#lowestLimit(isUnsure ? 0 : freeBelow(world), now);
    const addresses = isUnsure ? [] : due.slice(0, batchMax);
    for (const address of this.#aged) {
      const { horizon = Infinity, at = now } = world.get(networkAddresses, address)?.row.released ?? {};
      if (addresses.length === batchMax || horizon >= limit || now < at + holdStepMs) break;
      addresses.push(address);
    }
    return addresses[0] === undefined ? [] : [ReviewNetworkHolds.of(addresses[0], { addresses })];
  }

  /** A node that has returned needs time to get its view and to apply it, so it holds addresses back for one more step. */
  #lowestLimit(limit: number, now: number): number {
    this.#limits.set(this.#limit, now);
    this.#limits.set(limit, now);
    this.#limit = limit;
    for (const [earlier, heldAt] of this.#limits) if (heldAt + holdStepMs <= now) this.#limits.delete(earlier);
    return Math.min(...this.#limits.keys());
  }

  #readAged(wakeup: Wakeup): void {
    const { world } = this.#context;
    if (wakeup.sweep) this.#aged.clear();
    const ids = wakeup.sweep
      ? world.by(networkAddresses, "state", "aged").map(({ id }) => id)
      : changedIds(wakeup, networkAddresses.name);
    const aged = ids.flatMap((id) => {
      this.#aged.delete(id);
      const horizon = world.get(networkAddresses, id)?.row.released?.horizon;
      return horizon === undefined ? [] : [{ id, horizon }];
    });
    for (const { id } of aged.toSorted((a, b) => a.horizon - b.horizon)) this.#aged.add(id);
  }
}
