/**
 * The volumes that a set of an application, or of one of its services, consists of, and the sets that their catalogs know
 * (docs/internals/storage.md). A set is no row: it is the backups that carry its id.
 */
import { agentLifecycle, agents } from "../../../cluster/agent/state.ts";
import { services, type Service } from "../../../delivery/application/state.ts";
import type { World } from "../../../kernel/world.ts";
import { applicationOfSpec, isApplicationVolume } from "../../../workloads/placement/volume-users.ts";
import type { Workload } from "../../../workloads/placement/instances.ts";
import type { Template } from "../../../workloads/spec/spec.ts";
import { isReader, slotOf, volumeIdOf } from "../../../workloads/spec/storage.ts";
import { workloads } from "../../../workloads/workload/state.ts";
import { isRemoved } from "../../../workloads/workload/transitions.ts";
import { labelVolumesMax, setVolumesMax } from "../../job/limits.ts";
import type { Backup, SetLabel } from "../../job/shapes.ts";
import { digestOfVolume } from "../../job/volume-digest.ts";
import { specOfVolume } from "../../volume/replicas.ts";
import { volumes } from "../../volume/state.ts";
import { catalogOf, listDatedBackups, listIncompleteBackups } from "../state.ts";
import { hasNothingToBackUp, declarationOf, resolveBackupPolicy } from "../target.ts";
import { remembersJobOfSet } from "./missed.ts";
import { mayKeepWork } from "../../../workloads/placement/eligibility.ts";
import { isResponding } from "../../failover/volume-failover.ts";
import { isImageVolume } from "../../../workloads/names/image-volume.ts";

export interface Scope {
  readonly application: string;
  /** The id of one of its services. */
  readonly service?: string | undefined;
}

export interface Member {
  readonly volume: string;
  /** The service of one of whose instances this is the own volume. Undefined for a volume of the application, and for a job's. */
  readonly owner?: { readonly service: string; readonly instances: number };
  /** Only jobs write to it. */
  readonly isOfJob?: true;
  /** It is one node's volume of a service with `per_node`. Nodes come and go, so a set that had no job for it is whole without it. */
  readonly isOfNode?: true;
  /** It stands for an image's `VOLUME`, so a set has left it out if it was empty then. */
  readonly isOfImage?: true;
}

export interface Membership {
  readonly members: readonly Member[];
  /**
   * The volumes of jobs that have not run in this cluster, and the empty ones of images. No backup takes them, and a restore fills those
   * that its set has.
   */
  readonly unfilled: readonly Member[];
  /** The volumes that no backup policy covers, those of `per_node` that cannot take part now, and the disks of machines. */
  readonly leftOut: readonly string[];
  /** Those of `leftOut` that are of `per_node`, and may take part again. */
  readonly absent: readonly Member[];
}

/** What the catalogs of a scope's members know of one set. */
export interface KnownSet<Part = Backup> {
  readonly id: string;
  readonly at: number;
  readonly backups: ReadonlyMap<string, Part>;
  /** The members that it should have a backup of, and has none. A set without such members is *whole*. */
  readonly missing: readonly string[];
  /** The services that had another number of instances then, with that number. */
  readonly resized: ReadonlyMap<string, number>;
}

export const servicesOf = (world: World, { application, service }: Scope): readonly Service[] =>
  world
    .by(services, "application", application)
    .filter(({ id, row }) => !row.removing && (service === undefined || id === service));

/** A snapshot needs no repository, so it also has the volumes that no backup policy covers. */
export const listSnapshotMembers = (world: World, scope: Scope): Membership => listMembers(world, scope, hasFiles);

export function listMembers(world: World, scope: Scope, takesPart = isCovered): Membership {
  const ofServices = servicesOf(world, scope).flatMap((service) =>
    world.by(workloads, "service", service.id).flatMap((workload) => volumesOfRelease(world, service, workload)),
  );
  const jobs = scope.service === undefined ? world.by(workloads, "application", scope.application) : [];
  const idsOfServices = new Set(ofServices.map(({ volume }) => volume));
  const all = [...ofServices, ...jobs.flatMap(volumesOfJob).filter(({ volume }) => !idsOfServices.has(volume))];
  const distinct = [...new Map(all.map((member) => [member.volume, member])).values()];
  const isUnfilled = ({ volume, isOfJob }: Member): boolean =>
    (isOfJob === true && world.get(volumes, volume)?.row.used !== true) || hasNothingToBackUp(world, volume);
  // Neither a node that is away nor a large pool may leave the other services without a set. Schedules back such volumes up alone.
  const canJoin = ({ volume, isOfNode }: Member): boolean =>
    isOfNode !== true || (distinct.length <= setVolumesMax && isOnWorkingNode(world, volume));
  const { covered = [], others = [] } = Object.groupBy(distinct, (member) =>
    takesPart(world, member.volume) && canJoin(member) ? "covered" : "others",
  );
  return {
    members: covered.filter((member) => !isUnfilled(member)),
    unfilled: covered.filter(isUnfilled),
    leftOut: others.filter((member) => !isUnfilled(member)).map(({ volume }) => volume),
    absent: others.filter(({ volume }) => takesPart(world, volume) && isOnActiveNode(world, volume)),
  };
}

