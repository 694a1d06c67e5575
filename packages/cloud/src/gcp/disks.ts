/** Zonal disks of Compute Engine that hold volumes. A `ref` is the zone and Google's name of the disk: "europe-west1-b/shop-d3f9a0c41b27e". */
import { createHash } from "node:crypto";
import { asked } from "../contract/asked.ts";
import type { Disks, DiskSpec, SizeFacts, VendorDisk } from "../contract/disks.ts";
import { absentAsNull, failedAs } from "../contract/failure.ts";
import { carries } from "../contract/labels.ts";
import { pollUntil } from "../contract/polling.ts";
import type { InstanceId, Labels } from "../contract/provider.ts";
import { findOrCreate } from "../contract/vendor-compute.ts";
import { vendorDisks } from "../contract/vendor-disks.ts";
import type { CatalogApi } from "./catalog-api.ts";
import { formatLabelFilter, type DiskVerb, type Place } from "./compute-api.ts";
import { fault } from "./failure.ts";
import { idOf } from "./instance.ts";
import { own, type ComputeParts } from "./owned.ts";
import { drawnRequestId } from "./request-id.ts";
import { disksMaxOf, diskTypeFor } from "./series.ts";
import { lastPart, type GcpDisk, type GcpInstance } from "./shapes.ts";

interface Disk extends VendorDisk {
  readonly row: GcpDisk;
}

export const makeDisks = (parts: ComputeParts): Disks =>
  vendorDisks<Disk>(parts, {
    fault,
    roundUp: (sizeGiB) => Math.max(sizeGiB, 10),
    mostGiB: 65_536,
    lateDetachMs: 0,
    ensure: async (spec, signal) => describeDisk(parts, await ensure(parts, spec, signal), signal),
    read: async (ref, signal) => describeDisk(parts, await parts.api.disk(parseRef(ref), signal), signal),
    list: (selector, signal) => list(parts, selector, signal),
    attach: (disk, machine, signal) => attach(parts, disk, machine, signal),
    detach: (disk, machine, signal) => detach(parts, disk, machine, signal),
    grow: (disk, sizeGiB, signal) => grow(parts, disk, sizeGiB, signal),
    relabel: ({ row }, labels, signal) => {
      const body = { labels: { ...row.labels, ...labels }, labelFingerprint: row.labelFingerprint };
      return changeDisk(parts, row, "setLabels", body, signal);
    },
    remove: ({ row }, signal) => changeDisk(parts, row, "delete", undefined, signal),
  });

/** A pool may lie in other zones than the members, so all zones of the region are asked until one sells the size. */
export async function describeSize(catalog: CatalogApi, region: string, size: string, signal: AbortSignal): Promise<SizeFacts> {
  const { zones = [] } = await catalog.region(region, signal);
  for (const zone of zones.map(lastPart)) {
    const type = await catalog.machineType({ zone, name: size }, signal).catch(absentAsNull);
    if (type === null) continue;
    return { cpus: type.guestCpus, memoryMiB: type.memoryMb, disksMax: disksMaxOf(type), diskKind: diskTypeFor(size) };
  }
  throw fault({ _tag: "NotFound", eventual: false, op: `describe ${size}`, message: `no zone of ${region} has ${size}` });
}

/**
 * The leader's role covers only disks that are named like the cluster's machines, by the cluster and one word (see `leaderCondition`).
 * So the word is a digest of the caller's name, which stands in the description. A name is unique only in its zone, so all are searched.
 */
async function ensure(parts: ComputeParts, spec: DiskSpec, signal: AbortSignal): Promise<GcpDisk> {
  const op = `create disk ${spec.name}`;
  const name = `${parts.cluster}-d${createHash("sha256").update(spec.name).digest("hex").slice(0, 12)}`;
  const { instance: disk } = await findOrCreate<GcpDisk, GcpDisk>(parts, signal, {
    op,
    fault,
    find: async () => (await parts.api.disks(`name = "${name}"`, signal))[0] ?? null,
    adopt: async (found) => {
      if (found.status === "READY" || !carries(found.labels ?? {}, spec.labels)) return found;
      // Google has this status only for a creation that has failed, so the disk has never held data.
      if (found.status === "FAILED") await changeDisk(parts, found, "delete", undefined, signal);
      return null;
    },
    create: () => create(parts, name, spec, op, signal),
    stuck: (found) => `${name} is still ${found?.status ?? "unknown"}`,
  });
  return disk;
}

async function create(parts: ComputeParts, name: string, spec: DiskSpec, op: string, signal: AbortSignal): Promise<GcpDisk> {
  const { api, operations, clock, random, times } = parts;
  const instance = await own(parts, op, spec.beside, signal);
  if (instance.machineType === "") throw fault({ _tag: "Protocol", op, message: `${instance.name} has no machine type` });
  const zone = lastPart(instance.zone);
  const type = `zones/${zone}/diskTypes/${diskTypeFor(lastPart(instance.machineType))}`;
  const body = { name, description: spec.name, type, sizeGb: String(spec.sizeGiB), labels: spec.labels };
  await operations.done(op, zone, await api.insertDisk(zone, body, drawnRequestId(random), signal), signal);
  const timing = { everyMs: times.pollMs, withinMs: times.consistencyMs };
  const made = await pollUntil(clock, timing, signal, () => api.disk({ zone, name }, signal).catch(absentAsNull));
  if (made === null) throw fault({ _tag: "Transient", maybeApplied: true, op, message: `Google does not show ${name} yet` });
  return made;
}

