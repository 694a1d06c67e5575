/**
 * CSI's CreateVolume. The driver keeps no state: the progress is in the volume's row, so a repeated call goes on where the last one ended.
 * 1. Parse the request, and list the places where Kubernetes would accept the volume.
 * 2. If an earlier call has made the volume, refuse it if it differs from this request. Otherwise wait for it, and answer with it.
 * 3. Choose the size and the nodes to try.
 * 4. Create the volume on one node after the other, until a node has reserved the room and has copied the snapshot, if there is one.
 *
 * Invariant: a volume is deleted here only if it has never been given to the caller, because it has no room or its copy has failed.
 * Every wait is a call of `until`, which polls for as long as its function gives a text. When the call's time is up, `until` throws
 * DEADLINE_EXCEEDED with that text, and the volume stays for the next call.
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

/** The parameters of the storage class, and the snapshot to copy. */
type VolumeSettings = Partial<Storage> & { readonly from?: SnapshotRef };

/** Without `node`, Aether chooses. */
type VolumeOrder = VolumeSettings & { readonly sizeBytes: number; readonly node?: string };

/** A node of Aether that may get the volume. Kubernetes' Nodes are virtual machines that run on such nodes. */
interface Place {
  readonly node: string;
  /** A machine that has migrated to `node`. Its Node in Kubernetes still has the label of the node that it came from. */
  readonly instance?: string;
}

/** The places in the order of preference, or "anywhere" if the request names no topology. */
type Places = readonly Place[] | "anywhere";

/** A node to try. Without `node`, Aether chooses. */
type Candidate = Pick<VolumeOrder, "node">;

/** The end of one try. After "no-room" the volume does not exist, or is being deleted. */
type Outcome = { readonly kind: "ready"; readonly volume: VolumeShown } | { readonly kind: "no-room"; readonly reason: string };

/** A qcow2 volume takes snapshots without a pause, and every node with QEMU has this driver. */
const defaultDriver = "qcow2";
const candidatesMax = 16;
const reasonsShownMax = 3;

export async function createVolume(aether: Aether, request: CreateVolumeRequest, signal: AbortSignal): Promise<object> {
  const id = volumeIdOf(request.name);
  const settings = parseRequest(request);
  const places = await listPlaces(aether, request.accessibilityRequirements);
  const noRoomReasons: string[] = [];

  const existing = await readAfterDeletion(aether, id, signal);
  if (existing !== undefined) {
    refuseIncompatible(existing, settings, request.capacityRange, places);
    const outcome = await awaitReady(aether, id, signal);
    if (outcome.kind === "ready") return { volume: toCsiVolume(outcome.volume, places) };
    noRoomReasons.push(outcome.reason);
  }

  const { sizeBytes, candidates } = await planVolume(aether, settings, request.capacityRange, places);
  for (const candidate of selectUntried(candidates, existing, request)) {
    // Every try uses the same id, so the volume that the last try gave up must be gone first.
    await readAfterDeletion(aether, id, signal);
    const outcome = await tryCreate(aether, id, { ...settings, sizeBytes, ...candidate }, signal);
    if (outcome.kind === "ready") return { volume: toCsiVolume(outcome.volume, places) };
    noRoomReasons.push(outcome.reason);
  }
  const reasons = noRoomReasons.slice(0, reasonsShownMax).join("; ");
  throw new CsiError("RESOURCE_EXHAUSTED", `no node has room for the volume: ${reasons}`);
}

/** Throws INVALID_ARGUMENT for a missing or unsupported capability, an unknown parameter, or any mutable parameter. */
function parseRequest(request: CreateVolumeRequest): VolumeSettings {
  const { volumeCapabilities, parameters, mutableParameters, volumeContentSource } = request;
  for (const capability of required(volumeCapabilities, "volume capabilities")) checkCapability(capability);
  checkParameters(mutableParameters, []);
  // Only the names are checked here. Aether checks the values.
  const storage = checkParameters(parameters, ["driver", "location", "options"]) as Partial<Storage>;
  if (volumeContentSource === null) return { driver: defaultDriver, ...storage };

  if (volumeContentSource.snapshot === null)
    throw new CsiError("INVALID_ARGUMENT", "a volume is not cloned directly; take a VolumeSnapshot, and name that as the source");
  const { snapshotId } = volumeContentSource.snapshot;
  const from = parseSnapshotId(required(snapshotId, "a snapshot id"));
  if (from === undefined) throw new CsiError("NOT_FOUND", `there is no snapshot ${snapshotId}`);
  // A copy gets no default driver, because it has the driver of the snapshot's volume.
  return { ...storage, from };
}

/**
 * Lists the preferred topologies, then the requisite ones. The first is that of the Node which Kubernetes' scheduler has chosen. A Node keeps
 * its label when its machine migrates, so Aether is asked where that one machine runs now. The other labels are taken as they are.
 */
