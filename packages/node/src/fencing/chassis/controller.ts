/** The leader's controller of chassis: checks each one after an order, after a failure, and every 10 minutes. */
import { chassisTable } from "@aether/core/internal/fencing/chassis/state";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { Clock } from "@aether/raft/internal/types";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { ChassisCheck, type CheckPorts } from "./check.ts";

/** Retries are slow, because managers lock an account after a few wrong passwords. */
const checksMax = 8;
const retryMs = 30_000;
const recheckMs = 600_000;

interface Checked {
  readonly order: number;
  readonly failures: number;
  readonly nextAt: number;
}

export const chassisController = (ports: CheckPorts & { readonly timers: Pick<Clock, "now"> }): NodeController => ({
  name: "chassis",
  start({ world, submit, wake, wakeIn }) {
    const abort = new AbortController();
    const running = new Map<string, Promise<void>>();
    const checked = new Map<string, Checked>();
    const check = async (name: string, order: number, failures: number) => {
      const isWell = await new ChassisCheck({ ...ports, world, submit }, name, order, abort.signal).run();
      const pauseMs = isWell ? recheckMs : backoffMs(retryMs, failures, recheckMs);
      checked.set(name, { order, failures: isWell ? 0 : failures + 1, nextAt: ports.timers.now() + pauseMs });
      running.delete(name);
      wake();
    };
    return {
      reconcile() {
        for (const [name, { order }] of checked) if (world.get(chassisTable, name)?.row.order !== order) checked.delete(name);
        const idle = Array.from(world.all(chassisTable))
          .filter(({ id }) => !running.has(id))
          .map(({ id, row: { order } }) => ({ id, order, failures: 0, nextAt: 0, ...checked.get(id) }));
        const now = ports.timers.now();
        for (const { id, order, failures, nextAt } of idle.toSorted((a, b) => a.nextAt - b.nextAt || b.order - a.order)) {
          if (nextAt > now) wakeIn(nextAt - now);
          else if (running.size < checksMax) running.set(id, check(id, order, failures));
        }
        return [];
      },
      async stop() {
        abort.abort();
        await Promise.all(running.values());
      },
    };
  },
});
