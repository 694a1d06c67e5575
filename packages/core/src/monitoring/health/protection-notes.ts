/** What `aether health` says of protections that are missing or slow. These are notes, so that an upgrade changes no script's exit code. */
import { agents } from "../../cluster/agent/state.ts";
import { arePortsPrivate, networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { supports, theCluster } from "../../cluster/cluster/state.ts";
import { findUndecidedProtections } from "../../config/default-keys.ts";
import type { World } from "../../kernel/world.ts";
import { networkNodes } from "../../network/node/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { someOf } from "../alert/names.ts";

const risks: Readonly<Record<string, string>> = {
  private_ports:
    "workloads' automatically chosen ports are OPEN to strangers and other tenants, and a container's also behind ufw",
  mode: "traffic between workloads on different nodes is not encrypted",
  protect_disk: "a volume can fill its node's disk",
};

export function protectionNotes(world: World): readonly string[] {
  const cluster = theCluster(world)?.row;
  // The nodes of a local cluster listen on loopback.
  const isExposed = cluster !== undefined && cluster.provider !== "local" && world.count(workloads) > 0;
  const notes = isExposed ? [noteUndecided(world, cluster.configuration), noteCounting(world), noteOldAgents(world)] : [];
  return [...notes, noteSlowTunnels(world)].filter((note) => note !== null);
}

function noteUndecided(world: World, configuration: unknown): string | null {
  const open = findUndecidedProtections(configuration).map((key) => risks[key]);
  if (open.length === 0) return null;
  const first = supports(world, "diskProtection") ? "" : "finalize the upgrade, and then ";
  return `${open.join("; ")}; ${first}fix that without a restart: aether cluster protect`;
}

function noteCounting(world: World): string | null {
  if (networkSettingsOf(world)?.mode !== "counting") return null;
  return "workloads still reach those that their files do not name; once `aether network refusal list` stays empty: aether network enforce";
}

function noteOldAgents(world: World): string | null {
  const old = arePortsPrivate(world) ? world.by(agents, "has", "no-port-filter").map(({ id }) => id) : [];
  return old.length === 0 ? null : `agents older than 0.7.0 keep no port private: ${someOf(old, 5)}; run: aether cluster upgrade`;
}

function noteSlowTunnels(world: World): string | null {
  const slow = networkSettingsOf(world) === undefined ? [] : world.by(networkNodes, "has", "slow").map(({ id }) => id);
  return slow.length === 0 ? null : `nodes without WireGuard in their kernel use the slower wireguard-go: ${someOf(slow, 5)}`;
}
