/** What the cluster's `[network]` means for the scheduler and for agents (docs/internals/workloads.md). */
import { adminSourcesIn, findAdminSourcesObstacle } from "../../config/admin-sources.ts";
import type { Difference } from "../../config/changes.ts";
import { logSectionIn } from "../../config/log-settings.ts";
import { networkSectionIn, networkSettingsIn, type NetworkSettings } from "../../config/network-settings.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { levelSupports, refuseFeature } from "../../kernel/features.ts";
import type { NounView } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { isBelowFloor } from "../../old-data/floor.ts";
import { agentLifecycle, agents, isKnownToLack } from "../agent/state.ts";
import { supports, theCluster, type ClusterRow } from "./state.ts";
import { mayAdmitNodes, portPolicyInView, type PortPolicy } from "./view-key.ts";
import { diskSectionsIn } from "../../config/disk-settings.ts";

export function portPolicyOf({ configuration }: Pick<ClusterRow, "configuration">): PortPolicy {
  const section = networkSectionIn(configuration);
  const network = networkSettingsIn(configuration);
  return {
    privatePorts: section.private_ports === true || network?.mode === "enforcing",
    allowFrom: section.allow_from ?? [],
    ...(network && { network }),
  };
}

/** Undefined while the private network is off. */
export function networkSettingsOf(world: World): NetworkSettings | undefined {
  const cluster = theCluster(world);
  return cluster && portPolicyOf(cluster.row).network;
}

export function arePortsPrivate(world: World): boolean {
  const cluster = theCluster(world);
  return cluster !== undefined && portPolicyOf(cluster.row).privatePorts;
}

/** Otherwise a node knows only its peers. */
export function needsNodeAddresses(world: World): boolean {
  const cluster = theCluster(world);
  return cluster === undefined || mayAdmitNodes(portPolicyOf(cluster.row));
}

/** Why the cluster cannot take these changes of `[network]`, or null. */
export function networkRefusal(world: World, changes: readonly Difference[]): Rejection | null {
  if (!changes.some(({ key, wanted }) => key === "network.private_ports" && wanted === true)) return null;
  const old = listManagedAgents(world).find(({ row }) => isBelowFloor(row.report?.state.level));
  if (old === undefined) return null;
  const message = `the agent of node ${old.id} takes no orders until it is upgraded, and would leave its ports open`;
  return reject("conflict", message, "upgrade the agents first: aether cluster upgrade");
}

const listManagedAgents = (world: World) =>
  [...world.all(agents)].filter(({ row }) => agentLifecycle(row) === "active" && row.observeOnly !== true);

/** Why the cluster cannot have this configuration's `admin_from`, or null. */
export function adminSourcesRefusal(world: World, configuration: unknown, changes: readonly Difference[]): Rejection | null {
  const isChanged = changes.some(({ key }) => key === "network.admin_from");
  if (isChanged && !supports(world, "adminSources")) return refuseFeature("adminSources", "admin_from");
  const obstacle = findAdminSourcesObstacle(configuration, false);
  if (obstacle !== null) return reject("conflict", obstacle.message, obstacle.hint);
  if (!isChanged || adminSourcesIn(configuration) === undefined || theCluster(world)?.row.provider !== "hosts") return null;
  const old = listManagedAgents(world).find(({ row }) => isKnownToLack(row, "adminSources"));
  if (old === undefined) return null;
  const message = `the agent of node ${old.id} is older than 0.9.0, and would leave its ssh open`;
  return reject("conflict", message, "upgrade the agents first: aether cluster upgrade");
}

export const portPolicyView: NounView<ClusterRow, PortPolicy> = {
  key: portPolicyInView,
  to: "all",
  render(row, level) {
    const policy = portPolicyOf(row);
    const asksForSomething = policy.privatePorts || policy.allowFrom.length > 0 || policy.network !== undefined;
    const logs = logSectionIn(row.configuration);
    const protectsDisk = diskSectionsIn(row.configuration).volumes?.protect_disk === true;
    const sshFrom = row.provider === "hosts" && levelSupports(level, "adminSources") && adminSourcesIn(row.configuration);
    const others = {
      ...(sshFrom && { sshFrom }),
      ...(Object.keys(logs).length > 0 && { logs }),
      ...(protectsDisk && { protectsDisk }),
    };
    return asksForSomething || Object.keys(others).length > 0 ? { ...policy, ...others } : undefined;
  },
};

/** The nodes of a local cluster have their workloads on loopback, whatever the mode. */
export const isNetworkEnforced = (world: World): boolean =>
  networkSettingsOf(world)?.mode === "enforcing" && theCluster(world)?.row.provider !== "local";
