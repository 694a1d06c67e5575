/** The Controller service. It keeps no state: all is read from Aether. */
import type { Reason } from "@aether/core/internal/kernel/command";
import { ifFound, readPages, type Aether } from "../../aether/client.ts";
import { AetherError } from "../../aether/connection.ts";
import { log } from "../../base/log.ts";
import { Locks, pageOf, type PageRequest } from "../protocol/calls.ts";
import { checkCapability, CsiError, explainUnsupported, required } from "../protocol/messages.ts";
import type { CapacityRange, Strings, VolumeCapability } from "../protocol/messages.ts";
import { isVolumeId, parseSnapshotId, snapshotNameOf, volumeIdOf } from "../protocol/names.ts";
import type { Service } from "../protocol/server.ts";
import { expand, publish, unpublish } from "./attachments.ts";
import { createVolume, type CreateVolumeRequest } from "./create.ts";
import { checkParameters, createSnapshot, deleteSnapshot, listKept, listSnapshots, readCatalog } from "./snapshots.ts";
import { requireVolume, topologyOf } from "./volumes.ts";

type Call = (aether: Aether, request: never, signal: AbortSignal) => Promise<object>;

/** Each call gets the fields that wire.ts lists for it. */
interface Request {
  readonly volumeId: string;
  readonly nodeId: string;
  readonly name: string;
  readonly snapshotId: string;
  readonly sourceVolumeId: string;
  readonly parameters: Strings;
  readonly capacityRange: CapacityRange | null;
  readonly volumeCapability: VolumeCapability | null;
  readonly volumeCapabilities: readonly VolumeCapability[];
}

const capabilities = {
  CREATE_DELETE_VOLUME: 1,
  PUBLISH_UNPUBLISH_VOLUME: 2,
  LIST_VOLUMES: 3,
  CREATE_DELETE_SNAPSHOT: 5,
  LIST_SNAPSHOTS: 6,
  EXPAND_VOLUME: 9,
  LIST_VOLUMES_PUBLISHED_NODES: 10,
  SINGLE_NODE_MULTI_WRITER: 13,
};

/** Any other refusal is UNAVAILABLE, after which the sidecars assume that the write may have taken effect. */
const codes: Partial<Record<Reason, ConstructorParameters<typeof CsiError>[0]>> = {
  invalid: "INVALID_ARGUMENT",
  unauthenticated: "UNAUTHENTICATED",
  forbidden: "PERMISSION_DENIED",
  not_found: "NOT_FOUND",
  conflict: "FAILED_PRECONDITION",
  feature_level: "FAILED_PRECONDITION",
  too_large: "RESOURCE_EXHAUSTED",
};

/** `connect` is asked at each call, so that new credentials take effect. */
export function controllerService(connect: () => Promise<Aether>): Service {
  const calls = Object.entries(listCalls(new Locks())).map(([name, call]) => [
    name,
    async (request: never, signal: AbortSignal) => call(await connect(), request, signal).catch(throwAsCsiError),
  ]);
  const ControllerGetCapabilities = () => ({ capabilities: Object.values(capabilities).map((type) => ({ rpc: { type } })) });
  return { ...Object.fromEntries(calls), ControllerGetCapabilities };
}

const listCalls = (locks: Locks): Readonly<Record<string, Call>> => ({
  CreateVolume: async (aether, request: CreateVolumeRequest, signal) =>
    locks.hold([volumeIdOf(required(request.name, "a name"))], () => createVolume(aether, request, signal)),
  DeleteVolume: async (aether, { volumeId: id }: Request) =>
    locks.hold([required(id, "a volume id"), snapshotsOf(id)], () => deleteVolume(aether, id)),
  async ControllerPublishVolume(aether, request: Request, signal) {
    const id = required(request.volumeId, "a volume id");
    const instance = required(request.nodeId, "a node id");
    checkCapability(request.volumeCapability);
    await locks.hold([id], () => publish(aether, id, instance, signal));
    return {};
  },
  async ControllerUnpublishVolume(aether, { volumeId: id, nodeId }: Request, signal) {
    await locks.hold([required(id, "a volume id")], () => unpublish(aether, id, nodeId, signal));
    return {};
  },
  async ControllerExpandVolume(aether, request: Request, signal) {
    const id = required(request.volumeId, "a volume id");
    const range = required(request.capacityRange, "a capacity range");
    const isBlock = request.volumeCapability !== null && checkCapability(request.volumeCapability).block !== null;
    return { capacityBytes: await locks.hold([id], () => expand(aether, id, range, signal)), nodeExpansionRequired: !isBlock };
  },
  async ValidateVolumeCapabilities(aether, { volumeId, volumeCapabilities }: Request) {
    const [message] = required(volumeCapabilities, "volume capabilities").flatMap((each) => explainUnsupported(each) ?? []);
    await requireVolume(aether, required(volumeId, "a volume id"));
    return message === undefined ? { confirmed: { volumeCapabilities } } : { message };
  },
  ListVolumes: listVolumes,
  async CreateSnapshot(aether, { name, sourceVolumeId, parameters }: Request, signal) {
    const ref = { volume: required(sourceVolumeId, "a source volume id"), snapshot: snapshotNameOf(required(name, "a name")) };
    checkParameters(parameters, []);
    return locks.hold([snapshotsOf(ref.volume), `snapshot ${ref.snapshot}`], () => createSnapshot(aether, ref, signal));
  },
  async DeleteSnapshot(aether, { snapshotId }: Request, signal) {
    const ref = parseSnapshotId(required(snapshotId, "a snapshot id"));
    if (ref !== undefined) await locks.hold([`snapshot ${ref.snapshot}`], () => deleteSnapshot(aether, ref, signal));
    return {};
  },
  ListSnapshots: listSnapshots,
});

const snapshotsOf = (volume: string): string => `the snapshots of ${volume}`;

/** Its snapshots would go with it, and Kubernetes counts on them. The order is enough: a node that is away deletes the data later. */
async function deleteVolume(aether: Aether, id: string): Promise<object> {
  const catalog = await readCatalog(aether, id);
  if (catalog === undefined) return {};
  const kept = listKept(catalog);
  if (kept.length > 0)
    throw new CsiError(
      "FAILED_PRECONDITION",
      `volume ${id} is kept until its snapshots are deleted: ${kept.slice(0, 3).join(", ")}`,
    );
  if ((await ifFound(aether.workloads.deleteVolume(id)))?.changed === true) log("info", "volume-deleted", { volume: id });
  return {};
}

/** The attacher compares `publishedNodeIds` with its attachments, and plugs in again what somebody has detached. */
async function listVolumes(aether: Aether, request: PageRequest): Promise<object> {
  const all = await readPages(
    (after) => aether.workloads.volumes({ query: { after } }),
    ({ volumes }) => volumes.filter(({ id, deleting }) => isVolumeId(id) && !deleting),
  );
  const entries = all.map((volume) => {
    const attachment = volume.standalone?.attachment;
    return {
      volume: { volumeId: volume.id, capacityBytes: volume.sizeBytes, accessibleTopology: topologyOf(volume) },
      status: { publishedNodeIds: attachment == null ? [] : [attachment.instance] },
    };
  });
  return pageOf(request, entries, ({ volume }) => volume.volumeId);
}

function throwAsCsiError(error: unknown): never {
  if (!(error instanceof AetherError)) throw error;
  throw new CsiError(codes[error.reason] ?? "UNAVAILABLE", [error.message, error.hint].filter(Boolean).join("; "));
}
