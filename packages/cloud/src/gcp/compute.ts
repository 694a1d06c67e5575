/** Instances on Compute Engine. Nothing is remembered between calls: what is true is asked of the vendor each time. */
import { millis } from "effect/Duration";
import { diskDefaultGiB } from "@aether/core/internal/config/cloud-sections";
import { asked } from "../contract/asked.ts";
import { adoptionFault } from "../contract/adoption.ts";
import { absentAsNull, CloudFailure } from "../contract/failure.ts";
import { applyLabels, clusterLabels, labelKeys } from "../contract/labels.ts";
import { pollUntil } from "../contract/polling.ts";
import type { Compute, Instance, InstanceId, InstanceSpec, LabelPatch, Labels } from "../contract/provider.ts";
import { findOrCreate, vendorCompute } from "../contract/vendor-compute.ts";
import { fault } from "./failure.ts";
import { describeInstance, isMeantOff, labelsOf } from "./instance.ts";
import { known, own, relabel, type ComputeParts } from "./owned.ts";
import { powerInstance } from "./power.ts";
import { createRequestId, drawnRequestId } from "./request-id.ts";
import { lastPart, type GcpInstance, type Operation } from "./shapes.ts";
import { buildDesiredInstance, type DesiredInstance } from "./desired-instance.ts";

/** How many further request ids a create tries when Google answers with an operation that has failed already. See {@link create}. */
const replaysMax = 5;

export const makeCompute = (parts: ComputeParts): Compute =>
  vendorCompute(parts, {
    fault,
    ensure,
    list,
    remove,
    label,
    // `known` reads an instance by its id. `own` does too, and refuses one that is not this cluster's.
    get: async (op, id, signal) => describeInstance(await known(parts, op, id, signal)),
    power: async (id, action, signal) => powerInstance(parts, await own(parts, action, id, signal), action, signal),
  });

/**
 * Finds the node's instance or creates it. A create waits for its operation, because only that tells whether the zone had room.
 * Lost answers and other callers cause no second instance: the request id is derived from the spec, and a name is unique in its zone.
 */
async function ensure(parts: ComputeParts, spec: InstanceSpec, signal: AbortSignal) {
  const op = `ensure ${spec.name}`;
  const desired = buildDesiredInstance(parts, await parts.project(signal), spec, op);
  return findOrCreate(parts, signal, {
    op,
    fault,
    find: () => findInstance(parts, desired, spec, op, signal),
    adopt: (found) => {
      if (isEnding(found)) return null;
      const wrong = adoptionFault(labelsOf(found), spec, `instance ${found.name} in ${lastPart(found.zone)}`);
      if (wrong !== null) throw fault({ ...wrong, op });
      // While it is pending or provisioning it may still vanish for lack of room, so it is waited for.
      return found.status === "PROVISIONING" || found.status === "PENDING" ? null : describeInstance(found);
    },
    create: async () => {
      const operation = await create(parts, await withDiskSize(parts, desired, spec, signal), spec, op, signal);
      return describeInstance(await fetchCreated(parts, desired, operation, spec, op, signal));
    },
    stuck: (found) => `${desired.body.name} is still ${found?.status ?? "unknown"}`,
  });
}

/** Google refuses a disk that is smaller than its image, so the image decides alone if it may not be read. */
async function withDiskSize(
  { catalog }: ComputeParts,
  desired: DesiredInstance,
  spec: InstanceSpec,
  signal: AbortSignal,
): Promise<DesiredInstance> {
  const [disk] = desired.body.disks;
  if (disk === undefined) return desired;
  let sizeGiB = spec.machine?.diskGiB;
  if (sizeGiB === undefined && catalog !== undefined) {
    const image = await asked(() => catalog.image(disk.initializeParams.sourceImage, signal));
    if (image.kind === "found") sizeGiB = Math.max(diskDefaultGiB, Number(image.value.diskSizeGb ?? 0));
  }
  if (sizeGiB === undefined) return desired;
  const initializeParams = { ...disk.initializeParams, diskSizeGb: String(sizeGiB) };
  return { ...desired, body: { ...desired.body, disks: [{ ...disk, initializeParams }] } };
}

/** Whether it is being deleted or is stopping without Aether's order. Google's status does not tell these apart, so the outcome is awaited. */
const isEnding = (instance: GcpInstance): boolean =>
  instance.status === "DEPROVISIONING" || (instance.status === "STOPPING" && !isMeantOff(instance));

