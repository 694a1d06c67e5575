/** What `aether health` says of a private network that is missing or slow. These are notes, since neither is a fault. */
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { networkSectionIn } from "../../config/network-settings.ts";
import { levelSupports } from "../../kernel/features.ts";
import type { World } from "../../kernel/world.ts";
import { networkNodes } from "../../network/node/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { someOf } from "../alert/names.ts";

export function networkNotes(world: World): readonly string[] {
  const cluster = theCluster(world)?.row;
  if (cluster === undefined) return [];
  if (networkSettingsOf(world) !== undefined) {
    const slow = world.by(networkNodes, "has", "slow").map(({ id }) => id);
    return slow.length === 0 ? [] : [`nodes without WireGuard in their kernel use the slower wireguard-go: ${someOf(slow, 5)}`];
  }
  // With `mode = "off"` the operator has chosen. The nodes of a local cluster are on loopback.
  const hasChosen = networkSectionIn(cluster.configuration).mode === "off";
  if (hasChosen || cluster.provider === "local" || world.count(workloads) === 0) return [];
  const when = levelSupports(cluster.featureLevel, "privateNetwork") ? "turn" : "finalize the upgrade, then turn";
  return [`traffic between workloads on different nodes is not encrypted; ${when} on the private network: aether network count`];
}
