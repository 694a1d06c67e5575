/**
 * CreateVolume. Its progress is in the volume's row, so a repeated call goes on where the last one ended.
 * Invariant: a volume is deleted here only if it has never been given to the caller, because it has no room or its copy has failed.
 */
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { isShared, type Storage } from "@aether/core/internal/workloads/spec/storage";
import { ifFound, isRefused, type Aether } from "../../aether/client.ts";
import { log } from "../../base/log.ts";
import { until } from "../protocol/calls.ts";
import { checkCapability, CsiError, required } from "../protocol/messages.ts";
import type { CapacityRange, Strings, Topology, VolumeCapability } from "../protocol/messages.ts";
import { formatSnapshotId, isNodeId, parseSnapshotId, topologyKeys, volumeIdOf, type SnapshotRef } from "../protocol/names.ts";
import { checkParameters, findSnapshot } from "./snapshots.ts";
import { chooseSize, isInRange, readVolume, requireVolume, topologyOf, watchDelay } from "./volumes.ts";

export interface CreateVolumeRequest {
  readonly name: string;
  readonly capacityRange: CapacityRange | null;
  readonly volumeCapabilities: readonly VolumeCapability[];
  readonly parameters: Strings;
  readonly mutableParameters: Strings;
  readonly volumeContentSource: { readonly snapshot: { readonly snapshotId: string } | null } | null;
  readonly accessibilityRequirements: Readonly<Record<"requisite" | "preferred", readonly Topology[]>> | null;
}

type Asked = Partial<Storage> & { readonly from?: SnapshotRef };

/** A node that may get the volume. `instance`: a machine there whose Node has the label of another, because it has migrated. */
interface Place {
  readonly node: string;
  readonly instance?: string;
}

/** It takes snapshots without a pause, and every node with QEMU has it. */
const defaultDriver = "qcow2";
const placesTriedMax = 16;

export async function createVolume(aether: Aether, request: CreateVolumeRequest, signal: AbortSignal): Promise<object> {
  const id = volumeIdOf(request.name);
  const asked = parseRequest(request);
  const places = await listPlaces(aether, request.accessibilityRequirements);
  const known = await readUnlessDeleting(aether, id, signal);
  if (known !== undefined) refuseIncompatible(known, asked, request.capacityRange, places);
  const resumed = known && (await awaitReady(aether, id, signal));
  if (typeof resumed === "object") return { volume: describe(resumed, places) };
  const { sizeBytes, nodes } = await plan(aether, asked, request.capacityRange, places);
  const lacks = [resumed ?? []].flat();
  const tried = nodes.findIndex((node) => known && node === known.standalone?.requestedNode);
  // On another node than the scheduler's choice, the pod may never run, or its other volumes may be apart. Refused, it chooses again.
  const isChosen = (request.accessibilityRequirements?.preferred.length ?? 0) > 0;
  for (const node of nodes.slice(tried + 1, isChosen ? 1 : placesTriedMax)) {
    await readUnlessDeleting(aether, id, signal);
    const body = { ...asked, sizeBytes, ...(node !== undefined && { node }) };
    const volume = (await create(aether, id, body)) ?? (await awaitReady(aether, id, signal));
    if (typeof volume === "object") return { volume: describe(volume, places) };
    lacks.push(volume);
  }
  throw new CsiError("RESOURCE_EXHAUSTED", `no node has room for the volume: ${lacks.slice(0, 3).join("; ")}`);
}

function parseRequest({ volumeCapabilities, parameters, mutableParameters, volumeContentSource }: CreateVolumeRequest): Asked {
  for (const capability of required(volumeCapabilities, "volume capabilities")) checkCapability(capability);
  checkParameters(mutableParameters, []);
  // Aether checks the values.
  const storage = checkParameters(parameters, ["driver", "location", "options"]) as Partial<Storage>;
  if (volumeContentSource === null) return { driver: defaultDriver, ...storage };
  if (volumeContentSource.snapshot === null)
    throw new CsiError("INVALID_ARGUMENT", "a volume is not cloned directly; take a VolumeSnapshot, and name that as the source");
  const { snapshotId } = volumeContentSource.snapshot;
  const from = parseSnapshotId(required(snapshotId, "a snapshot id"));
  if (from === undefined) throw new CsiError("NOT_FOUND", `there is no snapshot ${snapshotId}`);
  return { ...storage, from };
}

/** In the order of preference. Undefined: any. The first is the Node that the scheduler has chosen, so Aether is asked where that is now. */
async function listPlaces(aether: Aether, requirement: CreateVolumeRequest["accessibilityRequirements"]) {
  const terms = [...(requirement?.preferred ?? []), ...(requirement?.requisite ?? [])].map(({ segments }) => segments);
  if (terms.length === 0) return undefined;
  const { [topologyKeys.node]: label, [topologyKeys.instance]: instance = "" } = terms[0] ?? {};
  const workload = isNodeId(instance) ? await ifFound(aether.workloads.get(instance.split(".", 1).join())) : undefined;
  const node = workload?.instances.find(({ name, state }) => name === instance && state === "running")?.node;
  const hasMoved = node !== undefined && node !== label;
  const others = terms.filter((term) => !hasMoved || term[topologyKeys.instance] !== instance);
  const labelled = others.flatMap((term) => term[topologyKeys.node] ?? []).map((each): Place => ({ node: each }));
  return hasMoved ? [{ node, instance }, ...labelled] : labelled;
}

