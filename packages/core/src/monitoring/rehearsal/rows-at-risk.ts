/** Which acknowledged rows each database of the lost nodes would lose for good. */
import { spanText } from "../../kernel/text/span-text.ts";
import type { World } from "../../kernel/world.ts";
import { showCatalog } from "../../storage/backup/show.ts";
import { restorableSpans } from "../../storage/backup/point-in-time/spans.ts";
import { databases } from "../../storage/database/state.ts";
import { isCurrent, peersOf } from "../../storage/drbd/state.ts";
import { hasPromotableStandby } from "../../storage/standby/state.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import type { Aftermath } from "./aftermath.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";

/** The log reaches the repository within this time. */
const logDelayMs = 60_000;

export function describeRowsAtRisk({ before, nodes }: Aftermath, now: number): readonly string[] {
  return nodes
    .flatMap((node) => [...before.by(volumes, "kept", node), ...before.by(volumes, "onCloudDisk", node)])
    .filter(({ id }) => before.get(databases, id) !== undefined)
    .map((volume) => `the database in ${nameOfVolume(before, volume.id)} ${describeLoss(before, volume, nodes, now)}`);
}

function describeLoss(world: World, volume: Volume, lostNodes: readonly string[], now: number): string {
  const { id, row } = volume;
  if (isOnCloudDisk(row.driver)) return "loses no row: its cloud disk outlives the node";
  const replica = row.replica !== null && !lostNodes.includes(row.replica.node) ? row.replica : undefined;
  if (replica !== undefined && hasPromotableStandby(world, volume)) return `loses no row: its standby on ${replica.node} has all`;
  const copy = peersOf(row).find((peer) => isCurrent(world, peer) && !lostNodes.includes(peer.node));
  if (copy !== undefined) return `loses no row: its copy on ${copy.node} has all`;
  const logUntil = restorableSpans(world, id, now).at(-1)?.until;
  const backedUpAt = showCatalog(world, id).backups.at(-1)?.at;
  const sources = [
    {
      name: `its ${replica?.standbySince === undefined ? "replica" : "standby"} on ${replica?.node}`,
      until: replica?.copy?.asOf,
    },
    { name: "its log in the repository", until: logUntil && Math.min(logUntil, now - logDelayMs) },
    // A recovery replays a log that goes past the backup, so the log's worst case is the figure to tell.
    { name: "its last backup", until: (logUntil ?? 0) > (backedUpAt ?? 0) ? undefined : backedUpAt },
  ];
  const [best] = sources.toSorted((one, other) => (other.until ?? 0) - (one.until ?? 0));
  if (best?.until === undefined) return "loses all rows";
  return `loses the rows of up to the last ${spanText(Math.max(0, now - best.until))}: ${best.name} has the others`;
}
