/** The leader's controller of receivers: it orders messages, sends them, and records how that went (docs/internals/monitoring.md). */
import { alerts } from "@aether/core/internal/monitoring/alert/state";
import { changedIds } from "@aether/core/internal/kernel/controller";
import { receivers } from "@aether/core/internal/monitoring/receiver/state";
import type { NodeController } from "../../cluster/runner/controller.ts";
import { Courier, type CourierPorts } from "./courier.ts";

export const notifierController = (ports: CourierPorts): NodeController => ({
  name: "receivers",
  gapMs: 100,
  start(context) {
    const couriers = new Map<string, Courier>();
    const abort = new AbortController();
    const { world } = context;
    return {
      reconcile(wakeup, now) {
        for (const [name, courier] of couriers)
          if (world.get(receivers, name) === undefined && courier.busy === null) couriers.delete(name);
        const changed =
          world.count(receivers) === 0 ? [] : changedIds(wakeup, alerts.name).flatMap((id) => world.get(alerts, id) ?? []);
        for (const { id, row } of [...world.all(receivers)].toSorted((a, b) => (a.id < b.id ? -1 : 1))) {
          const courier = couriers.getOrInsertComputed(id, () => new Courier(id, ports, context, abort.signal));
          courier.pass(row, wakeup.sweep ? null : changed, now);
        }
        return [];
      },
      async stop() {
        abort.abort();
        await Promise.all([...couriers.values()].flatMap(({ busy }) => busy ?? []));
      },
    };
  },
});
