/** Own hosts: this computer logs in to them, and installs, starts and removes Aether there. */
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import type { Machines } from "../provision/machines.ts";
import { prepareAgents } from "./agents.ts";
import { startOnHosts, stopOnHosts } from "./daemons.ts";
import { planDestruction } from "./destroy.ts";
import { HostsCluster } from "./hosts-cluster.ts";
import { makeHostsProvisioner } from "./hosts-provisioner.ts";
import { replaceOnHosts } from "./replace.ts";
import { prepareMembers } from "./scale.ts";

export const hostMachines = (settings: HostsSettings): Machines => ({
  provisioner: makeHostsProvisioner(settings),
  start: (cluster) => startOnHosts(cluster, settings),
  stop: (cluster) => stopOnHosts(cluster, settings),
  prepareMembers,
  prepareAgents,
  retire: async ({ journal, shell, inform }, node, givenUp) =>
    (await HostsCluster.open(journal.name, shell, inform)).retire(node, givenUp),
  prepareReplacement: async () => replaceOnHosts,
  planDestruction: (doomed) => planDestruction(doomed, settings),
});
