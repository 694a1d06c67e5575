/** What `aether health` says of protections that are missing. These are notes, so that an upgrade changes no script's exit code. */
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { findUndecidedProtections } from "../../config/default-keys.ts";
import type { World } from "../../kernel/world.ts";
import { workloads } from "../../workloads/workload/state.ts";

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
  const notes = isExposed ? [noteUndecided(cluster.configuration), noteCounting(world)] : [];
  return notes.filter((note) => note !== null);
}

function noteUndecided(configuration: unknown): string | null {
  const open = findUndecidedProtections(configuration).map((key) => risks[key]);
  if (open.length === 0) return null;
  return `${open.join("; ")}; fix that without a restart: aether cluster protect`;
}

function noteCounting(world: World): string | null {
  if (networkSettingsOf(world)?.mode !== "counting") return null;
  return "workloads still reach those that their files do not name; once `aether network refusal list` stays empty: aether network enforce";
}
