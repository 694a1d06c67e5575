/**
 * Which disks a plan may go on writing after an interruption. A clone has the identity and the disk ids of the host that began, and may
 * never be seen together with it, so only what the disks hold can tell the two apart.
 */
import { holdsData, isTableSignature } from "../hardware/facts.ts";
import { findPinned } from "../hardware/identity.ts";
import type { Disk, DiskContent, MachineInventory } from "../hardware/inventory.ts";
import { plannedTableUuid } from "../install-protocol/calls.ts";
import type { Plan } from "../install-protocol/objects.ts";

/**
 * The first of the plan's disks that is not blank, not partitioned for this plan, and not what it was `before`. Those facts are the ones
 * that the plan began with, or have passed this check themselves.
 */
export function findForeignDisk({ digest, wipes }: Plan, before: MachineInventory, now: MachineInventory): Disk | undefined {
  for (const { id } of wipes) {
    const disk = findPinned(id, now.disks);
    const earlier = findPinned(id, before.disks);
    if (disk === null || !holdsData(disk)) continue;
    const isOwn = disk.content.signatures.some((each) => isTableSignature(each) && each.label === plannedTableUuid(digest));
    if (!isOwn && (earlier === null || !isLeftOf(disk.content, earlier.content))) return disk;
  }
  return undefined;
}

/** Unchanged, or partly wiped: a wipe clears the table last, so until then the partitions only lose their types. */
const isLeftOf = (now: DiskContent, before: DiskContent): boolean =>
  now.state === before.state &&
  now.table === before.table &&
  now.signatures.length === before.signatures.length &&
  now.signatures.every(({ partition, type, label }, at) => {
    const old = before.signatures[at];
    return old?.partition === partition && (type === "" || (type === old.type && label === old.label));
  });
