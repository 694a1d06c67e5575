/**
 * Attaches and detaches data disks with `attachDetachDataDisks`, which names one disk. An update of the machine would replace its whole list,
 * so a late one could drop another disk. Azure chooses the LUN, so two callers cannot choose the same.
 */
import { absentAsNull, failedAs, type CloudFailure } from "../contract/failure.ts";
import { pollUntil } from "../contract/polling.ts";
import type { InstanceId } from "../contract/provider.ts";
import { ownMachine, type ComputeParts } from "./compute.ts";
import { fault } from "./failure.ts";
import type { Machine } from "./shapes.ts";

/** `diskId` is the disk's resource id. Resolves with the device's paths: for SCSI, and for NVMe. */
export async function attachDisk(
  parts: ComputeParts,
  diskId: string,
  id: InstanceId,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const op = `attach disk ${nameOf(diskId)}`;
  let machine = await readAfterUpdate(parts, op, id, signal);
  // Azure's manual says that such an eviction deletes the machine's disks, and makes no exception for `Detach`.
  if (machine.properties.evictionPolicy === "Delete") {
    const message = `an eviction of the spot machine ${machine.name} may delete its disks; replace the node, and its successor keeps them`;
    throw fault({ _tag: "Invalid", op, message });
  }
  if (findAttachedLun(machine, diskId) === null) {
    // After a failed update the machine still lists the disk, and Azure refuses to attach it again.
    await detachDisk(parts, diskId, id, signal);
    // A cache on the host could acknowledge writes that the disk never gets.
    const dataDisksToAttach = [{ diskId, caching: "None", deleteOption: "Detach" }];
    const failure = await changeDataDisks(parts, op, machine, { dataDisksToAttach }, signal);
    if (failure !== null) {
      await detachDisk(parts, diskId, id, signal);
      throw failure;
    }
    machine = await ownMachine(parts, op, id, signal);
  }
  const lun = findAttachedLun(machine, diskId);
  if (lun === null) throw fault({ _tag: "Transient", maybeApplied: true, op, message: `${machine.name} does not show the disk` });
  return [`/dev/disk/azure/scsi1/lun${lun}`, `/dev/disk/azure/data/by-lun/${lun}`];
}

/** Azure allows force only as the last resort, after an ordinary detach has failed. */
export async function detachDisk(parts: ComputeParts, diskId: string, id: InstanceId, signal: AbortSignal): Promise<void> {
  const op = `detach disk ${nameOf(diskId)}`;
  for (const isForced of [false, true]) {
    const machine = await ownMachine(parts, op, id, signal).catch(absentAsNull);
    if (machine === null || findEntry(machine, diskId) === undefined) return;
    const dataDisksToDetach = [{ diskId, ...(isForced && { detachOption: "ForceDetach" }) }];
    const failure = await changeDataDisks(parts, op, machine, { dataDisksToDetach }, signal);
    if (failure === null) return;
    if (isForced) throw failure;
  }
}

/** An attach whose answer was lost may still run. It gets its time, so that it is not undone just before its end. */
async function readAfterUpdate(parts: ComputeParts, op: string, id: InstanceId, signal: AbortSignal): Promise<Machine> {
  const timing = { everyMs: parts.times.pollMs, withinMs: parts.times.acceptMs };
  const settled = await pollUntil(parts.clock, timing, signal, async () => {
    const machine = await ownMachine(parts, op, id, signal);
    return machine.properties.provisioningState === "Updating" ? null : machine;
  });
  return settled ?? ownMachine(parts, op, id, signal);
}

/** Throws if Azure refuses the request. Resolves with the failure of an accepted change that fails or sticks, or else with null. */
async function changeDataDisks(
  { api, rest, times }: ComputeParts,
  op: string,
  machine: Machine,
  body: object,
  signal: AbortSignal,
): Promise<CloudFailure | null> {
  const pending = await api.changeDataDisks(op, machine.name, body, signal);
  try {
    const end = await rest.finish(op, pending, times.acceptMs, signal);
    return end === null ? null : fault({ ...end, op });
  } catch (failure) {
    if (failedAs(failure, "Deadline")) return failure;
    throw failure;
  }
}

/** Null unless the disk is attached, stays so, and would outlive the machine. Only the instance view tells that an attach has failed. */
function findAttachedLun(machine: Machine, diskId: string): number | null {
  const entry = findEntry(machine, diskId);
  if (entry === undefined || entry.toBeDetached === true || entry.deleteOption === "Delete") return null;
  const view = machine.properties.instanceView?.disks?.find(({ name }) => name === nameOf(diskId));
  const isBroken = view?.statuses?.some(({ code = "" }) => /^ProvisioningState\/(failed|updating)/i.test(code)) === true;
  return isBroken ? null : entry.lun;
}

/** Azure changes the case of ids. */
const findEntry = ({ properties }: Machine, diskId: string) =>
  properties.storageProfile?.dataDisks?.find(({ managedDisk }) => managedDisk?.id.toLowerCase() === diskId.toLowerCase());

const nameOf = (diskId: string): string => diskId.slice(diskId.lastIndexOf("/") + 1);
