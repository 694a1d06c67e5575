/** The leader's controller that rebalances the pools which ask for it. It only migrates machines live, so it interrupts nothing. */
import type { World } from "@aether/core/internal/kernel/world";
import { operations } from "@aether/core/internal/maintenance/operation/state";
import { reboots } from "@aether/core/internal/maintenance/reboot/state";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { pools, rebalanceRules } from "@aether/core/internal/workloads/pool/state";
import { requestMigration } from "@aether/core/internal/migration/vm/request";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { AuctionPorts } from "./controller.ts";
import { planRebalance } from "./rebalance.ts";

export const rebalanceController = ({ askAgents }: AuctionPorts): NodeController => ({
  name: "rebalance",
  start({ world, wakeIn, submit }) {
    // A new leader waits a whole interval, so that elections cannot raise the rate of moves.
    const lastAt = new Map<string, number>();
    return {
      async reconcile(_wakeup, now) {
        for (const { id: pool, row } of [...world.all(pools)].toSorted((a, b) => (a.id < b.id ? -1 : 1))) {
          const { everyMs, gainMin, movesMax } = rebalanceRules(row);
          if (everyMs === undefined) {
            lastAt.delete(pool);
            continue;
          }
          const since = lastAt.get(pool) ?? now;
          const isDue = now >= since + everyMs;
          lastAt.set(pool, isDue ? now : since);
          wakeIn(isDue ? everyMs : since + everyMs - now);
          if (!isDue || isMaintained(world)) continue;
          const { moves } = await planRebalance(world, askAgents, now, { pool, gainMin, movesMax, liveOnly: true });
          for (const move of moves) {
            const placement = world.get(placements, move.placement);
            if (placement !== undefined) await submit(requestMigration(placement, "rebalance", move.to));
          }
        }
        return [];
      },
    };
  },
});

/** The load is about to change anyway, and the emptiest node may be the next one to be drained. */
const isMaintained = (world: World): boolean =>
  world.by(operations, "is", "open").some(({ row }) => row.paused === null) ||
  [...world.all(reboots)].some(({ row }) => row.ended === null);
