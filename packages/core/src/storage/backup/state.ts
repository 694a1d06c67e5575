/** A volume's catalog: the backups and snapshots that the cluster knows of, and the next due times. Its id is the volume's. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { backupsListedMax } from "../job/limits.ts";
import type { Backup, Snapshot } from "../job/shapes.ts";
import { parentOf, volumeJobs, type VolumeJob } from "../job/state.ts";
import { volumes } from "../volume/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Next, VolumeBackupEvent } from "./events.ts";
import { isStandalone } from "../../workloads/spec/storage.ts";
import { listOwnerNames } from "../../workloads/names/application-names.ts";
import { momentOf } from "./newest.ts";

export interface CatalogRow {
  /** The index of its first entry. */
  readonly created: number;
  /** The location of the repository that `backups` are in. */
  readonly location: string | null;
  /** Both oldest first. */
  readonly backups: readonly Backup[];
  readonly snapshots: readonly Snapshot[];
  readonly snapshotsOn: string | null;
  readonly verified: { readonly at: number; readonly percent: number } | null;
  readonly next: Readonly<Record<"backup" | "snapshot", typeof Next.Type | null> & { drill?: typeof Next.Type | null }>;
  /** The secret whose password has last worked, and the index of the entry that says so. */
  readonly opened?: { readonly location: string; readonly secret: string | null; readonly index: number };
  /** The backups of other applications under this id, as a node last listed them. */
  readonly foreign?: readonly Backup[];
  /** The address whose shared repository a list has searched for this volume. Level 9. */
  readonly searchedShared?: string;
  /** Of a volume of `per_node`: the newest sets that had a job for it, and have no part of it. */
  readonly missedSets?: readonly string[];
  /** While the volume is deleted: its application, and the index of the entry that says so. */
  readonly keptFor?: { readonly application: string; readonly index: number };
}

const emptyCatalog: CatalogRow = {
  created: 0,
  location: null,
  backups: [],
  snapshots: [],
  snapshotsOn: null,
  verified: null,
  next: { backup: null, snapshot: null },
};

export const catalogs: Table<CatalogRow, "workload" | "password"> = {
  name: "volume-backup",
  indexes: {
    workload: (_row, id) => id.split(".", 1),
    password: ({ opened }) => (opened?.secret == null ? [] : [opened.secret]),
  },
  due({ next, snapshots }) {
    const times = [next.backup?.at, next.snapshot?.at, next.drill?.at, ...snapshots.map(({ keptUntil }) => keptUntil)].flatMap(
      (at) => at ?? [],
    );
    return times.length === 0 ? null : Math.min(...times);
  },
};

/**
 * Whether what was recorded at `index` belongs to the volume's present workload. A purged workload's name may go to another tenant before
 * its rows are forgotten. A volume that another workload has adopted, or that is an application's, stays with its tenant, so its records
 * always count. A standalone volume's count from its own creation. A deleted volume's count only for its own application.
 */
export const isOfWorkload = (world: World, id: string, index: number): boolean => {
  const keptFor = world.get(catalogs, id)?.row.keptFor;
  if (keptFor !== undefined && index <= keptFor.index && ownerNamesOf(world, id)?.includes(keptFor.application) === false)
    return false;
  const row = world.get(volumes, id)?.row;
  if (row?.created !== undefined) return index >= row.created;
  return (
    (row?.workload ?? row?.shortName) !== undefined ||
    index >= (world.get(workloads, workloadOfVolume(world, id))?.row.created ?? Infinity)
  );
};

/** The names that the volume's application has and had. Undefined if nothing declares the volume, and for a standalone volume. */
export function ownerNamesOf(world: World, volume: string): readonly string[] | undefined {
  const spec = isStandalone(volume) ? undefined : world.get(workloads, workloadOfVolume(world, volume))?.row.spec;
  return spec && listOwnerNames(world, spec);
}

export function catalogOf(world: World, volume: string): CatalogRow {
  const row = world.get(catalogs, volume)?.row;
  return row !== undefined && isOfWorkload(world, volume, row.created) ? row : emptyCatalog;
}