/** Boot disks carry the cluster's labels too, and are the only ones made from an image. */
async function list(parts: ComputeParts, selector: Labels, signal: AbortSignal): Promise<readonly Disk[]> {
  const found = await parts.api.disks(formatLabelFilter(selector), signal);
  if (found.some(({ labels }) => labels === undefined))
    throw fault({ _tag: "Protocol", op: "list disks", message: "a disk that was found by its labels has none" });
  const rows = found.filter(({ labels = {}, sourceImage }) => sourceImage === undefined && carries(labels, selector));
  return Promise.all(rows.map((row) => describeDisk(parts, row, signal)));
}

/**
 * Each attachment has a device name of its own. So a stale link in the guest is never taken for the new device, and a late detach, which
 * names the device, cannot end a later attachment to the same machine. The request id is drawn too, or Google would ignore that attach.
 */
async function attach(parts: ComputeParts, disk: Disk, machine: InstanceId, signal: AbortSignal): Promise<readonly string[]> {
  const { api, operations, random } = parts;
  const op = `attach disk ${disk.name}`;
  const instance = await own(parts, op, machine, signal);
  const present = findAttachment(instance, disk);
  if (present !== undefined && present.autoDelete !== true) return devicePaths(present.deviceName);
  // Somebody has attached it so that the machine's deletion would take it along.
  if (present !== undefined) await detach(parts, disk, machine, signal);

  const requestId = drawnRequestId(random);
  const deviceName = `aether-${requestId.slice(-12)}`;
  const at = placeOf(instance);
  const begun = await api.attachDisk(at, { source: disk.row.selfLink, deviceName, autoDelete: false }, requestId, signal);
  await operations.done(op, at.zone, begun, signal).catch(async (failure: unknown) => {
    if (failedAs(failure, "Deadline")) await detach(parts, disk, machine, signal);
    throw failure;
  });
  return devicePaths(deviceName);
}

/** Google has no forced detach of a zonal disk. */
async function detach(parts: ComputeParts, disk: Disk, machine: InstanceId, signal: AbortSignal): Promise<void> {
  const op = `detach disk ${disk.name}`;
  const instance = await own(parts, op, machine, signal).catch(absentAsNull);
  if (instance === null) return;
  const attachment = findAttachment(instance, disk);
  if (attachment === undefined) {
    if (disk.machine !== machine) return;
    throw fault({ _tag: "Transient", maybeApplied: false, op, message: `the disk still names ${instance.name} as its machine` });
  }
  const at = placeOf(instance);
  const begun = await parts.api.detachDisk(at, attachment.deviceName, drawnRequestId(parts.random), signal);
  await parts.operations.done(op, at.zone, begun, signal);
}

/** A Hyperdisk takes one change in four hours. Only the message tells that refusal from others. */
const grow = (parts: ComputeParts, { row }: Disk, sizeGiB: number, signal: AbortSignal): Promise<void> =>
  changeDisk(parts, row, "resize", { sizeGb: String(sizeGiB) }, signal).catch((failure: unknown) => {
    if (failedAs(failure, "Invalid") && /rate limit/i.test(failure.message)) throw fault({ ...failure.error, _tag: "Throttled" });
    throw failure;
  });

async function changeDisk(parts: ComputeParts, row: GcpDisk, verb: DiskVerb, body: unknown, signal: AbortSignal): Promise<void> {
  const at = placeOf(row);
  const begun = await parts.api.changeDisk(at, verb, body, drawnRequestId(parts.random), signal);
  await parts.operations.done(`${verb} disk ${at.name}`, at.zone, begun, signal);
}

async function describeDisk(parts: ComputeParts, row: GcpDisk, signal: AbortSignal): Promise<Disk> {
  const { zone, name } = placeOf(row);
  const [user] = row.users ?? [];
  return {
    row,
    ref: `${zone}/${name}`,
    name: row.description ?? name,
    zone,
    sizeGiB: Number(row.sizeGb),
    kind: lastPart(row.type),
    labels: row.labels ?? {},
    machine: user === undefined ? null : await findMachine(parts, { zone, name: lastPart(user) }, signal),
  };
}

/** A disk names its machine without the machine's number. A stranger's machine, which the leader may not read, still has the disk. */
async function findMachine({ api }: ComputeParts, at: Place, signal: AbortSignal): Promise<InstanceId | null> {
  const instance = await asked(() => api.instance(at, signal));
  if (instance.kind === "unasked") return `${at.zone}/${at.name}` as InstanceId;
  return instance.kind === "found" ? idOf(instance.value) : null;
}

function parseRef(ref: string): Place {
  const [, zone, name] = /^([a-z0-9-]+)\/([a-z0-9-]+)$/.exec(ref) ?? [];
  if (zone !== undefined && name !== undefined) return { zone, name };
  throw fault({ _tag: "NotFound", eventual: false, op: `read disk ${ref}`, message: `there is no disk ${ref}` });
}

const placeOf = ({ zone, name }: GcpDisk | GcpInstance): Place => ({ zone: lastPart(zone), name });

const findAttachment = ({ disks = [] }: GcpInstance, { zone, row }: Disk) =>
  disks.find(({ source }) => source.endsWith(`/zones/${zone}/disks/${row.name}`));

/** The first link comes from Google's udev rules, also for NVMe. An image without them has the second, for SCSI. */
const devicePaths = (deviceName: string): readonly string[] => [
  `/dev/disk/by-id/google-${deviceName}`,
  `/dev/disk/by-id/scsi-0Google_PersistentDisk_${deviceName}`,
];
