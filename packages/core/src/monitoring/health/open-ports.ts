/** What `aether health` says of ports that strangers reach. These are notes, so that an upgrade changes no script's exit code. */
import { agents } from "../../cluster/agent/state.ts";
import { arePortsPrivate } from "../../cluster/cluster/port-policy.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { networkSectionIn } from "../../config/network-settings.ts";
import { levelSupports } from "../../kernel/features.ts";
import type { World } from "../../kernel/world.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { someOf } from "../alert/names.ts";

export function openPortNotes(world: World): readonly string[] {
  const cluster = theCluster(world)?.row;
  // The nodes of a local cluster listen on loopback.
  if (cluster === undefined || cluster.provider === "local" || world.count(workloads) === 0) return [];
  if (arePortsPrivate(world)) {
    const old = world.by(agents, "has", "no-port-filter").map(({ id }) => id);
    return old.length === 0
      ? []
      : [`agents older than 0.7.0 keep no port private: ${someOf(old, 5)}; run: aether cluster upgrade`];
  }
  // With `private_ports = false` the operator has chosen open ports.
  if (networkSectionIn(cluster.configuration).private_ports === false) return [];
  const risk = "workloads' automatically chosen ports are OPEN to strangers and other tenants, and a container's also behind ufw";
  const when = levelSupports(cluster.featureLevel, "privatePorts") ? "close them" : "finalize the upgrade, then close them";
  return [`${risk}; ${when}: aether cluster close-ports`];
}
