/** The leader's controller of services: it issues a command for each service that has a next step. */
import { ReconcileService } from "@aether/core/internal/delivery/application/commands";
import { planService } from "@aether/core/internal/delivery/application/plan";
import { services } from "@aether/core/internal/delivery/application/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { subjectsOf } from "@aether/core/internal/kernel/controller";
import type { NodeController } from "../../cluster/runner/controller.ts";

export const serviceController: NodeController = {
  name: "services",
  // Each change of a routing goes to every entrance whole, so receipts that come together share one.
  gapMs: 10,
  start({ world, wakeIn }) {
    const againAt = new Map<string, number>();
    return {
      *reconcile(wakeup, now) {
        const due = [...againAt].flatMap(([name, at]) => (at <= now ? [name] : []));
        const { outdated, review } = subjectsOf(world, wakeup, [services]);
        const commands: Command[] = [];
        for (const name of [...new Set([...outdated, ...due])].toSorted()) {
          const plan = review(name, () => {
            const service = world.get(services, name);
            return service === undefined ? { events: [], againAt: Infinity } : planService(world, service, now);
          });
          // Check again after a command: if it finds nothing to do, it changes no row, and nothing else would wake this controller.
          const at = plan.events.length > 0 ? now + recheckMs : plan.againAt;
          if (at === Infinity) againAt.delete(name);
          else againAt.set(name, at);
          if (plan.events.length > 0) commands.push(ReconcileService.of(name, {}));
          yield;
        }
        if (againAt.size > 0) wakeIn(Math.min(...againAt.values()) - now);
        return commands;
      },
    };
  },
};

const recheckMs = 500;
