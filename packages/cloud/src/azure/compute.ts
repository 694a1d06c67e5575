/** Instances on Azure. Nothing is remembered between calls: what is true is asked of the vendor each time. */
import { millis } from "effect/Duration";
import { adoptionFault } from "../contract/adoption.ts";
import { absentAsNull, failedAs } from "../contract/failure.ts";
import { findOrCreate, vendorCompute } from "../contract/vendor-compute.ts";
import type { Clock } from "../contract/clock.ts";
import { applyLabels, carries } from "../contract/labels.ts";
import { pollUntil } from "../contract/polling.ts";
import type { Compute, Instance, InstanceId, InstanceSpec, LabelPatch, Labels } from "../contract/provider.ts";
import type { Rest } from "./rest.ts";
import type { ComputeApi } from "./compute-api.ts";
import { createBody, withDiskOfImage, type CreateMachine, type Place } from "./create-body.ts";
import { isBelowImageSize } from "./errors.ts";
import { fault, unpreparedAsEmpty } from "./failure.ts";
import { configurationsOf, describeMachine, idParts, isDeleting, isFailed, belongsToCluster } from "./machine.ts";
import type { AzureTimes } from "./options.ts";
import { powerMachine } from "./power.ts";
import type { Nic, Machine } from "./shapes.ts";

export interface ComputeParts {
  readonly place: Place;
  readonly rest: Rest;
  readonly api: ComputeApi;
  readonly clock: Clock;
  readonly times: AzureTimes;
}

export const makeCompute = (parts: ComputeParts): Compute =>
  vendorCompute(parts, {
    fault,
    ensure,
    list,
    remove,
    label,
    get: async (op, id, signal) => fetchInstance(parts, await fetchMachine(parts, op, id, signal), signal),
    power: async (id, action, signal) => powerMachine(parts, await ownMachine(parts, action, id, signal), action, signal),
  });

/**
 * Finds the machine by its name, which is unique in the resource group, or creates it. A create waits for the allocation, because Azure
 * reports a lack of capacity only then. The remains of a failed create are removed, so that another zone or size can be tried.
 */
async function ensure(parts: ComputeParts, spec: InstanceSpec, signal: AbortSignal) {
  const { api } = parts;
  const op = `ensure ${spec.name}`;
  const { name, body } = createBody(parts.place, spec, op);
  return findOrCreate(parts, signal, {
    op,
    fault,
    find: () => api.machine(name, signal).catch(absentAsNull),
    adopt: (found) => {
      if (isDeleting(found)) return null;
      const wrong = adoptionFault(found.tags ?? {}, spec, `virtual machine ${name}`);
      if (wrong !== null) throw fault({ ...wrong, op });
      return fetchInstance(parts, found, signal);
    },
    create: async () => {
      await createOnce(parts, name, body, spec, op, signal).catch((failure: unknown) => {
        // Not every image tells its size, so Azure's refusal is what shows an image that is larger than the default disk.
        const isTooSmall = failedAs(failure, "Invalid") && isBelowImageSize(failure.message);
        if (!isTooSmall || spec.machine?.diskGiB !== undefined) throw failure;
        return createOnce(parts, name, withDiskOfImage(body), spec, op, signal);
      });
      return fetchInstance(parts, await api.machine(name, signal), signal);
    },
    stuck: () => `${name} is still being deleted`,
  });
}

/** Resolves when the machine has a host, or the vendor still looks for one after `acceptMs`. */
async function createOnce(
  parts: ComputeParts,
  name: string,
  body: CreateMachine,
  spec: InstanceSpec,
  op: string,
  signal: AbortSignal,
): Promise<void> {
  const { api, rest, times } = parts;
  const pending = await api.create(name, body, spec.userData, signal).catch(async (failure: unknown) => {
    if (isRefusal(failure)) await removeFailedMachine(parts, name, spec, signal);
    throw failure;
  });
  const operationError = await rest.finish(op, pending, times.acceptMs, signal).catch((failure: unknown) => {
    if (failedAs(failure, "Deadline")) return null;
    throw failure;
  });
  if (operationError === null) return;
  // An unknown error code is classified as Transient. The machine may run all the same, so it is kept, and `findOrCreate` looks again.
  if (operationError._tag !== "Transient") await removeFailedMachine(parts, name, spec, signal);
  throw fault({ ...operationError, op });
}

