/**
 * A volume keeps its row until its node has deleted the data, which a dead node never does. A backup from that time must not bring the
 * volume back. Its desired state does not tell if the volume's workload was still being purged, so the whole rows are read.
 */
import { volumes, writerOf } from "@aether/core/internal/storage/volume/state";
import type { VolumeRow } from "@aether/core/internal/storage/volume/row";
import { isStandalone } from "@aether/core/internal/workloads/spec/storage";
import { workloads, type WorkloadRow } from "@aether/core/internal/workloads/workload/state";
import type { BackedUpRow } from "@aether/store/internal/backup/types";

/** The ids of the volumes that a person had deleted for good. */
export async function listDeletedVolumes(rows: AsyncIterable<BackedUpRow>): Promise<ReadonlySet<string>> {
  const purged = new Set<string>();
  const all: { readonly id: string; readonly row: VolumeRow }[] = [];
  for await (const { noun, stored } of rows) {
    if (noun === workloads.name && (stored.row as WorkloadRow).wanted === "purged") purged.add(stored.id);
    if (noun === volumes.name) all.push({ id: stored.id, row: stored.row as VolumeRow });
  }
  // A standalone volume, and one of an application, outlive the purge of a workload that has used them.
  const deleted = all.filter(
    ({ id, row }) =>
      row.wanted === "deleted" || (!isStandalone(id) && row.shortName === undefined && purged.has(writerOf({ id, row }))),
  );
  return new Set(deleted.map(({ id }) => id));
}