async function listPlaces(aether: Aether, requirements: CreateVolumeRequest["accessibilityRequirements"]): Promise<Places> {
  const topologies = [...(requirements?.preferred ?? []), ...(requirements?.requisite ?? [])];
  const [chosen] = topologies;
  if (chosen === undefined) return "anywhere";

  const instance = chosen.segments[topologyKeys.instance] ?? "";
  const presentNode = await findRunningNode(aether, instance);
  const hasMigrated = presentNode !== undefined && presentNode !== chosen.segments[topologyKeys.node];
  if (!hasMigrated) return placesByLabel(topologies);
  const others = topologies.filter(({ segments }) => segments[topologyKeys.instance] !== instance);
  return [{ node: presentNode, instance }, ...placesByLabel(others)];
}

/** A topology without the label of a node gives no place. */
function placesByLabel(topologies: readonly Topology[]): readonly Place[] {
  return topologies.flatMap(({ segments }) => segments[topologyKeys.node] ?? []).map((node) => ({ node }));
}

/** The node on which an instance such as "worker.0" runs. Undefined if there is no such instance, or if it does not run. */
async function findRunningNode(aether: Aether, instance: string): Promise<string | undefined> {
  if (!isNodeId(instance)) return undefined;
  const [workloadName = ""] = instance.split(".");
  const workload = await ifFound(aether.workloads.get(workloadName));
  return workload?.instances.find(({ name, state }) => name === instance && state === "running")?.node;
}

/** Waits while an earlier volume of this id is being deleted. Then gives the volume, if there is one. */
async function readAfterDeletion(aether: Aether, id: string, signal: AbortSignal): Promise<VolumeShown | undefined> {
  const { volume } = await until(signal, async () => {
    const seen = await readVolume(aether, id);
    return seen?.deleting === true ? `${seen.node} is deleting an earlier volume ${id}` : { volume: seen };
  });
  return volume;
}

/** Throws ALREADY_EXISTS with the first difference between the existing volume and the request. The parameter `options` is not compared. */
function refuseIncompatible(volume: VolumeShown, settings: VolumeSettings, range: CapacityRange | null, places: Places): void {
  const refusal = (aspect: string) => new CsiError("ALREADY_EXISTS", `volume ${volume.id} exists with another ${aspect}`);
  if (!isInRange(volume.sizeBytes, range)) throw refusal("size");

  // A request for a copy may leave out the driver and the location, and then accepts any.
  if (settings.driver !== undefined && settings.driver !== volume.driver) throw refusal("driver");
  const acceptsAnyLocation = settings.from !== undefined && settings.location === undefined;
  if (!acceptsAnyLocation && settings.location !== volume.location) throw refusal("location");

  const origin = volume.standalone?.origin;
  const existingSource = origin && formatSnapshotId(origin);
  const requestedSource = settings.from && formatSnapshotId(settings.from);
  if (existingSource !== requestedSource) throw refusal("source");

  if (isBoundToNode(volume) && places !== "anywhere" && !places.some(({ node }) => node === volume.node)) throw refusal("node");
}

/**
 * Chooses the size, and lists the nodes that could have the volume. Throws NOT_FOUND if the snapshot or its volume is missing, then
 * OUT_OF_RANGE if no size fits the range, then RESOURCE_EXHAUSTED if there is no node to try.
 */
async function planVolume(
  aether: Aether,
  { driver, from }: VolumeSettings,
  range: CapacityRange | null,
  places: Places,
): Promise<{ readonly sizeBytes: number; readonly candidates: readonly Candidate[] }> {
  const source = from === undefined ? undefined : await readSource(aether, from);
  // A copy is at least as large as its snapshot, also if the request asks for less.
  const sizeBytes = chooseSize(range, source?.sizeBytes);
  // Every node reaches a shared volume, so the topology does not matter for it.
  if (places === "anywhere" || isShared(source?.driver ?? driver ?? "")) return { sizeBytes, candidates: [{}] };

  const nodes = [...new Set(places.map(({ node }) => node))];
  if (source?.node === undefined) {
    if (nodes.length === 0) throw new CsiError("RESOURCE_EXHAUSTED", `no topology has the key ${topologyKeys.node}`);
    return { sizeBytes, candidates: nodes.map((node) => ({ node })) };
  }
  // A copy is made on the node that has the snapshot.
  if (!nodes.includes(source.node)) throw new CsiError("RESOURCE_EXHAUSTED", `the snapshot is on ${source.node}, and no Node is`);
  return { sizeBytes, candidates: [{ node: source.node }] };
}

