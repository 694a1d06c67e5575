/** Which specs can have `failover` (docs/internals/fencing.md). Agents load this file, so it imports nothing of Effect. */
import type { SpecFault } from "./fault.ts";
import type { Template, WorkloadSpec } from "./spec.ts";
import { isReader } from "./storage.ts";

/** A silent node may take writes until it is given up, so this much of the accepted loss is not available for the age of a copy. */
export const failoverMarginMs = 60_000;

/** What the other volumes of a database with a standby may lose. Most are empty, such as an image's unused VOLUME, and must not hold it back. */
export const besideStandbyLossMs = 300_000;

/** Two copies in a row may fail or be slow before the replica is too old. */
export function copyIntervalFor(failoverMs: number): number {
  const lossMs = failoverMs === 0 ? besideStandbyLossMs : failoverMs;
  return Math.min(300_000, 1_000 * Math.floor((lossMs - failoverMarginMs) / 4_000));
}

/**
 * Whether its instance may start elsewhere without a proof. An instance that wakes up late must find only its own node's copy of the data.
 * The spec's rules see to that, but a machine can get further disks while it runs.
 */
export const failsOver = ({ failoverMs, volumes }: Template): boolean =>
  failoverMs !== undefined && volumes.every((entry) => isReader(entry) || entry.replication !== undefined);

export function* failoverFaults(spec: WorkloadSpec): Iterable<SpecFault> {
  const { failoverMs, volumes } = spec.template;
  if (failoverMs === undefined) return;
  const obstacle = findObstacle(spec);
  if (obstacle !== undefined)
    yield {
      path: ["template", "failoverMs"],
      message: `failover is not for ${obstacle}`,
      hint: "leave failover out; if the application has it, give this service failover = false",
    };
  if (failoverMs === 0 && spec.template.kind === "vm" && volumes.length > 0)
    yield {
      path: ["template", "failoverMs"],
      message: 'failover = "0s" is for PostgreSQL in a container or a process, and not for a machine',
      hint: 'give it a loss that you accept, such as failover = "5m"; or leave failover out, and put its disk on DRBD',
    };
  for (const [at, { replication }] of volumes.entries()) {
    if (replication === undefined) continue;
    const path = ["template", "volumes", at];
    const hint = "leave replicate_every and max_loss out, or accept a longer loss";
    const maxLossMs = replication.maxLossMs ?? 0;
    // A promotion goes by the volume's limit alone.
    if (maxLossMs > failoverMs) yield { path, message: "max_loss is above the loss that failover accepts", hint };
    else if ((failoverMs === 0 ? besideStandbyLossMs : maxLossMs) <= replication.everyMs + failoverMarginMs)
      yield { path, message: "the accepted loss does not cover replicate_every and the minute that a failover takes", hint };
  }
}

function findObstacle({ type, template }: WorkloadSpec): string | undefined {
  const { stay, whenCutOff, peers, singleton, vm } = template;
  if (type === "daemon" || stay === true) return "a workload that stays on its nodes";
  if (whenCutOff === "run") return "a singleton that runs on when it is cut off";
  if (peers !== undefined) return "a service with [peers], whose program fails over by itself";
  // No lease would stop it on a node that is cut off, so two machines would keep one address.
  if (!singleton && (vm?.network ?? vm?.nics) !== undefined) return "a bridged machine without singleton = true";
  if (!failsOver(template)) return "a shared, standalone or DRBD volume, which moves only after a proven fence";
  return undefined;
}