/** Whether a job of this cluster has made the catalog's backup. Any other was only found in the repository. */
export const isMadeHere = ({ bytes }: Backup): boolean => bytes !== null;

/** The ids of the backups that an agent has made although their dump had failed. Only their jobs say so. */
export function listIncompleteBackups(world: World, volume: string): ReadonlySet<string> {
  const jobs = listJobsOfCatalog(world, volume);
  return new Set(jobs.flatMap(({ row: { outcome } }) => (outcome.hookWarning === undefined ? [] : (outcome.backup?.id ?? []))));
}

/**
 * The catalog's backups. One that has recorded no moment, as below level 9, has no write from after the end of its job. Once that job is
 * forgotten, only its start is known.
 */
export function listDatedBackups(world: World, volume: string): readonly Backup[] {
  const jobEnds = new Map(listJobsOfCatalog(world, volume).map(({ row }) => [row.outcome.backup?.id, row.endedAt]));
  return catalogOf(world, volume).backups.map((backup) => {
    const hasMoment = backup.capturedAt !== undefined || backup.database !== undefined;
    const endedAt = jobEnds.get(backup.id) ?? null;
    return hasMoment || endedAt === null ? backup : { ...backup, capturedAt: endedAt };
  });
}

function listJobsOfCatalog(world: World, volume: string): readonly VolumeJob[] {
  // The backup of a machine is one job, which only its first disk lists.
  const machine = catalogOf(world, volume).backups.find((backup) => backup.machine !== undefined)?.machine;
  const ofMachine = machine === undefined ? [] : world.by(volumeJobs, "workload", parentOf(machine));
  return [...world.by(volumeJobs, "volume", volume), ...ofMachine];
}

/** When the last complete backup was made. One from before the volume began is a deleted volume's, and does not count. */
export function findLastBackupTime(world: World, volume: string): number | undefined {
  const incomplete = listIncompleteBackups(world, volume);
  const begunAt = world.get(volumes, volume)?.row.begunAt ?? -Infinity;
  const last = catalogOf(world, volume).backups.findLast(({ id, at }) => at >= begunAt && !incomplete.has(id));
  return last && momentOf(last);
}

export function evolveCatalog(
  before: CatalogRow | undefined,
  event: VolumeBackupEvent,
  { index, at }: EventContext,
): CatalogRow | undefined {
  const row = before ?? { ...emptyCatalog, created: index };
  switch (event.type) {
    case "VolumeScheduleAdvanced":
      return { ...row, next: { ...row.next, [event.kind]: event.next } };
    case "VolumeBackedUp": {
      const known = inRepository(row, event.location);
      return { ...known, backups: [...known.backups, event.backup].slice(-backupsListedMax) };
    }
    case "VolumeBackupsListed": {
      const withKnown = (listed: Backup): Backup => {
        const known = row.backups.find(({ id }) => id === listed.id) ?? listed;
        return listed.capturedAt === undefined ? known : { capturedAt: listed.capturedAt, ...known };
      };
      return {
        ...inRepository(row, event.location),
        backups: event.backups.map(withKnown),
        ...(event.foreign && { foreign: event.foreign }),
        ...(event.includesShared === true && { searchedShared: event.location }),
      };
    }
    case "VolumeBackupsKeptFor": {
      const { keptFor: _keptFor, ...inUse } = row;
      return event.application === null ? inUse : { ...row, keptFor: { application: event.application, index } };
    }
    case "VolumeSetsMissed":
      return { ...row, missedSets: [...new Set([...(row.missedSets ?? []), ...event.sets])].slice(-backupsListedMax) };
    case "VolumeBackupsVerified":
      return { ...row, verified: { at, percent: event.percent } };
    case "VolumeSnapshotsListed":
      return { ...row, snapshots: event.snapshots, snapshotsOn: event.node };
    case "VolumeRepositoryOpened":
      return { ...row, opened: { location: event.location, secret: event.secret, index } };
    case "VolumeBackupsForgotten":
      return undefined;
    default:
      throw foreignEvent("volume-backup", event);
  }
}

const inRepository = (row: CatalogRow, location: string): CatalogRow =>
  row.location === location ? row : { ...row, location, backups: [], verified: null, ...(row.foreign && { foreign: [] }) };