function volumesOfRelease(world: World, service: Service, { id, row }: Workload): readonly Member[] {
  if (isRemoved(row.wanted)) return [];
  const owner = { service: service.id, instances: service.row.total };
  return row.spec.template.volumes.flatMap((entry): readonly Member[] => {
    if (isReader(entry)) return [];
    const first = volumeIdOf(id, "0", entry);
    if (isApplicationVolume(world, first)) return [{ volume: first }];
    const origin = originOf(entry);
    if (row.spec.type === "daemon")
      return world
        .by(volumes, "workload", id)
        .filter((each) => each.row.wanted === "kept" && each.id === volumeIdOf(id, slotOf(each.id), entry))
        .map((each) => ({ volume: each.id, isOfNode: true, ...origin }));
    return Array.from({ length: owner.instances }, (_, slot) => ({
      volume: volumeIdOf(id, String(slot), entry),
      owner,
      ...origin,
    }));
  });
}

function volumesOfJob({ id, row }: Workload): readonly Member[] {
  if (isRemoved(row.wanted)) return [];
  return row.spec.template.volumes.flatMap((entry) =>
    isReader(entry) ? [] : { volume: volumeIdOf(id, "0", entry), isOfJob: true, ...originOf(entry) },
  );
}

const originOf = (entry: Template["volumes"][number]): Pick<Member, "isOfImage"> =>
  isImageVolume(entry) ? { isOfImage: true } : {};

function isOnWorkingNode(world: World, volume: string): boolean {
  const node = slotOf(volume);
  const spec = specOfVolume(world, volume);
  if (spec === undefined || world.get(volumes, volume)?.row.used !== true) return false;
  return isResponding(world, node) && mayKeepWork(world, node, spec.constraints);
}

function isOnActiveNode(world: World, volume: string): boolean {
  const agent = world.get(agents, slotOf(volume))?.row;
  return agent !== undefined && agentLifecycle(agent) === "active";
}

const hasFiles = (world: World, volume: string): boolean => specOfVolume(world, volume)?.template.kind !== "vm";

export function isCovered(world: World, volume: string): boolean {
  if (!hasFiles(world, volume)) return false;
  const policy = resolveBackupPolicy(world, volume);
  return policy.repository !== undefined && policy.volumes?.includes(declarationOf(world, volume)?.name ?? "") !== false;
}

/** The narrowest scope that has the volume, or undefined if no application has it. */
export function scopeOfVolume(world: World, volume: string): Scope | undefined {
  const spec = specOfVolume(world, volume);
  const application = spec && applicationOfSpec(world, spec);
  return application === undefined ? undefined : { application, service: spec?.service };
}

export const findApplication = (world: World, [first]: readonly Member[]): string | undefined =>
  first && scopeOfVolume(world, first.volume)?.application;

/**
 * For the label of `part`: the volumes of nodes that stand before and after it in `members`, or the first ones if it is no node's volume.
 * So a part that was never made is named by its neighbours, also within one service, and no label grows with the number of nodes.
 * A count would not do: it cannot tell a failed upload from a node that has replaced another since.
 */
export function nodeVolumesField(members: readonly Member[], part: Member, omitsEmpty: boolean): Pick<SetLabel, "nodeVolumes"> {
  const marks = omitsEmpty ? [omitsEmptyMark] : [];
  const room = labelVolumesMax - marks.length;
  const named = members.filter((member) => mayBeOmitted(member, omitsEmpty)).map(({ volume }) => volume);
  const others = named.filter((volume) => volume !== part.volume);
  const centredStart = named.indexOf(part.volume) - labelVolumesMax / 2;
  const start = Math.max(0, Math.min(centredStart, others.length - room));
  const nodeVolumes = [...marks, ...others.slice(start, start + room).map(digestOfVolume)];
  return nodeVolumes.length === 0 ? {} : { nodeVolumes };
}

/**
 * Among the digests of a label: the set has left out an empty volume, and names the volumes of images that it has, as it does those of nodes.
 * Any other set is whole only with all volumes of images.
 */
export const omitsEmptyMark = "00000000";

const mayBeOmitted = ({ isOfNode, isOfImage }: Member, omitsEmpty: boolean): boolean =>
  isOfNode === true || (isOfImage === true && omitsEmpty);

/** Whether a set that is taken now, with these members, leaves out an empty volume of their application. */
export function omitsEmptyVolume(world: World, members: readonly Member[]): boolean {
  const application = findApplication(world, members);
  if (application === undefined) return false;
  return listSnapshotMembers(world, { application }).unfilled.some(({ volume }) => hasNothingToBackUp(world, volume));
}