/**
 * A repeated request id gets the original operation, even one that failed long ago. So an operation that has already failed in the first
 * answer may be a replay, and the next id is tried. That cannot create a second instance, because the name would be taken.
 */
async function create(
  parts: ComputeParts,
  desired: DesiredInstance,
  spec: InstanceSpec,
  op: string,
  signal: AbortSignal,
): Promise<Operation> {
  const { api, operations } = parts;
  for (let replays = 0; ; replays += 1) {
    const begun = await api.insert(desired.zone, desired.body, createRequestId(spec, replays), spec.userData, signal);
    const hasFailedAlready = begun.status === "DONE" && begun.error !== undefined;
    if (hasFailedAlready && replays < replaysMax) continue;
    try {
      return await operations.done(op, desired.zone, begun, signal);
    } catch (failure) {
      const error = failure instanceof CloudFailure ? failure.error : null;
      if (error?._tag === "Capacity") throw fault({ ...error, zone: desired.zone });
      throw failure;
    }
  }
}

/** Reads the instance that the operation made. If it is gone or replaced, this attempt is used up, and the call fails as stale. */
async function fetchCreated(
  { api }: ComputeParts,
  { zone, body }: DesiredInstance,
  { targetId }: Operation,
  spec: InstanceSpec,
  op: string,
  signal: AbortSignal,
): Promise<GcpInstance> {
  const made = await api.instance({ zone, name: body.name }, signal).catch(absentAsNull);
  if (made !== null && (targetId === undefined || targetId === made.id)) return made;
  const message = `attempt ${spec.key.attempt} of ${spec.name} has ended; a new one needs a new attempt`;
  throw fault({ _tag: "Conflict", kind: "stale", op, message });
}

/** Finds the node's instance by its labels in any zone. It also searches this zone by name, which a foreign instance may have taken. */
async function findInstance(
  { api }: ComputeParts,
  { zone, body }: DesiredInstance,
  spec: InstanceSpec,
  op: string,
  signal: AbortSignal,
): Promise<GcpInstance | null> {
  const labels = { ...clusterLabels(spec.key.cluster), [labelKeys.node]: spec.key.node };
  const [labelled, named] = await Promise.all([
    api.instances(labels, signal),
    api.instance({ zone, name: body.name }, signal).catch(absentAsNull),
  ]);
  const found = new Map([...labelled, ...(named === null ? [] : [named])].map((one) => [one.id, one]));
  const staying = [...found.values()].filter((one) => !isEnding(one));
  if (staying.length > 1) {
    const all = staying.map((one) => `${lastPart(one.zone)}/${one.name}`).join(" and ");
    const message = `instances ${all} both are, or are called like, node ${spec.key.node}; remove the wrong one`;
    throw fault({ _tag: "Conflict", kind: "exists", op, message });
  }
  return staying[0] ?? [...found.values()][0] ?? null;
}

async function list({ api }: ComputeParts, selector: Labels, signal: AbortSignal): Promise<readonly Instance[]> {
  const found = await api.instances(selector, signal);
  return found.map(describeInstance).toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Billing stops when the instance is gone, so that is waited for. Its boot disk and its own public address go with it. */
async function remove(parts: ComputeParts, id: InstanceId, signal: AbortSignal): Promise<"deleted" | "absent"> {
  const { api, operations, clock, random, times } = parts;
  const instance = await own(parts, "delete", id, signal).catch(absentAsNull);
  if (instance === null) return "absent";
  const op = `delete ${instance.name}`;
  const zone = lastPart(instance.zone);
  const begun = await api.remove({ zone, name: instance.name }, drawnRequestId(random), signal).catch(absentAsNull);
  if (begun !== null) await operations.done(op, zone, begun, signal).catch(absentAsNull);
  const timing = { everyMs: times.pollMs, withinMs: times.deleteMs };
  const isGone = await pollUntil(clock, timing, signal, async () =>
    (await known(parts, "delete", id, signal).catch(absentAsNull)) === null ? true : null,
  );
  if (isGone !== null) return "deleted";
  const message = `${instance.name} is still there ${times.deleteMs} ms after its deletion`;
  throw fault({ _tag: "Deadline", waitedFor: millis(times.deleteMs), op, message });
}

async function label(parts: ComputeParts, id: InstanceId, patch: LabelPatch, signal: AbortSignal): Promise<Instance> {
  const instance = await own(parts, "label", id, signal);
  return describeInstance(await relabel(parts, instance, (labels) => applyLabels(labels, patch), signal));
}
