/** The leader's controller of lasting addresses: each service that a workload uses has a row with its ports and shares. */
import { services } from "@aether/core/internal/delivery/application/state";
import { clusters, supports } from "@aether/core/internal/cluster/cluster/state";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { changedIds, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { placements, workloadOf } from "@aether/core/internal/workloads/placement/state";
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import { UpdateAddress } from "@aether/core/internal/delivery/discovery/commands";
import { addresses } from "@aether/core/internal/delivery/discovery/state";
import { wantedAddress } from "@aether/core/internal/delivery/discovery/wanted-address";
import { listNeededServices } from "@aether/core/internal/workloads/spec/bindings";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import type { NodeController } from "../../cluster/runner/controller.ts";

const recheckMs = 500;

export const addressController: NodeController = {
  name: "service-addresses",
  gapMs: 20,
  start({ world, wakeIn }) {
    /** A name stays here until its row is what it should be, so a command that is lost is made again. */
    let unsettled: readonly string[] = [];
    return {
      reconcile(wakeup) {
        if (!supports(world, "serviceAddresses")) return [];
        unsettled = [...new Set([...unsettled, ...concerned(world, wakeup)])].filter((name) => {
          const stored = world.get(addresses, name)?.row;
          const wanted = wantedAddress(world, name);
          return stored !== wanted && !isSameJson(stored, wanted);
        });
        if (unsettled.length > 0) wakeIn(recheckMs);
        return unsettled.map((name) => UpdateAddress.of(name, {}));
      },
    };
  },
};

function concerned(world: World, wakeup: Wakeup): readonly string[] {
  const isGeneral = wakeup.sweep || changedIds(wakeup, clusters.name).length > 0;
  const changed = isGeneral ? Array.from(world.all(workloads), ({ id }) => id) : changedIds(wakeup, workloads.name);
  // A workload that has ceased to use a service no longer names it.
  const unused = isGeneral || changed.length > 0 ? Array.from(world.all(addresses), ({ id }) => id) : [];
  const placed = new Set(changedIds(wakeup, placements.name).map(workloadOf));
  const templates = changed.flatMap((id) => world.get(workloads, id)?.row.spec.template ?? []);
  return [
    ...changed,
    ...templates.flatMap(listNeededServices),
    ...[...placed].filter((id) => world.countBy(workloads, "awaits", id) > 0),
    ...[...changed, ...placed].flatMap((id) => world.get(workloads, id)?.row.spec.service ?? []),
    ...unused.filter((name) => isGeneral || world.countBy(workloads, "uses", name) === 0),
    ...changedIds(wakeup, services.name),
    ...changedIds(wakeup, deployments.name).map(serviceOf),
  ];
}
