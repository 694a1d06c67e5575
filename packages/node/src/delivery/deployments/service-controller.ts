/** The leader's controller of services: it finds the services that a change concerns, and issues a command for each that has a next step. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { ReconcileService } from "@aether/core/internal/delivery/application/commands";
import { planService } from "@aether/core/internal/delivery/application/plan";
import { services } from "@aether/core/internal/delivery/application/state";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { entrances } from "@aether/core/internal/delivery/ingress/state";
import { fences } from "@aether/core/internal/fencing/fence/state";
import { generations } from "@aether/core/internal/cluster/generation/state";
import { changedIds, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { placements, workloadOf } from "@aether/core/internal/workloads/placement/state";
import { nodeClasses } from "@aether/core/internal/metal/objects/state";
import { pools } from "@aether/core/internal/workloads/pool/state";
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import { routings } from "@aether/core/internal/delivery/routing/state";
import { auctions } from "@aether/core/internal/workloads/auction/state";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { serviceOfWorkload } from "@aether/core/internal/delivery/discovery/naming";
import { replacesData, volumeJobs } from "@aether/core/internal/storage/job/state";
import { workloadsOfVolume } from "@aether/core/internal/workloads/placement/volume-users";
import type { NodeController } from "../../cluster/runner/controller.ts";

export const serviceController: NodeController = {
  name: "services",
  // Late for `planWorkload()`: the scheduler carries that plan out, and its placements and auctions wake this controller.
  // Late for `chassis`, `cluster`, `fencing`, `instance`, `machine`, `nic`, `node`, `operation`, `ownership`, `tenant`, `vm-address-hold`,
  // `vm-network`, `vm-snapshot`, `volume`, `volume-backup`, `volume-migration`: they lead from a restore to its workload, describe the job
  // that a deployment waits for, and decide what a removal forgets.
  // Late for `network-address`: an instance gets its address before the receipt that has its link.
  // Needs no wake-up for `public-address`: no decision depends on the address that is shown for a job.
  // Needs no wake-up for `host-grant`: the scheduler stops what has lost its grant, and those placements wake this controller.
  // Needs no wake-up for `secret`: one is staged in the entry that requests its deployments, and is settled when those change.
  watches: [
    services,
    deployments,
    routings,
    workloads,
    placements,
    successors,
    auctions,
    agents,
    fences,
    entrances,
    generations,
    pools,
    nodeClasses,
    volumeJobs,
  ].map(({ name }) => name),
  // Each change of a routing goes to every entrance whole, so receipts that come together share one.
  gapMs: 10,
  start({ world, wakeIn }) {
    const againAt = new Map<string, number>();
    return {
      reconcile(wakeup, now) {
        const due = [...againAt].flatMap(([name, at]) => (at <= now ? [name] : []));
        const commands = [...new Set([...concerned(world, wakeup), ...due])].toSorted().flatMap((name) => {
          const service = world.get(services, name);
          const plan = service === undefined ? { events: [], againAt: Infinity } : planService(world, service, now);
          // Check again after a command: if it finds nothing to do, it changes no row, and nothing else would wake this controller.
          const at = plan.events.length > 0 ? now + recheckMs : plan.againAt;
          if (at === Infinity) againAt.delete(name);
          else againAt.set(name, at);
          return plan.events.length > 0 ? [ReconcileService.of(name, {})] : [];
        });
        if (againAt.size > 0) wakeIn(Math.min(...againAt.values()) - now);
        return commands;
      },
    };
  },
};

const recheckMs = 500;

function concerned(world: World, wakeup: Wakeup): readonly string[] {
  if (world.count(services) === 0) return [];
  const changed = ({ name }: { readonly name: string }) => changedIds(wakeup, name);
  const nodes = [...changed(agents), ...changed(fences)];
  const isGeneral =
    [entrances, generations, pools, nodeClasses].some((table) => changed(table).length > 0) ||
    nodes.some((node) => world.get(entrances, node) !== undefined);
  if (wakeup.sweep || isGeneral) return Array.from(world.all(services), ({ id }) => id);
  const placed = [...changed(placements), ...nodes.flatMap((node) => world.by(placements, "node", node).map(({ id }) => id))];
  // An instance leaves the routing only when its successor is ready, or its drain has found no node for one.
  const succeeded = [...changed(successors).map(workloadOf), ...changed(auctions)];
  // A restore waits for its instance's drain.
  const restored = changed(volumeJobs).flatMap((id) => {
    const job = world.get(volumeJobs, id)?.row;
    return job !== undefined && replacesData(job.task) ? workloadsOfVolume(world, job.volume) : [];
  });
  const owners = [...new Set([...changed(workloads), ...placed.map(workloadOf), ...succeeded, ...restored])].flatMap((id) => {
    const spec = world.get(workloads, id)?.row.spec;
    if (spec === undefined) return ownersOfPurged(world, id);
    const { service, application } = spec;
    return service ?? (application === undefined ? [] : world.by(services, "application", application).map((each) => each.id));
  });
  const released = changed(deployments).flatMap((id) => [id, ...(world.get(deployments, id)?.row.together ?? [])]);
  // The services of an application wait for each other's stops and starts.
  const applications = new Set(changed(services).flatMap((id) => world.get(services, id)?.row.application ?? []));
  const siblings = [...applications].flatMap((name) => world.by(services, "application", name).map(({ id }) => id));
  return [...changed(services), ...siblings, ...changed(routings), ...released.map(serviceOf), ...owners];
}

/**
 * The services that a purged workload may concern, since no row names its owner any more. A release is named after its service, and a job
 * may have held back a deployment.
 */
const ownersOfPurged = (world: World, workload: string): readonly string[] => [
  workload,
  serviceOfWorkload(workload),
  ...world.by(deployments, "state", "queued").map(({ id }) => serviceOf(id)),
];
