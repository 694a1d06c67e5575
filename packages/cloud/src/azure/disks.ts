/** Managed disks that hold volumes. A `ref` is the disk's name in the cluster's resource group. */
import type { Disks, DiskSpec, SizeFacts, VendorDisk } from "../contract/disks.ts";
import { absentAsNull } from "../contract/failure.ts";
import { carries } from "../contract/labels.ts";
import type { InstanceId } from "../contract/provider.ts";
import { vendorDisks } from "../contract/vendor-disks.ts";
import { sparseJsonReader } from "../http/json.ts";
import { attachDisk, detachDisk } from "./attachments.ts";
import { versions } from "./compute-api.ts";
import { ownMachine, type ComputeParts } from "./compute.ts";
import { groupId } from "./create-body.ts";
import { fault, unpreparedAsEmpty } from "./failure.ts";
import { instanceId } from "./machine.ts";
import { changeObject, deleteObject, waitFor, type ObjectParts, type ObjectPath } from "./objects.ts";
import { capability, measuresOf } from "./preflight-machines.ts";
import { DiskShape, type ManagedDisk } from "./shapes.ts";

export interface DiskParts extends ObjectParts {
  readonly compute: ComputeParts;
}

/** Every size takes a Standard SSD, with or without a zone. Premium kinds would bind a disk to some of the sizes. */
const diskKind = "StandardSSD_LRS";
const mostGiB = 32_767;
const readDisk = sparseJsonReader(DiskShape);

/** Azure bills the next power of two, and its largest disk is just below one. A size above that stays, and is refused. */
const roundUp = (sizeGiB: number): number => Math.max(sizeGiB, Math.min(mostGiB, 2 ** Math.ceil(Math.log2(sizeGiB))));

export const makeDisks = (parts: DiskParts): Disks =>
  vendorDisks(parts, {
    fault,
    roundUp,
    mostGiB,
    lateDetachMs: 0,
    ensure: async (spec, signal) => describeDisk(parts, await ensure(parts, spec, signal), signal),
    read: async (ref, signal) => describeDisk(parts, await fetchDisk(parts, ref, signal), signal),
    list: async (selector, signal) => {
      const rows = (await listDataDisks(parts, signal)).filter(({ tags = {} }) => carries(tags, selector));
      return Promise.all(rows.map((row) => describeDisk(parts, row, signal)));
    },
    attach: ({ ref }, machine, signal) => attachDisk(parts.compute, pathOf(parts, ref).path, machine, signal),
    detach: ({ ref }, machine, signal) => detachDisk(parts.compute, pathOf(parts, ref).path, machine, signal),
    grow: ({ ref }, diskSizeGB, signal) => patch(parts, ref, { properties: { diskSizeGB } }, signal),
    relabel: (disk, labels, signal) => patch(parts, disk.ref, { tags: { ...disk.labels, ...labels } }, signal),
    remove: ({ ref }, signal) => deleteObject(parts, pathOf(parts, ref), signal),
  });

export async function describeSize({ api, options }: ObjectParts, size: string, signal: AbortSignal): Promise<SizeFacts> {
  const sku = (await api.sizes(signal)).find(({ name }) => name.toLowerCase() === size.toLowerCase());
  if (sku === undefined)
    throw fault({ _tag: "NotFound", eventual: false, op: `describe ${size}`, message: `${options.region} has no size ${size}` });
  const { cpus, memoryMb } = measuresOf(sku);
  return { cpus, memoryMiB: Math.floor(memoryMb), disksMax: Number(capability(sku, "MaxDataDiskCount") ?? "0"), diskKind };
}

/** All of the resource group but the boot disks, which have their machines' tags. */
export async function listDataDisks({ rest, options }: ObjectParts, signal: AbortSignal): Promise<readonly ManagedDisk[]> {
  const path = `${groupId(options)}/providers/Microsoft.Compute/disks`;
  const disks = await rest.list("list disks", path, versions.disks, DiskShape, signal).catch(unpreparedAsEmpty);
  return disks.filter(({ properties }) => properties.osType === undefined);
}

/** A `PUT` would also change a disk that exists, so it is sent only while there is none. */
async function ensure(parts: DiskParts, spec: DiskSpec, signal: AbortSignal): Promise<ManagedDisk> {
  const op = `create disk ${spec.name}`;
  const target = pathOf(parts, spec.name);
  return waitFor(parts, op, signal, async () => {
    const found = await fetchDisk(parts, spec.name, signal).catch(absentAsNull);
    if (found === null) {
      // A disk attaches only to machines of its zone, and one without a zone only to machines without one.
      const { zones } = await ownMachine(parts.compute, op, spec.beside, signal);
      const properties = { creationData: { createOption: "Empty" }, diskSizeGB: spec.sizeGiB };
      const body = { location: parts.options.region, zones, tags: spec.labels, sku: { name: diskKind }, properties };
      await changeObject(parts, { ...target, method: "PUT", body }, signal);
      return fetchDisk(parts, spec.name, signal).catch(absentAsNull);
    }
    // A failed change leaves the state "Failed" too. So only a disk that no machine ever had counts as a failed creation.
    const { provisioningState, LastOwnershipUpdateTime: lastAttachedAt } = found.properties;
    if (provisioningState === "Succeeded" || lastAttachedAt !== undefined || !carries(found.tags ?? {}, spec.labels))
      return found;
    if (provisioningState === "Failed") await deleteObject(parts, target, signal);
    return null;
  });
}

async function describeDisk(parts: DiskParts, row: ManagedDisk, signal: AbortSignal): Promise<VendorDisk> {
  const sizeGiB = row.properties.diskSizeGB;
  if (sizeGiB === undefined) throw fault({ _tag: "Protocol", op: `read disk ${row.name}`, message: "the answer has no size" });
  return {
    ref: row.name,
    name: row.name,
    zone: row.zones?.[0] ?? row.location,
    sizeGiB,
    kind: row.sku?.name ?? diskKind,
    labels: row.tags ?? {},
    machine: row.managedBy === undefined ? null : await findMachine(parts, row.managedBy, signal),
  };
}

/** A disk names its machine without the `vmId`, and for a while after the machine's deletion. One of another group cannot be read. */
async function findMachine({ compute, options }: DiskParts, managedBy: string, signal: AbortSignal): Promise<InstanceId | null> {
  if (!managedBy.toLowerCase().startsWith(`${groupId(options)}/`.toLowerCase())) return managedBy as InstanceId;
  const machine = await compute.api.machine(managedBy.split("/").at(-1) ?? "", signal).catch(absentAsNull);
  return machine === null ? null : instanceId(machine);
}

const pathOf = ({ options }: ObjectParts, name: string): ObjectPath => ({
  path: `${groupId(options)}/providers/Microsoft.Compute/disks/${encodeURIComponent(name)}`,
  version: versions.disks,
});

const fetchDisk = (parts: ObjectParts, name: string, signal: AbortSignal): Promise<ManagedDisk> =>
  parts.rest.read(`read disk ${name}`, pathOf(parts, name).path, versions.disks, readDisk, signal);

const patch = (parts: ObjectParts, name: string, body: object, signal: AbortSignal): Promise<void> =>
  changeObject(parts, { ...pathOf(parts, name), method: "PATCH", body }, signal);
