/** The simulated domains: wrong clocks, workloads, fences, deployments and so on. The plan says which of them a run has. */
import { Agents } from "./profiles/cluster/agents/agents.ts";
import { Alerts } from "./profiles/monitoring/alerts.ts";
import type { Cluster } from "./cluster/cluster.ts";
import { Deployments } from "./profiles/delivery/deployments.ts";
import { Flips } from "./profiles/bond-flip/flips.ts";
import { Fences } from "./profiles/fencing/fences.ts";
import { Rollouts } from "./profiles/maintenance/rollouts.ts";
import { Machines } from "./profiles/metal/machines.ts";
import { Migrations } from "./profiles/migration/migrations.ts";
import { PrivateNetwork } from "./profiles/network/private-network.ts";
import { Outages } from "./profiles/outages/outages.ts";
import { WrongClocks } from "./profiles/cluster/clocks/wrong-clocks.ts";
import { Workloads } from "./profiles/workloads/workloads.ts";
import { Replication } from "./profiles/replication/replication.ts";
import { Replicas } from "./profiles/failover/replicas.ts";
import { StandbyModel } from "./profiles/failover/standby-model.ts";

export type Domains = ReturnType<typeof makeDomains>;

/** In the order in which they start. Call it before the first member does. */
export function makeDomains(cluster: Cluster) {
  const { plan } = cluster;
  const workloads = plan.agents && plan.workloads && new Workloads(cluster, plan.agents, plan.workloads);
  const fences = workloads && plan.fences && new Fences(workloads, plan.fences);
  const hasApplication = plan.profile === "deployments" || plan.outages !== undefined || plan.privateNetwork?.hasApplication;
  const deployments = workloads && hasApplication ? new Deployments(workloads) : undefined;
  const outages = workloads && deployments && plan.outages && new Outages(workloads, deployments, plan.outages);
  const alerts = plan.agents && ["alerts", "everything"].includes(plan.profile) ? new Alerts(cluster, plan.agents) : undefined;
  const rollouts = workloads && plan.rollouts && new Rollouts(workloads, plan.rollouts);
  const migrations = workloads && plan.migrations && new Migrations(workloads, plan.migrations);
  const flips = workloads && plan.flips && new Flips(workloads, plan.flips);
  const replication = workloads && plan.replication && new Replication(workloads, plan.replication);
  // Every second seed has a database with a standby.
  const Copies = plan.seed % 2 === 0 ? StandbyModel : Replicas;
  const replicas = workloads && plan.profile === "failovers" ? new Copies(workloads) : undefined;
  const innerWorkOf = (replicas ?? replication ?? flips ?? migrations ?? rollouts ?? outages ?? deployments ?? workloads)?.workOf;
  const privateNetwork =
    workloads && innerWorkOf && plan.privateNetwork && new PrivateNetwork(workloads, plan.privateNetwork, innerWorkOf);
  const workOf = privateNetwork?.workOf ?? innerWorkOf;
  const agents = plan.agents && plan.profile !== "machines" ? new Agents(cluster, plan.agents, workOf) : undefined;
  const machines = plan.agents && plan.machines && new Machines(cluster, plan.agents, plan.machines, agents?.hubs);
  const clocks = plan.clocks && new WrongClocks(cluster, plan.clocks);
  return {
    clocks,
    agents,
    workloads,
    fences,
    deployments,
    alerts,
    machines,
    outages,
    rollouts,
    migrations,
    flips,
    replication,
    privateNetwork,
    replicas,
  };
}

/** After the faults. `settle` lets time pass until the list is empty. */
export async function concludeDomains(
  {
    clocks,
    agents,
    workloads,
    fences,
    deployments,
    alerts,
    machines,
    outages,
    rollouts,
    migrations,
    flips,
    replication,
    privateNetwork,
  }: Domains,
  settle: (rule: string, wrong: () => readonly string[]) => Promise<void>,
): Promise<void> {
  await clocks?.conclude(settle);
  await fences?.conclude(settle);
  await rollouts?.conclude(settle);
  await flips?.conclude(settle);
  if (agents !== undefined) await settle("agents settle after the faults", () => agents.unsettled());
  // Migrations are checked again when the workloads are purged.
  // Machines come last: they set the clocks ahead, past the due times of jobs.
  for (const part of [privateNetwork, alerts, outages, deployments, replication, migrations, workloads, migrations, machines])
    await part?.conclude(settle);
}
