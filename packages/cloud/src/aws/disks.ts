/** Disks at AWS: encrypted EBS volumes. Each change is accepted at once, happens later, and shows in reads later still. */
import { millis } from "effect/Duration";
import type { Disks, DiskSpec, SizeFacts } from "../contract/disks.ts";
import { CloudFailure, failedAs } from "../contract/failure.ts";
import { carries } from "../contract/labels.ts";
import { pollUntil } from "../contract/polling.ts";
import { passed, warned } from "../contract/preflight.ts";
import type { InstanceId, Labels, PreflightCheck } from "../contract/provider.ts";
import { vendorDisks } from "../contract/vendor-disks.ts";
import { isRepeatable } from "../http/retry.ts";
import { makeCatalogue, type InstanceType } from "./catalogue.ts";
import { readInstance, type ComputeParts } from "./compute.ts";
import { fault } from "./failure.ts";
import { createParams, diskKind, listVolumes, nameTag, readGrowth, type Volume, type VolumeOrder } from "./volumes.ts";
import { neededText, type FormCaller, type Params } from "./wire.ts";

export interface DiskParts extends ComputeParts {
  readonly call: FormCaller;
}

/** AWS's own CSI driver gives an attachment up after the same time. */
const attachMs = 90_000;
/** For the ordinary detach, and once more for the forced one. */
const detachMs = 60_000;
/** EC2 remembers the token of a failed or deleted volume for about 12 hours, and each failure uses up one. */
const attemptsMax = 500;

/** `/dev/xvdaa` to `/dev/xvdbz`, which no image uses, and which Xen instances can tell apart too. */
const letters = "abcdefghijklmnopqrstuvwxyz".split("");
const deviceNames = ["a", "b"].flatMap((first) => letters.map((second) => `/dev/xvd${first}${second}`));
const xenAttachmentsMax = 39;

export function makeDisks(parts: DiskParts): Disks {
  // An attachment can stick if its name was in use a moment ago. So the names rotate, and a new process starts at another one.
  let turn = Math.floor(parts.clock.now() / 1000);
  return vendorDisks<Volume>(parts, {
    fault,
    roundUp: (sizeGiB) => sizeGiB,
    mostGiB: 65_536,
    lateDetachMs: 0,
    ensure: (spec, signal) => ensure(parts, spec, signal),
    read: async (ref, signal) => {
      const volume = await find(parts, ref, signal);
      if (volume !== undefined) return volume;
      throw fault({ _tag: "NotFound", eventual: false, op: `read volume ${ref}`, message: `there is no volume ${ref}` });
    },
    list: (selector, signal) => {
      const tags = Object.fromEntries(Object.entries(selector).map(([key, value]) => [`tag:${key}`, value]));
      return listVolumes(parts.call, { ...tags, "tag-key": nameTag }, signal);
    },
    attach: (volume, machine, signal) => {
      turn += 1;
      return attach(parts, volume, machine, turn, signal);
    },
    detach: async (volume, machine, signal) => {
      // Reads may not show an attachment yet that was asked for a moment ago.
      if (volume.machine !== machine) await parts.clock.sleep(parts.times.consistencyMs, signal);
      await detach(parts, volume.ref, machine, signal);
    },
    grow: (volume, sizeGiB, signal) => grow(parts, volume.ref, sizeGiB, signal),
    relabel: ({ ref }, labels, signal) => parts.ec2.createTags(ref, labels, signal),
    remove: ({ ref }, signal) => remove(parts, ref, signal),
  });
}

/** The root disk takes one attachment. EC2 has taken off those of local disks, GPUs and the first network interface. */
export async function describeSize(parts: DiskParts, size: string, signal: AbortSignal): Promise<SizeFacts> {
  const { cpus, memoryMb, attachmentsMax, isXen } = await readType(parts, size, signal);
  const usable = isXen ? Math.min(attachmentsMax, xenAttachmentsMax) : attachmentsMax;
  return { cpus, memoryMiB: memoryMb, disksMax: Math.min(usable - 1, deviceNames.length), diskKind };
}

/** Attaching, growing and deleting have dry runs too, but only for a volume that exists. */
export async function checkDiskPermissions(
  { call }: DiskParts,
  zone: string,
  labels: Labels,
  signal: AbortSignal,
): Promise<PreflightCheck> {
  const check = "the credentials may create disks";
  const params: Params = [...createParams({ name: "preflight", zone, sizeGiB: 1, labels }, 1), ["DryRun", "true"]];
  try {
    await listVolumes(call, { [`tag:${nameTag}`]: "preflight" }, signal);
    await call("CreateVolume", "(dry run)", params, signal);
  } catch (failure) {
    if (!(failure instanceof CloudFailure)) throw failure;
    const hint = 'docs/guides/providers/aws.md has the policy; [cloud] volumes = "local" needs no disks';
    if (failure.error.code !== "DryRunOperation") return warned(check, failure.message, hint);
  }
  return passed(check, "DryRunOperation");
}

