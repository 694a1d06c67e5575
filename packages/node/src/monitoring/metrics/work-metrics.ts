/** What the cluster has and runs, counted by the rows' indexes. All members say the same. */
import { firingAlerts } from "@aether/core/internal/monitoring/alert/state";
import { services } from "@aether/core/internal/delivery/application/state";
import { auctions } from "@aether/core/internal/workloads/auction/state";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { isFinal, states } from "@aether/core/internal/delivery/deployment/transitions";
import { severities } from "@aether/core/internal/kernel/condition";
import type { World } from "@aether/core/internal/kernel/world";
import { machines } from "@aether/core/internal/metal/machine/state";
import { phases } from "@aether/core/internal/metal/machine/transitions";
import { liveStates, placements } from "@aether/core/internal/workloads/placement/state";
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import { whole } from "@aether/core/internal/delivery/release/rollout";
import { listUsages } from "@aether/core/internal/storage/volume/usage";
import { WorkloadType } from "@aether/core/internal/workloads/spec/keys/stored-values";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { gauge, gaugeBy } from "./kinds.ts";
import type { Metric } from "@aether/core/internal/monitoring/metrics/text-format";

export function workMetrics(world: World): readonly Metric[] {
  const open = states.flatMap((state) => (isFinal(state) ? [] : world.by(deployments, "state", state)));
  const shares = open.flatMap(({ id, row }) =>
    row.confirmed === null ? [] : { labels: { deployment: id, service: serviceOf(id) }, value: row.confirmed / whole },
  );
  const firing = firingAlerts(world).filter(({ row }) => !row.silenced);
  return [
    gaugeBy("aether_workloads", "Workloads by type.", "type", WorkloadType.literals, (type) =>
      world.countBy(workloads, "type", type),
    ),
    gauge("aether_workloads_unplaced", "Workloads with an instance that no node can take.", world.count(auctions)),
    gaugeBy("aether_instances", "Placed instances of workloads, by their node's last report.", "state", liveStates, (state) =>
      world.countBy(placements, "state", state),
    ),
    gauge("aether_services", "Services of applications.", world.count(services)),
    gaugeBy("aether_deployments", "Deployments that are kept, by state.", "state", states, (state) =>
      world.countBy(deployments, "state", state),
    ),
    {
      name: "aether_deployment_traffic_ratio",
      type: "gauge",
      help: "Share of the traffic that an open deployment's candidate gets.",
      samples: shares,
    },
    ...volumeMetrics(world),
    gaugeBy("aether_machines", "Machines by phase.", "phase", phases, (phase) => world.countBy(machines, "phase", phase)),
    gaugeBy(
      "aether_alerts",
      "Alerts that fire and are not silenced.",
      "severity",
      severities,
      (severity) => firing.filter(({ row }) => row.severity === severity).length,
    ),
  ];
}

function volumeMetrics(world: World): readonly Metric[] {
  const usages = Array.from(listUsages(world), ({ volume: { id, row }, usedBytes }) => ({
    labels: { volume: id, node: row.node },
    usedBytes,
    sizeBytes: row.sizeBytes,
  }));
  return [
    {
      name: "aether_volume_used_bytes",
      type: "gauge",
      help: "What a volume holds, as its node last reported.",
      samples: usages.map(({ labels, usedBytes }) => ({ labels, value: usedBytes })),
    },
    {
      name: "aether_volume_size_bytes",
      type: "gauge",
      help: "The size of a volume that has one, and whose usage is known.",
      samples: usages.filter(({ sizeBytes }) => sizeBytes > 0).map(({ labels, sizeBytes }) => ({ labels, value: sizeBytes })),
    },
  ];
}
