/**
 * What a change puts at stake (docs/internals/storage.md). Every way into the cluster asks here.
 *
 * It compares the world before and after the change, so it needs no list of commands. Its cost is that of the things which the change
 * touches. It is in `delivery` because a service's volumes are those of its release, before any workload has that spec.
 */
import { clusters } from "../../cluster/cluster/state.ts";
import { DraftWorld } from "../../kernel/draft-world.ts";
import type { DomainEvent, EventContext } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { Table, World } from "../../kernel/world.ts";
import { noStakes, volumeEffects, type ServingAtStake, type Stakes, type VolumeAtStake } from "../../cluster/consent/shapes.ts";
import { isUnreported, listLastWriters } from "../../cluster/member/unreported-volumes.ts";
import { describeVolume, fullNameOfStake, ownerOfVolume, type NameVolume } from "../../storage/consent/volume.ts";
import { nameManyVolumes } from "../../workloads/names/resolve.ts";
import { hasData, isKnownEmpty, volumes, writerOf, type Volume } from "../../storage/volume/state.ts";
import {
  applicationSlot,
  applicationVolumeIds,
  isReader,
  isStandalone,
  lacksDisk,
  slotOf,
  volumeIdOf,
} from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { services } from "../../delivery/application/state.ts";
import { deployments } from "../../delivery/deployment/state.ts";
import { serviceOf } from "../../delivery/release/release.ts";
import { routings } from "../../delivery/routing/state.ts";
import { findShorterRetention } from "./backups.ts";
import { adoptsByName, claimOf, namedVolumes, namesVolume, usesVolume, type Claim } from "./claims.ts";
import { adviseRename, findRenamedOwners, undoesRename } from "./renames.ts";
import { asBorn } from "../../storage/claim/new-volume.ts";
import { sizeForVolumes } from "../../storage/cloud-disk/size.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { membersOf } from "../../storage/claim/volume-group.ts";
import { findDeletedRootDisks } from "./root-disks.ts";

export interface Change {
  readonly before: World;
  readonly after: World;
  /** Every thing whose row may differ between the two. */
  readonly touched: Iterable<{ readonly noun: string; readonly id: string }>;
  /** Workloads and services that the files of this change no longer declare, and that run on all the same. */
  readonly undeclared?: readonly string[];
}

/** The names that a change touches, with what they claim on each side of it. */
interface Comparison {
  readonly before: World;
  readonly after: World;
  /** By the names before the change. */
  readonly nameVolume: NameVolume;
  readonly claims: readonly { readonly old: Claim | undefined; readonly next: Claim | undefined }[];
}

/** A change of other tables puts nothing at stake. */
const tables = [workloads, services, deployments, volumes, routings, clusters] as readonly Table<never>[] as readonly Table[];
const tableNames = new Set(tables.map(({ name }) => name));

/** New volumes are listed for so many instances of a workload. The others start empty in the same way. */
const emptyInstancesListed = 20;

export function findStakes({ before, after, touched, undeclared = [] }: Change): Stakes {
  const names = new Set<string>();
  const volumeIds = new Set<string>();
  for (const { noun, id } of touched) {
    if (noun === volumes.name) volumeIds.add(id);
    else if (tableNames.has(noun) && noun !== clusters.name) names.add(noun === deployments.name ? serviceOf(id) : id);
  }
  for (const name of names) for (const { id } of before.by(volumes, "workload", name)) volumeIds.add(id);
  const claims = [...names].toSorted().map((name) => ({ old: claimOf(before, name), next: claimOf(after, name) }));
  const comparison = { before, after, claims, nameVolume: nameManyVolumes(before) };

  const unused = findUnused(comparison);
  const abandoned = undeclared.flatMap((name) => listVolumesOf(before, name)).filter((volume) => mayHaveData(before, volume));
  const empty = findEmpty(comparison, unused, abandoned);
  // A refusal has only the volumes that need consent, which may be the unused one alone.
  const hints = new Map(
    empty.flatMap(({ insteadOf, renameHint }) => (renameHint === undefined ? [] : [[insteadOf, { renameHint }] as const])),
  );
  const found = [
    ...findDeleted(comparison, volumeIds),
    ...[...names].flatMap((name) => findDeletedRootDisks(before, after, name)),
    ...unused.map((stake) => ({ ...stake, ...hints.get(stake.volume) })),
    ...findHandedOver(comparison),
    ...empty,
  ];
  // A volume is listed once, with the gravest of its effects, which is the first.
  const once = [...Map.groupBy(found, ({ volume }) => volume).values()].flatMap((same) => same.slice(0, 1));
  // Its backups are listed besides, since what a command's own words say of its data does not cover them.
  const bothSides = claims.flatMap(({ old, next }) => [old ?? [], next ?? []].flat());
  const backups = findShorterRetention(before, after, bothSides, comparison.nameVolume);
  const lasting = backups.filter(({ volume }) => before.get(volumes, volume) === undefined || !isDoomed(after, volume));
  const all = [...once, ...lasting];
  return { volumes: all.toSorted(byEffectAndId), serving: claims.flatMap(({ old, next }) => findServing(old, next)) };
}

