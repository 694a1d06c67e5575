/** A backup holds where a volume lies, so that its instance finds the data again. It does not hold the data. */
import * as Schema from "effect/Schema";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { levelFor } from "../../kernel/features.ts";
import { listOf, NodeName, text, Timestamp } from "../../kernel/fields.ts";
import type { BackupCodec, RestoreGoals } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { formerFullNamesMax } from "../../workloads/names/former-full-names.ts";
import { keepsPresentName } from "../../workloads/names/restored-names.ts";
import { Name, VolumeStorage } from "../../workloads/spec/spec.ts";
import {
  Binding,
  InstanceName,
  Location,
  VolumeAdopted,
  VolumeAttachOrdered,
  VolumeBound,
  Origin,
  VolumeCreated,
  VolumeDated,
  VolumeKeptFor,
  VolumeLimited,
  VolumeLocated,
  VolumeMoved,
  VolumeNamed,
  VolumeOriginSet,
  VolumeOwnerRenamed,
  VolumeRebound,
  VolumeRenamed,
  VolumeUsed,
} from "./events.ts";
import { explainKeptDeletion } from "./kept-deletion.ts";
import { explainKeptProfile } from "./kept-profile.ts";
import { findNamesake, ownerNamesMax, unbound, unreplicated, volumes } from "./state.ts";
import type { VolumeRow } from "./row.ts";
import { isStandalone, storageOf, type Storage } from "../../workloads/spec/storage.ts";

const Desired = Schema.Struct({
  ...Binding.fields,
  ...Location.fields,
  node: Schema.Union([NodeName, Schema.Literal(unbound)]),
  /** Every standalone volume has this key. */
  requestedNode: Schema.optionalKey(Schema.NullOr(NodeName)),
  attachedTo: Schema.optionalKey(InstanceName),
  origin: Schema.optionalKey(Schema.Struct({ ...Origin.fields, blank: Schema.Boolean })),
  location: Schema.optionalKey(Location.fields.location),
  workload: Schema.optionalKey(Name),
  keptFor: Schema.optionalKey(Name),
  keptAs: Schema.optionalKey(Name),
  shortName: Schema.optionalKey(Name),
  ownerNames: Schema.optionalKey(listOf(Name, ownerNamesMax)),
  formerFullNames: Schema.optionalKey(listOf(Schema.Struct({ name: text(255), until: Timestamp }), formerFullNamesMax)),
  formerly: Schema.optionalKey(Schema.Array(VolumeStorage)),
  isLimited: Schema.optionalKey(Schema.Literal(true)),
  used: Schema.Boolean,
  begunAt: Schema.optionalKey(Timestamp),
  /** A person has deleted it, and its node has not yet. */
  deleted: Schema.optionalKey(Schema.Literal(true)),
});

