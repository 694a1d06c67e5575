/** Hetzner's volumes. Hetzner writes GB for their sizes and means GiB. */
import * as Schema from "effect/Schema";
import type { Disks, DiskSpec, SizeFacts, VendorDisk } from "../contract/disks.ts";
import { absentAsNull, failedAs } from "../contract/failure.ts";
import { carries } from "../contract/labels.ts";
import type { CloudError, InstanceId } from "../contract/provider.ts";
import { untilSettled } from "../contract/settling.ts";
import { findOrCreate } from "../contract/vendor-compute.ts";
import { vendorDisks } from "../contract/vendor-disks.ts";
import { ignoreBody, jsonBody, jsonReader } from "../http/json.ts";
import { isRepeatable } from "../http/retry.ts";
import { makeCatalogue } from "./catalogue.ts";
import { Collection, labelledFields } from "./collection.ts";
import type { ComputeParts } from "./compute.ts";
import { fault } from "./failure.ts";
import { pageReader } from "./pages.ts";
import { ActionShape } from "./shapes.ts";

const VolumeShape = Schema.Struct({
  ...labelledFields,
  status: Schema.String,
  size: Schema.Int,
  server: Schema.NullOr(Schema.Int),
  location: Schema.Struct({ name: Schema.String }),
  linux_device: Schema.String,
});
type Volume = typeof VolumeShape.Type;
type Disk = Volume & VendorDisk;

const readVolume = jsonReader(Schema.Struct({ volume: VolumeShape }));
const readCreated = jsonReader(Schema.Struct({ volume: VolumeShape, action: ActionShape }));
const readActions = jsonReader(Schema.Struct({ actions: Schema.Array(ActionShape) }));
const volumePage = pageReader(jsonReader(Schema.Struct({ volumes: Schema.Array(VolumeShape) })), (body) => body.volumes);

/** Hetzner has one kind, and every server takes 16 of it. */
const diskKind = "volume";
const disksMax = 16;
/** Twice the time for which Aether waits for an answer. A detach that Hetzner has accepted is an action, and is waited for. */
const lateDetachMs = 120_000;

const volumesOf = (parts: ComputeParts) => new Collection(parts, "volume", volumePage);

export const makeDisks = (parts: ComputeParts): Disks =>
  vendorDisks<Disk>(parts, {
    fault,
    roundUp: (sizeGiB) => Math.max(sizeGiB, 10),
    mostGiB: 10_240,
    lateDetachMs,
    ensure: (spec, signal) => ensure(parts, spec, signal),
    read: (ref, signal) => read(parts, ref, signal),
    list: async (selector, signal) => (await volumesOf(parts).list(selector, signal)).map(describeVolume),
    attach: (disk, machine, signal) => attach(parts, disk, machine, signal),
    detach: async (disk, machine, signal) => {
      // An attach whose answer was lost may still be running, and the volume may not show its server until that ends.
      await awaitRunningActions(parts, disk, signal);
      await detach(parts, disk, machine, signal);
    },
    grow: async (disk, size, signal) => {
      // Hetzner refuses the size that a volume has, which a resize that is still running may give it.
      await awaitRunningActions(parts, disk, signal);
      if ((await read(parts, disk.ref, signal)).size < size) await volumesOf(parts).act(disk, "resize", { size }, signal);
    },
    relabel: (disk, labels, signal) => {
      const call = { op: `label volume ${disk.name}`, method: "PUT", path: `/volumes/${disk.id}`, idempotent: true } as const;
      return parts.api.client.call(
        { ...call, body: jsonBody({ labels: { ...disk.labels, ...labels } }), read: ignoreBody },
        signal,
      );
    },
    remove: (disk, signal) => volumesOf(parts).delete(disk, signal),
  });

export async function describeSize({ api }: ComputeParts, size: string, signal: AbortSignal): Promise<SizeFacts> {
  const { cores, memory } = (await makeCatalogue(api.client).serverTypes(signal)).find(({ name }) => name === size) ?? {};
  if (cores !== undefined && memory !== undefined) return { cpus: cores, memoryMiB: memory * 1024, disksMax, diskKind };
  throw fault({ _tag: "NotFound", eventual: false, op: `describe ${size}`, message: `Hetzner has no server type ${size}` });
}

