/** The leader's controller of lasting addresses: each service that a workload uses has a row with its ports and shares. */
import { services } from "@aether/core/internal/delivery/application/state";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { reviewInSteps } from "@aether/core/internal/kernel/controller";
import { UpdateAddress } from "@aether/core/internal/delivery/discovery/commands";
import { addresses } from "@aether/core/internal/delivery/discovery/state";
import { wantedAddress } from "@aether/core/internal/delivery/discovery/wanted-address";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import type { NodeController } from "../../cluster/runner/controller.ts";

export const addressController: NodeController = {
  name: "service-addresses",
  gapMs: 20,
  start: ({ world }) => ({
    reconcile(wakeup) {
      return reviewInSteps(world, wakeup, [services, workloads, addresses], (name) => {
        const stored = world.get(addresses, name)?.row;
        const wanted = wantedAddress(world, name);
        return stored === wanted || isSameJson(stored, wanted) ? [] : [UpdateAddress.of(name, {})];
      });
    },
  }),
};