/** Oldest first. A set is whole also without the `unfilled` volumes. */
export function listKnownSets(world: World, membership: Membership): readonly KnownSet[] {
  const isRead = (volume: string): boolean =>
    catalogOf(world, volume).location === resolveBackupPolicy(world, volume).repository?.location;
  // A new cluster cannot read the backups of a node that is away. That must not make all sets look incomplete.
  const absent = membership.absent.filter(({ volume }) => isRead(volume));
  const listBackups = (volume: string): readonly Backup[] => {
    const { foreign = [] } = catalogOf(world, volume);
    const backups = listDatedBackups(world, volume);
    const incomplete = listIncompleteBackups(world, volume);
    return isRead(volume) ? [...foreign, ...backups.filter(({ id }) => !incomplete.has(id))] : [];
  };
  return assembleSets(world, { ...membership, absent }, listBackups, (volume, set) => remembersJobOfSet(world, volume, set));
}

/** The members whose data the restore of this set replaces. An unknown set is refused later, by its name. */
export const listReplacedBy = (known: KnownSet<unknown> | undefined, members: readonly Member[]): readonly Member[] =>
  members.filter(({ volume }) => known === undefined || known.backups.has(volume));

/** `listParts` gives a volume's backups, or its snapshots. `hadJob` knows of jobs for a node's volume that no label names. */
export function assembleSets<Part extends Pick<Backup, "at" | "set">>(
  world: World,
  { members, unfilled, absent }: Membership,
  listParts: (volume: string) => readonly Part[],
  hadJob: (volume: string, set: string) => boolean = () => false,
): readonly KnownSet<Part>[] {
  const labelled = [...members, ...unfilled].flatMap((member) =>
    listParts(member.volume).flatMap((backup) => (backup.set === undefined ? [] : { member, backup, ...backup.set })),
  );
  const labelsOfAbsent = absent.flatMap(({ volume }) =>
    listParts(volume).flatMap(({ set }) => (set === undefined ? [] : { volume, ...set })),
  );
  const absentPartsBySet = Map.groupBy(labelsOfAbsent, ({ id }) => id);
  const hasCounts = labelled.some(({ volumeCount }) => volumeCount !== undefined);
  const application = hasCounts ? findApplication(world, [...members, ...unfilled]) : undefined;
  const complete = listCompleteSets(world, application, listParts);
  const sets = Array.from(
    Map.groupBy(labelled, ({ id }) => id),
    ([id, parts]): KnownSet<Part> => {
      const backups = new Map(parts.map(({ member, backup }) => [member.volume, backup]));
      const resized = new Map(
        parts.flatMap(({ member: { owner }, instances }) =>
          owner === undefined || owner.instances === instances ? [] : [[owner.service, instances] as const],
        ),
      );
      const isAddedSince = ({ volume, owner }: Member): boolean =>
        Number(slotOf(volume)) >= (resized.get(owner?.service ?? "") ?? Infinity);
      const absentParts = absentPartsBySet.get(id) ?? [];
      const asked = new Set([...parts, ...absentParts].flatMap(({ nodeVolumes = [] }) => nodeVolumes));
      const wasAsked = (member: Member): boolean =>
        !mayBeOmitted(member, asked.has(omitsEmptyMark)) || asked.has(digestOfVolume(member.volume)) || hadJob(member.volume, id);
      const hasPart = ({ volume }: Member): boolean => backups.has(volume) || absentParts.some((part) => part.volume === volume);
      // A volume that is empty now may have had data then, as in a cluster that was made anew.
      const emptyNow = unfilled.filter(
        ({ isOfImage, isOfJob, isOfNode }) => isOfImage === true && (isOfJob ?? isOfNode) !== true,
      );
      const missing = (complete.has(id) ? [] : [...members, ...absent, ...emptyNow])
        .filter((member) => !hasPart(member) && wasAsked(member) && !isAddedSince(member))
        .map(({ volume }) => volume);
      return { id, at: Math.min(...parts.map(({ backup }) => backup.at)), backups, missing, resized };
    },
  );
  return sets.toSorted((a, b) => a.at - b.at);
}

/**
 * The sets of the whole application of which every part is found. A volume that has no part in one of them was added since. Without a
 * count in the label, nothing tells such a volume from one whose upload has failed.
 */
function listCompleteSets(
  world: World,
  application: string | undefined,
  listParts: (volume: string) => readonly Pick<Backup, "set">[],
): ReadonlySet<string> {
  if (application === undefined) return new Set();
  const { members, unfilled, leftOut } = listSnapshotMembers(world, { application });
  const all = [...members, ...unfilled].map(({ volume }) => volume).concat(leftOut);
  const parts = all.flatMap((volume) => listParts(volume).flatMap(({ set }) => (set === undefined ? [] : { volume, ...set })));
  const complete = [...Map.groupBy(parts, ({ id }) => id)].filter(([, own]) => {
    // A job that is repeated after a crash can leave two backups of its volume.
    const found = new Set(own.map(({ volume }) => volume));
    return own.some(({ volumeCount }) => volumeCount === found.size);
  });
  return new Set(complete.map(([id]) => id));
}