async function readType({ ec2 }: DiskParts, size: string, signal: AbortSignal): Promise<InstanceType> {
  const types = await makeCatalogue(ec2.client).types([size], signal).catch(refusedAsNull("InvalidInstanceType"));
  if (types?.[0] !== undefined) return types[0];
  throw fault({ _tag: "NotFound", eventual: false, op: `describe ${size}`, message: `EC2 has no instance type ${size}` });
}

const find = async ({ call }: DiskParts, ref: string, signal: AbortSignal): Promise<Volume | undefined> =>
  (await listVolumes(call, { "volume-id": ref }, signal))[0];

const hasCode = (failure: unknown, ...codes: readonly string[]): failure is CloudFailure =>
  failure instanceof CloudFailure && codes.includes(failure.error.code ?? "");

/** These refusals as null; every other failure goes on. */
const refusedAsNull =
  (...codes: readonly string[]) =>
  (failure: unknown): null => {
    if (hasCode(failure, ...codes)) return null;
    throw failure;
  };

async function ensure(parts: DiskParts, spec: DiskSpec, signal: AbortSignal): Promise<Volume> {
  const { clock, times } = parts;
  const op = `create volume ${spec.name}`;
  const ref = await findOrOrder(parts, spec, signal);
  const unknownUntil = clock.now() + 3 * times.consistencyMs;
  const outcome = await pollUntil(clock, { everyMs: times.pollMs, withinMs: times.ensureMs }, signal, async () => {
    const volume = await find(parts, ref, signal);
    const isComing = volume === undefined ? clock.now() < unknownUntil : volume.state === "creating";
    return isComing ? null : { volume };
  });
  if (outcome === null) throw overdue(op, `${ref} is still being created`, times.ensureMs);
  const { volume } = outcome;
  if (volume !== undefined && volume.state !== "error") return volume;
  if (volume !== undefined && carries(volume.labels, spec.labels)) await remove(parts, ref, signal);
  const message = `EC2 accepted ${ref} and then failed to create it; check that the caller may use the account's default KMS key for EBS`;
  throw fault({ _tag: "Transient", maybeApplied: false, op, message });
}

/** Names are not unique at EC2, so the client token is what keeps a repeat from making a second volume. */
async function findOrOrder(parts: DiskParts, spec: DiskSpec, signal: AbortSignal): Promise<string> {
  const findNamed = async () => (await listVolumes(parts.call, { [`tag:${nameTag}`]: spec.name }, signal))[0]?.ref;
  const found = await findNamed();
  if (found !== undefined) return found;
  const { zone } = await readInstance(parts, "create a volume beside", spec.beside, signal);
  const first = await order(parts, { ...spec, zone }, 1, signal);
  if (first !== undefined) return first;

  // The token may belong to a volume of another size or zone that reads do not show yet.
  await parts.clock.sleep(parts.times.consistencyMs, signal);
  let ref = await findNamed();
  for (let attempt = 2; ref === undefined && attempt <= attemptsMax; attempt += 1)
    ref = await order(parts, { ...spec, zone }, attempt, signal);
  if (ref !== undefined) return ref;
  const message = `EC2 has failed to create it ${attemptsMax} times, and takes the next try within 12 hours`;
  throw fault({ _tag: "Throttled", op: `create volume ${spec.name}`, message });
}

/** Undefined if the attempt's token is used up. */
async function order(
  { call }: DiskParts,
  volume: VolumeOrder,
  attempt: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  const asked = call("CreateVolume", volume.name, createParams(volume, attempt), signal);
  const answer = await asked.catch(refusedAsNull("IdempotentParameterMismatch"));
  return answer === null || answer.childText("status").startsWith("delet") ? undefined : neededText(answer, "volumeId");
}

