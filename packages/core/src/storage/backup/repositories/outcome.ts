/**
 * What the end of a job tells about the repositories below the cluster's address. A node is believed only about those that its order names,
 * because a catalog's word that a backup is in a repository gives the volume's next job that repository's key.
 */
import { supports } from "../../../cluster/cluster/state.ts";
import { isSameJson } from "../../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../../kernel/event.ts";
import type { World } from "../../../kernel/world.ts";
import { catalogOf } from "../state.ts";
import { allDisksOf, setVolumesMax } from "../../job/limits.ts";
import type { Backup, Outcome } from "../../job/shapes.ts";
import { volumesOfJob, type VolumeJobRow } from "../../job/state.ts";
import { isInClusterStorage, findNamedBackup, sourceOf } from "./access.ts";
import { BackupRepositoryRecorded, type RepositoryRecord } from "../../repository/events.ts";
import { findOpened, locateRepository, repositoryOf, sharedRepository } from "../../job/repository-names.ts";
import { findClusterStorage, findRecord } from "../../repository/state.ts";
import { nameOfVolume } from "../../../workloads/names/resolve.ts";

/** Whether the job could see the backup. */
export function isOpenedBy({ order }: VolumeJobRow, outcome: Outcome, backup: Backup): boolean {
  const name = repositoryOf(backup);
  if (outcome.unreadableRepositories?.includes(name) === true) return false;
  return order?.storage === undefined ? name === sharedRepository : findOpened(order.storage.repositories, name) !== undefined;
}

/** Why a list fails that has not found the repository of the volume's last backup. Its storage may only be away, so the catalog stays. */
export function findMissingFault(world: World, job: VolumeJobRow, outcome: Outcome): string | undefined {
  const { volume, task, order } = job;
  if (task.kind !== "list" || task.forgetsMissing === true || outcome.backups === undefined) return undefined;
  // Below that level, a plain list is the only way to start over.
  if (!supports(world, "volumeTimelines")) return undefined;
  const { location, backups } = catalogOf(world, volume);
  const last = backups.at(-1);
  if (last === undefined || !location || location !== order?.policy.repository?.location || !isOpenedBy(job, outcome, last))
    return undefined;
  const name = repositoryOf(last);
  const isMissing = outcome.isRepositoryMissing ?? (task.from === volume && outcome.repositories?.includes(name) === false);
  const startOver = `aether volume backup list ${nameOfVolume(world, volume)} --forget-missing`;
  const fault = `there is no repository at ${locateRepository(location, name)}; mount it, or if it is gone for good: ${startOver}`;
  return isMissing ? fault : undefined;
}

/** The node's lists, with what the catalog has of the repositories that the job has not opened. They are not sorted. */
export function withUnopenedBackups(world: World, job: VolumeJobRow, outcome: Outcome): Outcome {
  const { volume, task, vm, order } = job;
  const catalog = catalogOf(world, volume);
  const isOfCatalog = vm === undefined && (!("from" in task) || task.from === volume);
  const isMerged = isOfCatalog && isInClusterStorage(world, job) && catalog.location === order?.policy.repository?.location;
  const merge = (known: readonly Backup[], reported: readonly Backup[]): readonly Backup[] => [
    ...known.filter((backup) => isMerged && !isOpenedBy(job, outcome, backup)),
    ...reported.filter((backup) => isOpenedBy(job, outcome, backup)),
  ];
  const { backups, foreign } = outcome;
  return {
    ...outcome,
    ...(backups && { backups: merge(catalog.backups, backups) }),
    ...(foreign && { foreign: merge(catalog.foreign ?? [], foreign) }),
  };
}

/** For the backup that the job has made. */
export function repositoryField({ order }: VolumeJobRow): Pick<Backup, "repository"> {
  const repository = order?.storage?.repositories[0]?.name;
  return repository === undefined ? {} : { repository };
}

export function recordRepositories(world: World, job: VolumeJobRow, outcome: Outcome): readonly DomainEvent[] {
  const { storage, policy } = job.order ?? {};
  const address = policy?.repository?.location;
  const password = policy?.repository?.password;
  if (storage === undefined || password === undefined || address === undefined) return [];
  if (address !== findClusterStorage(world)?.address) return [];

  function record(name: string, change: (known: RepositoryRecord) => Partial<RepositoryRecord>): readonly DomainEvent[] {
    const before = findRecord(world, name);
    const state = name === sharedRepository ? "password-only" : "open";
    const known = before ?? ({ address: address ?? "", password: password ?? "", state, volumes: [], heirs: [] } as const);
    const after = { ...known, ...change(known) };
    return isSameJson(before, after) ? [] : [BackupRepositoryRecorded.of(name, { record: after })];
  }
  const ids = [...volumesOfJob(job), ...(job.vm === undefined ? [] : [allDisksOf(job.vm.instance)])];
  const inherit = ({ volumes, heirs }: RepositoryRecord) => ({ volumes: joined(volumes, ids), heirs: joined(heirs, ids) });

  if (outcome.backup !== undefined) {
    // A node that falsely reports a shared repository gets the operator's password with the next list. So only the first report counts.
    const hasProbed = storage.probesShared === true && findRecord(world, sharedRepository) === undefined;
    const shared = hasProbed ? record(sharedRepository, () => (outcome.isSharedMissing ? { state: "absent" } : {})) : [];
    return [...record(repositoryField(job).repository ?? "", inherit), ...shared];
  }
  // A backup that has failed may have made its repository, whose password must be known from then on.
  if (outcome.fault !== undefined && job.task.kind !== "backup") return [];
  if (job.rekeys !== undefined)
    return record(job.rekeys, ({ state }) => ({ password, state: state === "password-only" ? "closed" : state }));
  if (job.task.kind === "restore") {
    const name = sourceOf(job) === job.volume ? findNamedBackup(world, job)?.repository : undefined;
    return name === undefined || findRecord(world, name) === undefined ? [] : record(name, inherit);
  }
  const found = [...new Set(outcome.repositories)].filter((name) => findOpened(storage.repositories, name) !== undefined);
  return found.flatMap((name) => record(name, () => ({})));
}

const joined = (known: readonly string[], added: readonly string[]): readonly string[] =>
  [...new Set([...known, ...added])].slice(-setVolumesMax);