/** The stakes of writing these events. */
export function findStakesOfEvents(
  registry: Registry,
  world: World,
  events: readonly DomainEvent[],
  context: Omit<EventContext, "index">,
  undeclared: readonly string[] = [],
): Stakes {
  const relevant = events.filter(({ type }) => tableNames.has(registry.nounOf(type)?.name ?? ""));
  if (relevant.length === 0) return noStakes;
  const after = new DraftWorld(world, registry, context, tables);
  after.apply(relevant);
  const stakes = findStakes({ before: world, after, touched: touchedBy(registry, relevant), undeclared });
  return { ...stakes, volumes: stakes.volumes.filter((stake) => !undoesRename(world, relevant, stake)) };
}

export const touchedBy = (registry: Registry, events: readonly DomainEvent[]): Change["touched"] =>
  events.map(({ type, id }) => ({ noun: registry.nounOf(type)?.name ?? "", id }));

/** Its own, and those of its application that it mounts. */
function listVolumesOf(world: World, name: string): readonly Volume[] {
  const claim = claimOf(world, name);
  const mounted = claim === undefined ? [] : applicationVolumeIds(claim.spec.template);
  return [...world.by(volumes, "workload", name), ...mounted.flatMap((id) => world.get(volumes, id) ?? [])];
}

/** A purge deletes the workload's volumes some entries later. It counts when it is ordered, since that is when a person is asked. */
function isDoomed(world: World, id: string): boolean {
  const volume = world.get(volumes, id);
  if (volume === undefined || volume.row.wanted === "deleted") return true;
  return (
    !isStandalone(id) && volume.row.shortName === undefined && world.get(workloads, writerOf(volume))?.row.wanted === "purged"
  );
}

/** A volume that was empty may have been written to since its node last reported. */
const mayHaveData = (world: World, volume: Volume): boolean => hasData(world, volume.row) || isUnreported(world, volume);

function findDeleted({ before, after, nameVolume }: Comparison, ids: ReadonlySet<string>): readonly VolumeAtStake[] {
  return [...ids].flatMap((id) => {
    const volume = before.get(volumes, id);
    if (volume === undefined || isDoomed(before, id) || !isDoomed(after, id)) return [];
    if (isKnownEmpty(before, volume.row) && listLastWriters(before, volume).length === 0) return [];
    return describeVolume(before, volume, "deleted", nameVolume);
  });
}

function findUnused({ before, after, claims, nameVolume }: Comparison): readonly VolumeAtStake[] {
  const stillUsed = new Set(
    claims.flatMap(({ next }) => (next ? namedVolumes(before, next).filter(({ id }) => usesVolume(next, id)) : [])).map(idOf),
  );
  const isUsedByWriter = (volume: Volume): boolean => {
    const { keptFor, shortName } = volume.row;
    const names = shortName === undefined ? [writerOf(volume)] : membersOf(after, keptFor ?? "").map(({ id }) => id);
    return names.flatMap((name) => claimOf(after, name) ?? []).some((writer) => usesVolume(writer, volume.id));
  };
  return claims.flatMap(({ old, next }) => {
    if (old === undefined) return [];
    const named = namedVolumes(before, old).filter((volume) => mayHaveData(before, volume));
    const left = named.filter((volume) => !stillUsed.has(volume.id) && !isUsedByWriter(volume));
    return left.flatMap((volume) => {
      const stake = describeVolume(before, volume, "unused", nameVolume);
      if (next === undefined || !namesVolume(next, volume.id)) return [stake];
      // A lower number of instances says what it does, and a higher one brings the data back. So scaling needs no consent.
      return usesVolume(old, volume.id) ? [{ ...stake, needsConsent: false }] : [];
    });
  });
}