/** `AttachVolume` leaves `DeleteOnTermination` off, so the volume outlives the instance. */
async function attach(parts: DiskParts, volume: Volume, machine: InstanceId, turn: number, signal: AbortSignal) {
  const { clock, times } = parts;
  const { ref } = volume;
  const op = `attach volume ${volume.name}`;
  const { size } = await readInstance(parts, "attach a volume to", machine, signal);
  const { isXen } = await readType(parts, size, signal);
  const state = volume.attachment?.state;
  const isLeaving = state === "detaching" || state === "busy";
  if (isLeaving) await detach(parts, ref, machine, signal);
  if (isLeaving || state === undefined) {
    const params = Object.entries({
      VolumeId: ref,
      InstanceId: machine,
      Device: await chooseDevice(parts, machine, turn, signal),
    });
    // A repeat after a lost answer finds the volume in use. The reads below tell by whom.
    await parts.call("AttachVolume", ref, params, signal).catch(refusedAsNull("VolumeInUse"));
  }
  const device = await pollUntil(clock, { everyMs: times.pollMs, withinMs: attachMs }, signal, async () => {
    const { machine: holder = null, attachment = null } = (await find(parts, ref, signal)) ?? {};
    if (holder !== null && holder !== machine)
      throw fault({ _tag: "Conflict", kind: "exists", op, message: `${ref} is attached to the machine ${holder}` });
    return attachment?.state === "attached" ? attachment.device : null;
  });
  if (device === null) {
    await detach(parts, ref, machine, signal);
    throw overdue(op, `${ref} is not attached to ${machine}`, attachMs);
  }
  // With NVMe the requested name means nothing, and a link of that name may lead to another disk.
  return [isXen ? device : `/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_${ref.replace("-", "")}`];
}

async function chooseDevice({ call }: DiskParts, machine: InstanceId, turn: number, signal: AbortSignal): Promise<string> {
  const attached = await listVolumes(call, { "attachment.instance-id": machine }, signal);
  const first = turn % deviceNames.length;
  const rotated = [...deviceNames.slice(first), ...deviceNames.slice(0, first)];
  const free = rotated.find((name) => attached.every(({ attachment }) => attachment?.device !== name));
  if (free !== undefined) return free;
  throw fault({
    _tag: "Quota",
    op: `attach a volume to ${machine}`,
    message: `${machine} has ${deviceNames.length} volumes already`,
  });
}

/** An ordinary detach can stay `busy` without end, so a forced one follows. */
async function detach(parts: DiskParts, ref: string, machine: InstanceId, signal: AbortSignal): Promise<void> {
  const timing = { everyMs: parts.times.pollMs, withinMs: detachMs };
  for (const force of ["false", "true"]) {
    let isAccepted = false;
    const isDetached = await pollUntil(parts.clock, timing, signal, async () => {
      if ((await find(parts, ref, signal))?.machine !== machine) return true;
      isAccepted ||= await askToDetach(parts, ref, machine, force, signal);
      return null;
    });
    if (isDetached !== null) return;
  }
  throw overdue(`detach volume ${ref}`, `${ref} is still attached to ${machine}, in spite of force,`, 2 * detachMs);
}

/** False after a failure that the next reading may explain, or that may pass. */
async function askToDetach(
  { call }: DiskParts,
  ref: string,
  machine: InstanceId,
  force: string,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    await call("DetachVolume", ref, Object.entries({ VolumeId: ref, InstanceId: machine, Force: force }), signal, {
      isSentOnce: true,
    });
    return true;
  } catch (failure) {
    if (failedAs(failure, "NotFound") || (failure instanceof CloudFailure && isRepeatable(failure.error, true))) return false;
    throw failure;
  }
}

async function grow({ call, clock, times }: DiskParts, ref: string, sizeGiB: number, signal: AbortSignal): Promise<void> {
  const op = `grow volume ${ref}`;
  const begun = await readGrowth(call, ref, sizeGiB, signal);
  if (begun === null || begun === "failed") {
    const params = Object.entries({ VolumeId: ref, Size: String(sizeGiB) });
    await call("ModifyVolume", ref, params, signal, { idempotent: false }).catch((failure: unknown) => {
      // These limits last for hours and concern one volume, so the HTTP client must not treat them as the account's throttling.
      const isTooSoon = hasCode(failure, "VolumeModificationRateExceeded", "IncorrectModificationState");
      throw isTooSoon ? fault({ ...failure.error, _tag: "Throttled" }) : failure;
    });
  }
  // The guest has the new size from `optimizing` on, which can last for hours.
  const state = await pollUntil(clock, { everyMs: times.pollMs, withinMs: times.ensureMs }, signal, async () => {
    const seen = await readGrowth(call, ref, sizeGiB, signal);
    return seen === "modifying" ? null : seen;
  });
  if (state === null) throw overdue(op, `${ref} has not grown`, times.ensureMs);
  if (state === "failed") throw fault({ _tag: "Transient", maybeApplied: false, op, message: `EC2 has failed to grow ${ref}` });
}

async function remove({ call }: DiskParts, ref: string, signal: AbortSignal): Promise<void> {
  await call("DeleteVolume", ref, [["VolumeId", ref]], signal).catch((failure: unknown) => {
    throw hasCode(failure, "VolumeInUse") ? fault({ ...failure.error, _tag: "Conflict", kind: "busy" }) : failure;
  });
}

const overdue = (op: string, what: string, afterMs: number): CloudFailure =>
  fault({ _tag: "Deadline", waitedFor: millis(afterMs), op, message: `${what} after ${afterMs} ms` });