/** Whether Azure refused the request itself, so that whatever the create has left behind is useless. */
const isRefusal = (failure: unknown): boolean =>
  failedAs(failure, "Quota") || failedAs(failure, "Capacity") || failedAs(failure, "Invalid");

/** Deletes the failed machine that a create has left. There was none before this call, so it never ran and holds no data. */
async function removeFailedMachine(parts: ComputeParts, name: string, spec: InstanceSpec, signal: AbortSignal): Promise<void> {
  const wreck = await parts.api.machine(name, signal).catch(absentAsNull);
  if (wreck !== null && isFailed(wreck) && adoptionFault(wreck.tags ?? {}, spec, name) === null)
    await dismantle(parts, wreck, signal);
}

/** The machines that have all labels of the selector. Joins the group's list, which has tags, with the list of power states. */
async function list(parts: ComputeParts, selector: Labels, signal: AbortSignal): Promise<readonly Instance[]> {
  const { api } = parts;
  const [machines, statuses, nics] = await Promise.all([
    api.machines(signal).catch(unpreparedAsEmpty),
    // Without permission to read the whole subscription, each machine's state is read singly below.
    api.statuses(signal).catch((failure: unknown) => {
      if (failedAs(failure, "Auth") && failure.error.kind === "forbidden") return [];
      return unpreparedAsEmpty(failure);
    }),
    api.cards(signal).catch(unpreparedAsEmpty),
  ]);
  const views = new Map(statuses.map(({ id = "", properties }) => [id.toLowerCase(), properties]));
  const nicsById = new Map(nics.map((nic) => [nic.id.toLowerCase(), nic]));
  // A machine with a name of this cluster is read singly if the list lacks its tags, so that it is not taken for deleted.
  const mine = machines.filter(({ name, tags }) =>
    tags === undefined ? name.startsWith(`${parts.place.cluster}-`) : carries(tags, selector),
  );
  const hasPublic = mine.some((machine) =>
    nicIds(machine).some((id) => {
      const nic = nicsById.get(id.toLowerCase());
      return nic !== undefined && configurationsOf(nic).some(({ publicIPAddress }) => publicIPAddress !== undefined);
    }),
  );
  const publicAddresses = hasPublic ? await api.publicAddresses(signal) : [];
  const addresses = new Map(publicAddresses.map(({ id, properties }) => [id.toLowerCase(), properties.ipAddress]));
  const found: Instance[] = [];
  for (const machine of mine) {
    const view = views.get(machine.id.toLowerCase())?.instanceView;
    const isWhole = machine.tags !== undefined && view?.statuses?.some(({ code }) => code !== undefined) === true;
    const seen = isWhole ? withView(machine, view) : await api.machine(machine.name, signal).catch(absentAsNull);
    if (seen === null || !carries(seen.tags ?? {}, selector)) continue;
    const own = nicIds(seen).map((id) => nicsById.get(id.toLowerCase()));
    // A new machine may be listed before its NICs are. Then they are read singly.
    if (own.includes(undefined)) found.push(await fetchInstance(parts, seen, signal));
    else
      found.push(
        describeMachine(
          seen,
          own.flatMap((nic) => nic ?? []),
          addresses,
        ),
      );
  }
  return found.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

const withView = (machine: Machine, instanceView: NonNullable<Machine["properties"]["instanceView"]>): Machine => ({
  ...machine,
  properties: { ...machine.properties, instanceView },
});

const nicIds = ({ properties }: Machine): readonly string[] =>
  (properties.networkProfile?.networkInterfaces ?? []).map(({ id }) => id);

/** Its NICs, without those that are gone already. */
async function fetchNics({ api }: ComputeParts, machine: Machine, signal: AbortSignal): Promise<readonly Nic[]> {
  const nics = await Promise.all(nicIds(machine).map((id) => api.card(id, signal).catch(absentAsNull)));
  return nics.flatMap((nic) => nic ?? []);
}

const fetchInstance = async (parts: ComputeParts, machine: Machine, signal: AbortSignal): Promise<Instance> =>
  describeMachine(machine, await fetchNics(parts, machine, signal), new Map());

/** An id holds the machine's name and Azure's `vmId`. Fails as NotFound also if a newer machine has taken the name. */
async function fetchMachine({ api }: ComputeParts, op: string, id: InstanceId, signal: AbortSignal): Promise<Machine> {
  const missing = fault({ _tag: "NotFound", eventual: false, op: `${op} ${id}`, message: `there is no instance ${id}` });
  const parts = idParts(id);
  if (parts === null) throw missing;
  const machine = await api.machine(parts.name, signal);
  if (machine.properties.vmId.toLowerCase() !== parts.vmId) throw missing;
  return machine;
}

/** Reads a machine that is about to be changed. Fails as Invalid unless it has this cluster's labels. */
export async function ownMachine(parts: ComputeParts, op: string, id: InstanceId, signal: AbortSignal): Promise<Machine> {
  const machine = await fetchMachine(parts, op, id, signal);
  if (belongsToCluster(machine, parts.place.cluster)) return machine;
  const message = `virtual machine ${machine.name} does not carry the labels of cluster ${parts.place.cluster}: it is not ours`;
  throw fault({ _tag: "Invalid", op: `${op} ${id}`, message });
}

async function remove(parts: ComputeParts, id: InstanceId, signal: AbortSignal): Promise<"deleted" | "absent"> {
  const machine = await ownMachine(parts, "delete", id, signal).catch(absentAsNull);
  if (machine === null) return "absent";
  await dismantle(parts, machine, signal);
  return "deleted";
}

/** Deletes the machine, and waits until its NICs, boot disk and public addresses are gone too. The last two would go on costing money. */
async function dismantle(parts: ComputeParts, machine: Machine, signal: AbortSignal): Promise<void> {
  const { api, rest, clock, times } = parts;
  const op = `delete ${machine.name}`;
  const disk = machine.properties.storageProfile?.osDisk?.managedDisk?.id;
  const publicIds = (await fetchNics(parts, machine, signal))
    .flatMap(configurationsOf)
    .flatMap(({ publicIPAddress: address }) => address?.id ?? []);
  // Azure's manual advises against force where a disk is to be used again.
  const isForced = (machine.properties.storageProfile?.dataDisks ?? []).length === 0;
  const pending = await api.delete(machine.name, isForced, signal).catch(absentAsNull);
  const operationError = await rest.finish(op, pending, times.deleteMs, signal);
  if (operationError !== null) throw fault({ ...operationError, op });
  let left: readonly string[] = [machine.id, ...nicIds(machine), ...publicIds, ...(disk === undefined ? [] : [disk])];
  const timing = { everyMs: times.pollMs, withinMs: times.deleteMs };
  const isGone = await pollUntil(clock, timing, signal, async () => {
    const there = await Promise.all(
      left.map((id) => (id === machine.id ? machineExists(parts, machine, signal) : api.isThere(id, signal))),
    );
    left = left.filter((_, at) => there[at]);
    return left.length === 0 ? true : null;
  });
  if (isGone !== null) return;
  const message = `${left.map((id) => id.split("/").slice(-2).join(" ")).join(", ")} still there ${times.deleteMs} ms after the deletion`;
  throw fault({ _tag: "Deadline", waitedFor: millis(times.deleteMs), op, message });
}

async function machineExists({ api }: ComputeParts, machine: Machine, signal: AbortSignal): Promise<boolean> {
  const now = await api.machine(machine.name, signal).catch(absentAsNull);
  return now?.properties.vmId === machine.properties.vmId;
}

/** Sends only the changes, which Azure merges, so two callers who set different labels do not undo each other. */
async function label(parts: ComputeParts, id: InstanceId, patch: LabelPatch, signal: AbortSignal): Promise<Instance> {
  const { set = {}, unset = [] } = patch;
  const machine = await ownMachine(parts, "label", id, signal);
  const { tags = {} } = machine;
  const gone = Object.fromEntries(unset.flatMap((key) => (tags[key] === undefined ? [] : [[key, tags[key]]])));
  if (Object.keys(set).length > 0) await parts.api.changeTags(machine.id, "Merge", set, signal);
  if (Object.keys(gone).length > 0) await parts.api.changeTags(machine.id, "Delete", gone, signal);
  return fetchInstance(parts, { ...machine, tags: applyLabels(tags, patch) }, signal);
}
