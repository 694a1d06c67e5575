/**
 * Chooses the cloud disk for volumes that are born on a node, or copied to it (docs/internals/storage.md).
 * Placements, restores, migrations and `volume create` all ask here. The first of these is the disk:
 * 1. One that has a volume of the same instance or group, because these can only move together.
 * 2. One that has only small volumes of the same application, because vendors have a least size and few attachments.
 * 3. A new one.
 */
import { hash } from "node:crypto";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { applicationOfSpec, isApplicationVolume, workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { hasHomeNode } from "../../workloads/spec/node-folders.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { isReader, slotOf, volumeIdOf, type Storage, anyCloudDisk, lacksDisk } from "../../workloads/spec/storage.ts";
import { CloudDiskOrdered } from "./events.ts";
import { whyNoAttachments, whyOutOfReach, hasVendorMachine } from "./holders.ts";
import { locationOfDisk } from "./order.ts";
import { sizeForVolumes } from "./size.ts";
import { cloudDisks } from "./state.ts";
import { listContents, type SizedVolume } from "./users.ts";
import { asMigrated, volumes } from "../volume/state.ts";
import { groupOfSpec } from "../claim/application-volumes.ts";
import { asBorn } from "../claim/new-volume.ts";
import type { Claimant } from "../claim/volume-claims.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { workloads } from "../../workloads/workload/state.ts";

/** Volumes of one instance that are to get a disk. */
export interface DiskRequest {
  readonly volumes: readonly SizedVolume[];
  /** The application, or else the workload or the volume. */
  readonly owner: string;
  readonly spec: WorkloadSpec | undefined;
  /** The ids of all volumes of the instance and of its group. */
  readonly neighbours: readonly string[];
  /** Otherwise a node whose machine is not the vendor's keeps them on its own disk. */
  readonly isRequired: boolean;
}

interface KnownDisk {
  readonly id: string;
  readonly owner: string;
  readonly contents: SizedVolume[];
}

const smallBytesMax = 10 * 2 ** 30;

/** For the entry that places an instance. Undefined if it needs no disk. */
export function requestOfInstance(world: World, claimant: Claimant): DiskRequest | undefined {
  const { workload, slot, spec } = claimant;
  const wanted = spec.template.volumes.flatMap((entry) => {
    const id = volumeIdOf(workload, slot, entry);
    if (isReader(entry) || !lacksDisk(asBorn(world, spec, id, entry))) return [];
    return { id, sizeBytes: entry.sizeBytes, isRequired: lacksDisk(asMigrated(entry, world.get(volumes, id)?.row)) };
  });
  if (wanted.length === 0) return undefined;
  return { ...requestOf(world, claimant, wanted), isRequired: wanted.some(({ isRequired }) => isRequired) };
}

/** For volumes that get their node without a placement. The first one's instance counts. */
export function requestOfVolumes(world: World, wanted: readonly SizedVolume[]): DiskRequest {
  const id = wanted[0]?.id ?? "";
  const spec = specOfWriter(world, id);
  if (spec !== undefined) return requestOf(world, { workload: workloadOfVolume(world, id), slot: slotOf(id), spec }, wanted);
  return { volumes: wanted, owner: world.get(volumes, id)?.row.keptFor ?? id, spec, neighbours: [], isRequired: true };
}

function requestOf(world: World, { workload, slot, spec }: Claimant, wanted: readonly SizedVolume[]): DiskRequest {
  const own = spec.template.volumes.map((entry) => volumeIdOf(workload, slot, entry));
  const neighbours = [...own, ...groupOfSpec(world, spec).volumes.keys()];
  return { volumes: wanted, owner: applicationOfSpec(world, spec) ?? workload, spec, neighbours, isRequired: true };
}

export const getsDiskOn = (world: World, node: string, { isRequired }: Pick<DiskRequest, "isRequired">): boolean =>
  isRequired || hasVendorMachine(world, node);

/** The disks that one entry hands out. The rows do not show them yet. */
export class DiskAllocator {
  readonly #world: World;
  readonly #seed: string;
  readonly #disksByNode = new Map<string, KnownDisk[]>();
  /** The node of each disk that was ordered here. */
  readonly #orderedOn: string[] = [];

  /** No other entry has the same `seed`. The ids of new disks follow from it. */
  constructor(world: World, seed: string) {
    this.#world = world;
    this.#seed = seed;
  }

  /** Why the node cannot have the volumes on a disk, or null. */
  whyNotOn(node: string, request: DiskRequest): string | null {
    const ordered = this.#orderedOn.filter((each) => each === node).length;
    return whyNoAttachments(this.#world, node, this.#findShared(node, request) === undefined ? ordered + 1 : 0);
  }

  /** The volumes' storage, and the order for its disk if that is new. */
  take(node: string, request: DiskRequest): { readonly storage: Storage; readonly events: readonly DomainEvent[] } {
    const shared = this.#findShared(node, request);
    if (shared !== undefined) {
      shared.contents.push(...request.volumes);
      return { storage: storageOnDisk(shared.id), events: [] };
    }
    const { owner } = request;
    const id = `disk-${hash("sha256", [theCluster(this.#world)?.row.clusterId, this.#seed, this.#orderedOn.length].join()).slice(0, 12)}`;
    this.#orderedOn.push(node);
    this.#disksOn(node).push({ id, owner, contents: [...request.volumes] });
    const sizeGiB = sizeForVolumes(request.volumes.map(({ sizeBytes }) => sizeBytes));
    return { storage: storageOnDisk(id), events: [CloudDiskOrdered.of(id, { owner, node, sizeGiB })] };
  }

  #findShared(node: string, request: DiskRequest): KnownDisk | undefined {
    const disks = this.#disksOn(node).filter(({ contents }) => contents.length > 0);
    const ofNeighbour = disks.find(({ contents }) => contents.some(({ id }) => request.neighbours.includes(id)));
    return ofNeighbour ?? disks.find((disk) => mayShare(this.#world, disk, request));
  }

  #disksOn(node: string): KnownDisk[] {
    const world = this.#world;
    const known = this.#disksByNode.get(node);
    if (known !== undefined) return known;
    const disks = world
      .by(cloudDisks, "node", node)
      .filter(({ row }) => row.node === node && row.state === "kept" && row.target === undefined)
      .filter(({ row }) => whyOutOfReach(world, row, node) === null)
      .map(({ id, row }) => ({ id, owner: row.owner, contents: [...listContents(world, id)] }));
    this.#disksByNode.set(node, disks);
    return disks;
  }
}

const specOfWriter = (world: World, id: string) => world.get(workloads, workloadOfVolume(world, id))?.row.spec;

const storageOnDisk = (disk: string): Storage => ({ ...anyCloudDisk, location: locationOfDisk(disk) });

/** All users of a disk move together. So they must fit the same nodes, and no two may be instances of one service. */
function mayShare(world: World, { owner, contents }: KnownDisk, request: DiskRequest): boolean {
  const all = [...contents, ...request.volumes];
  if (owner !== request.owner || all.some(({ sizeBytes }) => sizeBytes > smallBytesMax)) return false;
  const specs = [request.spec, ...contents.map(({ id }) => specOfWriter(world, id))];
  const fitsSameNodes = (spec: WorkloadSpec | undefined): boolean =>
    spec !== undefined && !hasHomeNode(spec) && isSameJson(spec.constraints, request.spec?.constraints);
  const writers = request.volumes.map(({ id }) => workloadOfVolume(world, id));
  const hasSibling = contents.some(({ id }) => !isApplicationVolume(world, id) && writers.includes(workloadOfVolume(world, id)));
  return specs.every(fitsSameNodes) && !hasSibling;
}