const describeVolume = (volume: Volume): Disk => ({
  ...volume,
  ref: String(volume.id),
  zone: volume.location.name,
  sizeGiB: volume.size,
  kind: diskKind,
  machine: volume.server === null ? null : (String(volume.server) as InstanceId),
});

async function read({ api }: ComputeParts, ref: string, signal: AbortSignal): Promise<Disk> {
  const call = {
    op: `read volume ${ref}`,
    method: "GET",
    path: `/volumes/${encodeURIComponent(ref)}`,
    idempotent: true,
  } as const;
  return describeVolume((await api.client.call({ ...call, read: readVolume }, signal)).volume);
}

/** Names are unique in a project, so neither a lost answer nor a second process can make two. */
async function ensure(parts: ComputeParts, { name, beside, sizeGiB, labels }: DiskSpec, signal: AbortSignal): Promise<Disk> {
  const volumes = volumesOf(parts);
  const op = `create volume ${name}`;
  const find = () => volumes.find(name, signal);
  const create = async (): Promise<Volume> => {
    const { location } = await parts.api.server(Number(beside), signal);
    // Without `server` and `format`, Hetzner neither attaches nor formats it.
    const call = { op, method: "POST", path: "/volumes", idempotent: false } as const;
    const body = jsonBody({ name, size: sizeGiB, location: location?.name, labels });
    const { volume, action } = await parts.api.client.call({ ...call, body, read: readCreated }, signal);
    await parts.actions.done(op, action, signal).catch(async (failure: unknown) => {
      await deleteIfUnfinished(await read(parts, String(volume.id), signal).catch(absentAsNull));
      throw failure;
    });
    return volume;
  };
  // A volume that was never finished holds no data, and would keep the name for ever.
  const deleteIfUnfinished = async (volume: Volume | null): Promise<void> => {
    if (volume?.status === "creating" && carries(volume.labels, labels)) await volumes.delete(volume, signal);
  };
  const adopt = (found: Volume) => (found.status === "creating" ? null : found);
  try {
    const { instance } = await findOrCreate(parts, signal, {
      op,
      fault,
      find,
      create,
      adopt,
      stuck: () => `${name} is not ready`,
    });
    return describeVolume(instance);
  } catch (failure) {
    if (failedAs(failure, "Deadline")) await deleteIfUnfinished(await find());
    throw failure;
  }
}

async function attach(parts: ComputeParts, disk: Disk, machine: InstanceId, signal: AbortSignal): Promise<readonly string[]> {
  const paths = [disk.linux_device];
  // The volume may be listed on this server while a detach is still running.
  await awaitRunningActions(parts, disk, signal);
  const isAttached = async () => (await read(parts, disk.ref, signal)).machine === machine;
  if (await isAttached()) return paths;
  try {
    await volumesOf(parts).act(disk, "attach", { server: Number(machine), automount: false }, signal);
  } catch (failure) {
    if (failedAs(failure, "Conflict") && failure.error.kind === "exists" && (await isAttached())) return paths;
    // If the detach fails too, it may still arrive, and must not meet the next attachment.
    if (failedAs(failure, "Deadline"))
      await detach(parts, disk, machine, signal).catch(() => parts.clock.sleep(lateDetachMs, signal));
    throw failure;
  }
  return paths;
}

/** A detach names no server. So each try reads the volume first, and the HTTP client repeats none. */
async function detach(parts: ComputeParts, disk: Disk, machine: InstanceId, signal: AbortSignal): Promise<void> {
  const hadNoEffect = (error: CloudError): boolean => isRepeatable(error, false);
  await untilSettled(parts, hadNoEffect, signal, async () => {
    const fresh = await read(parts, disk.ref, signal).catch(absentAsNull);
    if (fresh?.machine === machine) await volumesOf(parts).act(disk, "detach", {}, signal, { isSentOnce: true });
  });
}

/** Their outcome does not matter: the caller reads the volume afterwards. */
async function awaitRunningActions({ api, actions }: ComputeParts, { id, name }: Disk, signal: AbortSignal): Promise<void> {
  const call = {
    op: `read the actions of volume ${name}`,
    method: "GET",
    path: `/volumes/${id}/actions`,
    idempotent: true,
  } as const;
  const running = await api.client.call({ ...call, query: [["status", "running"]], read: readActions }, signal);
  await Promise.allSettled(running.actions.map((action) => actions.done(call.op, action, signal)));
}