/** It counts from when a spec names the volume, also for an instance that only scaling would add: nobody is asked then. */
function findHandedOver({ before, after, claims, nameVolume }: Comparison): readonly VolumeAtStake[] {
  const touched = claims.flatMap(({ old, next }) => (old ?? next)?.name ?? []);
  const renamedOwners = findRenamedOwners(before, after, touched);
  return claims.flatMap(({ old, next }) => {
    if (next === undefined) return [];
    const isNew = ({ id }: Volume): boolean => old?.owner !== next.owner || !namesVolume(old, id);
    return namedVolumes(before, next).flatMap((volume) => {
      const owner = ownerOfVolume(before, volume);
      if (!mayHaveData(before, volume) || !isNew(volume) || owner === next.owner || renamedOwners.get(owner ?? "") === next.owner)
        return [];
      if (owner === null && isStandalone(volume.id)) return [];
      const needsConsent = !adoptsByName(next, volume.id);
      return { ...describeVolume(before, volume, "handed-over", nameVolume), needsConsent, newOwner: next.owner };
    });
  });
}

/**
 * A new volume needs consent in two cases:
 * - The files no longer declare a service that has a volume of the same name, and runs on. That is how a renamed service looks. If the old
 *   volume is left unused, the consent to that covers the new one.
 * - A further instance would serve it beside one that has data. Clients then reach two separate databases at one address.
 */
function findEmpty(
  { before, after, claims, nameVolume }: Comparison,
  unused: readonly VolumeAtStake[],
  abandoned: readonly Volume[],
): readonly VolumeAtStake[] {
  const nameNewVolume = nameManyVolumes(after);
  const unusedIds = unused.filter(({ needsConsent }) => needsConsent).map(({ volume }) => volume);
  const unusedByInstance = new Map(unusedIds.map((id) => [instancePart(id), id]));
  const unusedByName = new Map(unusedIds.map((id) => [namePart(id), id]));
  const abandonedByName = new Map(abandoned.map((volume) => [namePartIfNew(volume), volume.id]));
  return claims.flatMap(({ old, next }) => {
    if (next === undefined) return [];
    const leftAtRemoval = old === undefined ? findOwnUnnamed(after, next) : [];
    const fresh = plannedVolumes(next, old).filter(({ id }) => !isKept(after, next, id));
    return fresh.flatMap(({ id, firstId, entry, isSeeded, isMachineImage }): VolumeAtStake | [] => {
      const { sizeBytes } = entry;
      const renamed = abandonedByName.get(namePart(id));
      const left = unusedByInstance.get(instancePart(id)) ?? unusedByName.get(namePart(id));
      const leftEarlier = leftAtRemoval.find((each) => instancePart(each) === instancePart(id));
      const first = after.get(volumes, firstId)?.row;
      if (first !== undefined && isKnownEmpty(after, first)) return [];
      const ofFirstInstance = first?.used === true ? firstId : undefined;
      const predecessor = renamed ?? left ?? leftEarlier;
      // A new member of a group is meant to start empty: its peers give it the data.
      const joinsPeers = next.spec.template.peers !== undefined && ofFirstInstance !== undefined;
      if (joinsPeers && predecessor === undefined) return [];
      const insteadOf = predecessor ?? ofFirstInstance;
      if (isSeeded && insteadOf === undefined) return [];
      const splitsData = ofFirstInstance !== undefined && id !== firstId && !isMachineImage && hasOneAddress(after, next);
      const blank = { node: null, usedBytes: null, lastBackupAt: null };
      const needsConsent = renamed !== undefined || (splitsData && predecessor === undefined);
      const stake = { volume: id, effect: "empty", needsConsent, sizeBytes, owner: next.owner } as const;
      return {
        ...stake,
        ...fullNameOfStake(nameNewVolume, id),
        ...blank,
        ...(lacksDisk(asBorn(after, next.spec, id, entry)) && { cloudDiskGiB: sizeForVolumes([sizeBytes]) }),
        ...(insteadOf !== undefined && {
          insteadOf,
          insteadOfName: nameVolume(insteadOf),
          ...adviseRename(before, after, next.name, insteadOf),
        }),
      };
    });
  });
}

