/**
 * What the replicator does with a standby's data, and with that of a former primary of which the log says that it holds nothing more. Such
 * data has the note `standby-data`. It is not set aside: a standby may go on from it, and else it is deleted when the view allows that.
 */
import type { Holders } from "@aether/core/internal/storage/volume/order";
import type { DiskDriver } from "../../../workloads/runtime/runtime.ts";
import type { DataNotes } from "../../drivers/data-notes.ts";
import { obsoleteData, partialData } from "./notes.ts";

interface Holder {
  readonly node: string;
  readonly id: string;
  readonly holders: Holders;
  readonly notes: DataNotes;
  readonly disks: DiskDriver;
  readonly setAside: () => Promise<void>;
}

/** For a node that is not the primary, while no task has the data. It resolves with whether data stays that no standby uses. */
export async function arrangeFormerData({ node, id, holders, notes, disks, setAside }: Holder): Promise<boolean> {
  const isReplica = holders.replica === node;
  await notes.set("standby", null);
  let isNoted = (await notes.values("standby-data")).length > 0;
  if (!isNoted && holders.obsoleteOn?.includes(node) === true && (await disks.has(id))) {
    await notes.set("standby-data", obsoleteData);
    isNoted = true;
  }
  if (!isNoted) await setAside();
  if (isReplica && holders.hasStandby === true) {
    if (!isNoted) await notes.set("standby-data", partialData);
    return false;
  }
  if (!isNoted) return false;
  // A replica of files needs the place at once, since a later deletion would take its copy along.
  if (!holders.superseded && !isReplica && (await disks.has(id))) return true;
  // Snapshots of the time when this node was the primary exist nowhere else.
  await ((await disks.listSnapshots(id)).length > 0 ? setAside() : disks.delete(id));
  await notes.set("standby-data", null);
  return false;
}