export const volumeBackup: BackupCodec<VolumeRow> = {
  folder: "volumes",
  v: 1,
  upcast: {},
  explainKeptProfile,
  explainKept: (world, id, _isChosen, goals) => explainKeptDeletion(world, id, goals) ?? explainKeptName(world, id, goals),
  wanted: (row) => {
    const { node, sizeBytes, tenant, used, workload, requestedNode, attachedTo, formerly, origin } = row;
    const standalone = { ...(requestedNode !== undefined && { requestedNode }), ...(attachedTo !== undefined && { attachedTo }) };
    return {
      node,
      ...storageOf(row),
      sizeBytes,
      tenant,
      // An empty volume has no backup, and a rebuild must not wait for one.
      used: used && row.empty === undefined,
      ...(workload !== undefined && { workload }),
      ...(row.keptFor !== undefined && { keptFor: row.keptFor }),
      ...(row.keptAs !== undefined && { keptAs: row.keptAs }),
      ...(row.shortName !== undefined && { shortName: row.shortName }),
      ...(row.ownerNames && { ownerNames: row.ownerNames }),
      ...(row.formerFullNames && { formerFullNames: row.formerFullNames }),
      ...standalone,
      ...(formerly && { formerly }),
      ...(origin && { origin }),
      ...(row.isLimited && { isLimited: true }),
      ...(row.begunAt !== undefined && { begunAt: row.begunAt }),
      ...(row.wanted === "deleted" && { deleted: true }),
    };
  },
  observed: (row) => ({
    ...Object.fromEntries(Object.entries(row).filter(([field]) => !Object.hasOwn(Desired.fields, field))),
    ...(row.empty !== undefined && { used: row.used }),
  }),
  row: (wanted, observed) => {
    const { deleted: _deleted, ...desired } = wanted as typeof Desired.Type;
    return { ...unreplicated, ...desired, ...(observed as Pick<VolumeRow, "wanted" | "index">) };
  },
  level: (wanted) => {
    const { begunAt, isLimited } = wanted as typeof Desired.Type;
    return Math.max(begunAt === undefined ? 0 : levelFor("guardedVolumes"), isLimited ? levelFor("volumeLimits") : 0);
  },
  restore: (id, now, wanted, world) => {
    // The record of a deleted volume would ask for its data, and a rebuild would restore that.
    if (isDeletedVolume(wanted)) return now?.wanted === "kept" ? "a restore never deletes or moves a volume" : [];
    if (now !== undefined && differsOnlyInRenames(now, wanted)) return [];
    if (now !== undefined) return restoreNames(id, now, wanted) ?? "a restore never deletes or moves a volume";
    const namesake = world !== undefined && Schema.is(Desired)(wanted) ? findNamesake(world, id, wanted) : undefined;
    if (namesake !== undefined) return `it was deleted, and ${namesake} has its name now`;
    return decoded(
      Desired,
      wanted,
      ({
        used,
        begunAt,
        isLimited,
        location,
        options,
        workload,
        requestedNode = null,
        attachedTo,
        node,
        formerly,
        origin,
        keptFor,
        keptAs,
        shortName,
        ownerNames = [],
        formerFullNames = [],
        ...binding
      }) => [
        isStandalone(id) || node === unbound
          ? VolumeCreated.of(id, { ...binding, requestedNode })
          : VolumeBound.of(id, { node, ...binding }),
        ...(isStandalone(id) && origin !== undefined ? [VolumeOriginSet.of(id, origin)] : []),
        ...(isStandalone(id) && node !== unbound ? [VolumeMoved.of(id, { node })] : []),
        ...(isStandalone(id) && attachedTo !== undefined ? [VolumeAttachOrdered.of(id, { instance: attachedTo })] : []),
        ...(location === undefined ? [] : [VolumeLocated.of(id, { location, ...(options !== undefined && { options }) })]),
        ...(workload === undefined ? [] : [VolumeAdopted.of(id, { workload })]),
        ...(keptFor === undefined
          ? []
          : [VolumeKeptFor.of(id, { application: keptFor, ...(keptAs !== undefined && { shortName: keptAs }) })]),
        ...(keptFor === undefined || shortName === undefined ? [] : [VolumeNamed.of(id, { application: keptFor, shortName })]),
        // Without its former names it would not find the backups that were made under them.
        ...ownerNames.slice(1).map((to, index) => VolumeOwnerRenamed.of(id, { from: ownerNames[index] ?? to, to })),
        ...formerFullNames.map(({ name, until }) => VolumeRenamed.of(id, { formerName: name, until })),
        // It goes through its former places, and back.
        ...(formerly === undefined ? [] : [...formerly, storageOf(wanted as Storage)]).map((storage) =>
          VolumeRebound.of(id, { storage }),
        ),
        // Without this time a rebuild would fill it from the backups of a deleted volume of its name.
        ...(begunAt === undefined ? [] : [VolumeDated.of(id, { begunAt })]),
        ...(isLimited ? [VolumeLimited.of(id, {})] : []),
        ...(used ? [VolumeUsed.of(id, {})] : []),
      ],
    );
  },
};

export const isDeletedVolume = Schema.is(Schema.Struct({ deleted: Schema.Literal(true) }));

/** A volume that exists keeps its record of renames, because its backups keep their labels when a restore undoes one. */
function differsOnlyInRenames(now: VolumeRow, wanted: unknown): boolean {
  const present = volumeBackup.wanted(now) as typeof Desired.Type;
  return Schema.is(Desired)(wanted) && isSameJson(withoutRenames(present), withoutRenames(wanted));
}

function withoutRenames(desired: typeof Desired.Type) {
  // A restore does not stop a deletion either, nor change when the data began.
  const { ownerNames: _ownerNames, formerFullNames: _formerFullNames, deleted: _deleted, begunAt: _begunAt, ...rest } = desired;
  return rest;
}

/** A restore undoes renames. A volume that kept the later name would be lost to its application, which would start an empty one. */
function restoreNames(id: string, now: VolumeRow, wanted: unknown): readonly DomainEvent[] | undefined {
  if (!Schema.is(Desired)(wanted) || wanted.keptFor === undefined || now.keptFor === undefined) return undefined;
  const { keptFor, keptAs, shortName, tenant } = wanted;
  const isRenamed = keptFor !== now.keptFor || keptAs !== now.keptAs;
  if (!isRenamed || tenant !== now.tenant || shortName !== now.shortName || wanted.workload !== now.workload) return undefined;
  return [VolumeKeptFor.of(id, { application: keptFor, ...(keptAs !== undefined && { shortName: keptAs }) })];
}

function explainKeptName(world: World, id: string, goals: RestoreGoals): string | null {
  const row = world.get(volumes, id)?.row;
  const goal = goals.get(volumes.name)?.get(id);
  if (row?.keptFor === undefined || !Schema.is(Desired)(goal) || goal.keptFor === undefined) return null;
  if (!keepsPresentName(world, { name: row.keptFor, tenant: row.tenant }, goal.keptFor, goals)) return null;
  return `it stays with the other volumes of ${row.keptFor}, which would not all get the name ${goal.keptFor} back`;
}