/** An application's service has a name on the private network even without a port. */
const hasOneAddress = (world: World, { name, spec }: Claim): boolean =>
  spec.type === "service" && (world.get(services, name) !== undefined || spec.template.ports.length > 0);

/** `*` stands for the nodes of a daemon, which finds its data again if one of them has kept the volume. */
function isKept(world: World, claim: Claim, id: string): boolean {
  if (slotOf(id) !== "*") return world.get(volumes, id)?.row.wanted === "kept";
  const ofNodes = namedVolumes(world, claim).filter(({ row }) => row.wanted === "kept");
  return ofNodes.some((volume) => volume.id === id.replace("*", volume.row.node));
}

/** The volumes with data that this name has had under the same owner, and that the claim does not name. */
function findOwnUnnamed(world: World, claim: Claim): readonly string[] {
  const own = world.by(volumes, "workload", claim.name).filter((volume) => ownerOfVolume(world, volume) === claim.owner);
  return own.filter((volume) => hasData(world, volume.row) && !namesVolume(claim, volume.id)).map(idOf);
}

/** Of "db.0.data": "db.0" and "0.data". */
const instancePart = (id: string): string => id.slice(0, id.lastIndexOf("."));
const namePart = (id: string): string => id.slice(id.indexOf(".") + 1);
/** An application's volume that was taken over from a service would be made anew under another form of id. */
const namePartIfNew = ({ id, row }: Volume): string =>
  row.shortName === undefined ? namePart(id) : `${applicationSlot}.${row.shortName}`;

interface PlannedVolume {
  /** It starts with the files of its seed, so it is listed only if other data was meant. */
  readonly isSeeded: boolean;
  /** A machine's disk that starts as a copy of an image, as each machine's own is meant to. */
  readonly isMachineImage: boolean;
  readonly id: string;
  /** The same volume of instance 0. */
  readonly firstId: string;
  readonly entry: Template["volumes"][number];
}

/** The volumes that `next` asks for and `old` did not. A daemon's have `*` for the node. */
function plannedVolumes(next: Claim, old: Claim | undefined): readonly PlannedVolume[] {
  const own = next.spec.template.volumes.filter((entry) => !isReader(entry) && entry.volume === undefined);
  return own.flatMap((entry) => {
    const firstId = volumeIdOf(next.name, "0", entry);
    const isKnown = old !== undefined && namesVolume(old, firstId);
    const planned = {
      firstId,
      entry,
      isSeeded: entry.seed !== undefined,
      isMachineImage: entry.image !== undefined || entry.path === "/",
    };
    if (entry.ofApplication !== undefined) return isKnown ? [] : [{ id: firstId, ...planned }];
    const first = isKnown ? old.instancesMax : 0;
    const count = Math.min(next.instancesMax - first, emptyInstancesListed);
    const numbered = Array.from({ length: count }, (_, offset) => String(first + offset));
    const everyNode = isKnown ? [] : ["*"];
    const slots = next.spec.type === "daemon" ? everyNode : numbered;
    return slots.map((slot) => ({ id: volumeIdOf(next.name, slot, entry), ...planned }));
  });
}

function findServing(old: Claim | undefined, next: Claim | undefined): readonly ServingAtStake[] {
  if (old?.isServing !== true) return [];
  if (next === undefined) return [{ name: old.name, stops: true, routes: old.routes }];
  const lost = old.routes.filter((route) => !next.routes.includes(route));
  return lost.length === 0 ? [] : [{ name: old.name, stops: false, routes: lost }];
}

const idOf = ({ id }: Volume): string => id;

const byEffectAndId = (a: VolumeAtStake, b: VolumeAtStake): number =>
  volumeEffects.indexOf(a.effect) - volumeEffects.indexOf(b.effect) || (a.volume < b.volume ? -1 : 1);