/** Reads the snapshot to copy. `node` is undefined for a blank snapshot: its volume had no data yet, so no node has the snapshot. */
async function readSource(aether: Aether, from: SnapshotRef) {
  const snapshot = await findSnapshot(aether, from);
  if (snapshot === undefined) throw new CsiError("NOT_FOUND", `there is no snapshot ${formatSnapshotId(from)}`);
  const volume = await requireVolume(aether, from.volume);
  return {
    sizeBytes: snapshot.sizeBytes ?? volume.sizeBytes,
    driver: volume.driver,
    node: snapshot.blank === true ? undefined : volume.node,
  };
}

/** `givenUp` is the volume of an earlier call, whose node has just turned out to have no room. This call goes on behind that node. */
function selectUntried(
  candidates: readonly Candidate[],
  givenUp: VolumeShown | undefined,
  request: CreateVolumeRequest,
): readonly Candidate[] {
  // With a preferred topology, only the scheduler's choice is tried. On another node the pod may never run, or its other volumes may be
  // elsewhere. The scheduler chooses again when this call is refused.
  const hasSchedulerChosen = (request.accessibilityRequirements?.preferred.length ?? 0) > 0;
  const allowed = candidates.slice(0, hasSchedulerChosen ? 1 : candidatesMax);
  if (givenUp === undefined) return allowed;
  const triedIndex = candidates.findIndex(({ node }) => node === givenUp.standalone?.requestedNode);
  return triedIndex < 0 ? allowed : allowed.slice(triedIndex + 1);
}

/** Creates the volume, and waits for it. A refusal that is not about the node, such as that of a parameter's value, ends the whole call. */
async function tryCreate(aether: Aether, id: string, order: VolumeOrder, signal: AbortSignal): Promise<Outcome> {
  try {
    await aether.workloads.createVolume(id, { body: order });
    log("info", "volume-created", { volume: id, ...order });
  } catch (error) {
    // Another node may do if this one has left, or is in a pool that the tenant may not use.
    const isAboutNode = isRefused(error, "not_found", "forbidden") && /\b(no node|the pool) /.test(error.message);
    if (isAboutNode) return { kind: "no-room", reason: error.message };
    throw error;
  }
  return awaitReady(aether, id, signal);
}

/** Waits until the volume is usable. Deletes a volume that gets no room. Deletes one whose copy has failed, and then throws INTERNAL. */
async function awaitReady(aether: Aether, id: string, signal: AbortSignal): Promise<Outcome> {
  const outcome = await awaitRoomAndCopy(aether, id, signal);
  if (outcome.kind === "no-room") {
    await aether.workloads.deleteVolume(id);
    return outcome;
  }
  const origin = outcome.volume.standalone?.origin;
  if (origin?.state !== "failed") return outcome;
  await aether.workloads.deleteVolume(id);
  throw new CsiError("INTERNAL", `the snapshot was not copied: ${origin.why}`);
}

/** "ready" here means that the wait is over: the copy may have failed. Throws NOT_FOUND if somebody deletes the volume meanwhile. */
function awaitRoomAndCopy(aether: Aether, id: string, signal: AbortSignal): Promise<Outcome> {
  const findLastingDelay = watchDelay();
  return until<Outcome>(signal, async () => {
    const volume = await requireVolume(aether, id);
    const { requestedNode = null, delay, origin } = volume.standalone ?? {};
    // `node` is empty until a node has reserved the room. A volume that asks for no node waits for none.
    const waitsForRoom = volume.node === "" && requestedNode !== null;
    if (waitsForRoom) {
      // `delay` is Aether's reason why the node has reserved nothing. The node is given up once there has been such a reason for 6 s.
      const reason = findLastingDelay(volume);
      if (reason !== undefined) return { kind: "no-room", reason };
      return delay ?? `${requestedNode} has not reserved the room`;
    }
    if (origin?.state === "copying") return `${volume.node} is copying the snapshot`;
    return { kind: "ready", volume };
  });
}

function toCsiVolume(volume: VolumeShown, places: Places): object {
  const origin = volume.standalone?.origin;
  return {
    volumeId: volume.id,
    capacityBytes: volume.sizeBytes,
    contentSource: origin && { snapshot: { snapshotId: formatSnapshotId(origin) } },
    accessibleTopology: listTopologies(volume, places),
  };
}

/** Where Kubernetes may use the volume. An empty list means anywhere. */
function listTopologies(volume: VolumeShown, places: Places): readonly Topology[] {
  const ofNode = topologyOf(volume);
  if (!isBoundToNode(volume) || places === "anywhere") return ofNode;
  // The Node of a migrated machine lacks the label of the volume's node, so the topology also names that machine.
  const instance = places.find(({ node }) => node === volume.node)?.instance;
  return instance === undefined ? ofNode : [...ofNode, { segments: { [topologyKeys.instance]: instance } }];
}

/** False for a shared volume, and for one that has no node yet. */
const isBoundToNode = (volume: VolumeShown): boolean => topologyOf(volume).length > 0;
