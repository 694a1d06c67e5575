/**
 * The notes of a volume with a standby (docs/internals/storage.md). A **lineage** is a `standbyId`, a dot and a random word. The
 * primary draws it, and a restore removes it. So a standby with the primary's lineage has a part of the primary's present history.
 */
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import { DataNotes } from "../../drivers/data-notes.ts";
import { locateVolume } from "../../volumes/volumes.ts";
import type { StandbyPorts } from "./ports.ts";

/** The values of the note `standby-data` besides a lineage: a former primary's data, and nothing or a part of a first copy. */
export const obsoleteData = "obsolete";
export const partialData = "partial";
/** A second value beside a lineage, once its promotion has begun. Such data can follow no more. */
export const forkedData = "forked";

export const isLineageOf = (value: string | undefined, standbyId: string): boolean => value?.startsWith(`${standbyId}.`) === true;

export async function openVolume(ports: Pick<StandbyPorts, "driver" | "dataDir" | "view">, id: string, known?: Storage) {
  const order = volumesInView.get(ports.view(), id);
  const storage = order ?? known;
  if (storage === undefined) throw new Error(`the node's view has no volume ${id}`);
  const located = await locateVolume({ runtimes: ports, dataDir: ports.dataDir }, id, storage);
  return { ...located, notes: new DataNotes(located), sizeBytes: order?.sizeBytes ?? 0 };
}