/** `nodes`: those to try. Undefined among them leaves the choice to Aether. */
async function plan(aether: Aether, { driver, from }: Asked, range: CapacityRange | null, places: readonly Place[] | undefined) {
  const snapshot = from && (await findSnapshot(aether, from));
  if (from !== undefined && snapshot === undefined)
    throw new CsiError("NOT_FOUND", `there is no snapshot ${formatSnapshotId(from)}`);
  const source = from && (await requireVolume(aether, from.volume));
  const sizeBytes = chooseSize(range, snapshot?.sizeBytes ?? source?.sizeBytes);
  if (places === undefined || isShared(source?.driver ?? driver ?? "")) return { sizeBytes, nodes: [undefined] };
  const home = snapshot?.blank === true ? undefined : source?.node;
  const nodes: (string | undefined)[] = [...new Set(places.map(({ node }) => node))].filter((node) => node === (home ?? node));
  if (nodes.length > 0) return { sizeBytes, nodes };
  const why = home === undefined ? `no topology has the key ${topologyKeys.node}` : `the snapshot is on ${home}, and no Node is`;
  throw new CsiError("RESOURCE_EXHAUSTED", why);
}

const readUnlessDeleting = async (aether: Aether, id: string, signal: AbortSignal): Promise<VolumeShown | undefined> =>
  (await until(signal, async () => {
    const volume = await readVolume(aether, id);
    return volume?.deleting === true ? `${volume.node} is deleting an earlier volume ${id}` : (volume ?? null);
  })) ?? undefined;

function refuseIncompatible(
  volume: VolumeShown,
  asked: Asked,
  range: CapacityRange | null,
  places: readonly Place[] | undefined,
) {
  const { driver, location, node, sizeBytes } = volume;
  const origin = volume.standalone?.origin;
  const differences = {
    size: !isInRange(sizeBytes, range),
    driver: (asked.driver ?? driver) !== driver,
    location: asked.location !== location && (asked.from === undefined || asked.location !== undefined),
    source: (origin && formatSnapshotId(origin)) !== (asked.from && formatSnapshotId(asked.from)),
    node: topologyOf(volume).length > 0 && places?.every((place) => place.node !== node) === true,
  };
  const [what] = Object.entries(differences).find(([, differs]) => differs) ?? [];
  if (what !== undefined) throw new CsiError("ALREADY_EXISTS", `volume ${volume.id} exists with another ${what}`);
}

/** Resolves with the reason if that node will not do: it has left, or is in a pool that the tenant may not use. */
async function create(
  aether: Aether,
  id: string,
  body: Asked & { sizeBytes: number; node?: string },
): Promise<string | undefined> {
  try {
    await aether.workloads.createVolume(id, { body });
    log("info", "volume-created", { volume: id, ...body });
    return undefined;
  } catch (error) {
    const isOfNode = isRefused(error, "not_found", "forbidden") && /\b(no node|the pool) /.test(error.message);
    if (isOfNode) return error.message;
    throw error;
  }
}

/** Resolves with the volume, or with the reason why it has been given up. */
async function awaitReady(aether: Aether, id: string, signal: AbortSignal): Promise<VolumeShown | string> {
  const findLastingDelay = watchDelay();
  const { volume, lack } = await until(signal, async () => {
    const seen = await requireVolume(aether, id);
    const { requestedNode, delay, origin } = seen.standalone ?? {};
    if (seen.node !== "" || requestedNode == null)
      return origin?.state === "copying" ? `${seen.node} is copying the snapshot` : { volume: seen, lack: undefined };
    const lasting = findLastingDelay(seen);
    return lasting === undefined ? (delay ?? `${requestedNode} has not reserved the room`) : { volume: seen, lack: lasting };
  });
  const origin = volume.standalone?.origin;
  if (lack === undefined && origin?.state !== "failed") return volume;
  await aether.workloads.deleteVolume(id);
  if (lack === undefined) throw new CsiError("INTERNAL", `the snapshot was not copied: ${origin?.why}`);
  return lack;
}

function describe(volume: VolumeShown, places: readonly Place[] = []): object {
  const topology = topologyOf(volume);
  const origin = volume.standalone?.origin;
  const instance = topology.length === 0 ? undefined : places.find(({ node }) => node === volume.node)?.instance;
  return {
    volumeId: volume.id,
    capacityBytes: volume.sizeBytes,
    contentSource: origin && { snapshot: { snapshotId: formatSnapshotId(origin) } },
    accessibleTopology: [...topology, ...(instance === undefined ? [] : [{ segments: { [topologyKeys.instance]: instance } }])],
  };
}
