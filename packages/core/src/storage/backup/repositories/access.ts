/**
 * Which repositories below the cluster's address a job may open. Its node gets the keys of these, and no others
 * (docs/internals/storage.md).
 *
 * | the job              | opens                                                                                   |
 * |----------------------|-----------------------------------------------------------------------------------------|
 * | backup               | the owner's repository                                                                  |
 * | upkeep               | that of the last backup, and each other one in which the rules remove a backup          |
 * | verification         | those that have the volume's backups                                                    |
 * | restore, read, drill | that of its backup. If the cluster does not know that backup, what a list opens         |
 * | list                 | those that the volume has used. For an operator, also those of namesakes and old names  |
 * | the leader's search  | the shared one, on a node that gets its key anyway (search.ts)                          |
 * | a restore's note     | that of the last backup                                                                 |
 */
import { shownBackupId } from "../newest.ts";
import { agentSupports } from "../../../cluster/agent/state.ts";
import { formerNamesMax } from "../../../delivery/application/events.ts";
import type { World } from "../../../kernel/world.ts";
import { listDataOwnerNames, noApplication } from "../../../workloads/names/application-names.ts";
import { fullNameOfPart } from "../../../workloads/names/resolve.ts";
import { workloadOf } from "../../../workloads/placement/state.ts";
import type { BackupPolicy } from "../../../workloads/spec/backup.ts";
import { listUnkept } from "../keep-rules.ts";
import { findNewest } from "../newest.ts";
import { catalogOf, catalogs, isMadeHere } from "../state.ts";
import { findPolicySpec } from "../target.ts";
import type { Terms } from "../../job/events.ts";
import { allDisksOf, isAllDisks, jobRepositoriesMax } from "../../job/limits.ts";
import type { Backup, JobRepository } from "../../job/shapes.ts";
import { disksOf, parentOf, usesRepository, volumeJobs, type VolumeJobRow } from "../../job/state.ts";
import { keptBackups, keptBackupsId } from "../../kept-backups/state.ts";
import {
  formatRepositoryName,
  parseRepositoryName,
  repositoryOf,
  sharedRepository,
  type RepositoryOwner,
} from "../../job/repository-names.ts";
import {
  backupRepositories,
  findClusterStorage,
  findOwner,
  findOwnRepository,
  findRecord,
  listGenerations,
  listPresent,
  ownerExists,
  usesClusterStorage,
} from "../../repository/state.ts";

interface Choice {
  readonly names: readonly string[];
  /** First generations, each of which stands for all of its owner's that the node finds at the address. */
  readonly withAllGenerations?: readonly string[];
}

export const isInClusterStorage = (world: World, { volume, task }: VolumeJobRow): boolean =>
  usesClusterStorage(world, findPolicySpec(world, volume, task));

/** `terms` are the order's other terms. */
export function storageTerms(
  world: World,
  job: VolumeJobRow,
  terms: Pick<Terms, "node" | "policy" | "timeline" | "keptSets">,
): Pick<Terms, "storage"> {
  if (!isInClusterStorage(world, job) || !agentSupports(world, terms.node, "ownRepositories")) return {};
  if (!usesRepository(job.task) && terms.timeline === undefined) return {};
  const notesIn = terms.timeline && findPlaceOfNote(world, job);
  const { names, withAllGenerations = [] } = chooseRepositories(world, job, terms.policy.keep, terms.keptSets);
  const further = [notesIn, ...withAllGenerations].filter((name) => name !== undefined);
  const opened = [...new Set([...names.slice(0, jobRepositoriesMax - further.length), ...further])];
  const witness = findWitness(world, job);
  // Each disk is judged by itself, or an old disk's backups would hold back the schedule of a machine that has got a new one.
  const unseenVolumes = disksOf(job).filter((volume) => hasUnseenBackups(world, { ...job, volume }, opened));
  const unsearchedVolumes = job.task.kind === "backup" ? disksOf(job).filter((disk) => isSharedUnsearched(world, disk)) : [];
  const storage = {
    repositories: opened.map((name) => ({
      ...describeKeys(world, name, job.rekeys !== undefined),
      ...(withAllGenerations.includes(name) && { withAllGenerations: true }),
    })),
    ...(notesIn !== undefined && { notesIn }),
    ...(witness !== undefined && { witness }),
    ...(job.rekeys !== undefined && { rekeys: true }),
    ...(unseenVolumes.length > 0 && { unseenVolumes }),
    ...(unsearchedVolumes.length > 0 && { unsearchedVolumes }),
    ...(job.task.kind === "backup" && findRecord(world, sharedRepository) === undefined && { probesShared: true }),
  };
  return { storage };
}

/** A note counts while its volume's last backup is the last, so it lies beside that. It is never about the source of a restore. */
function findPlaceOfNote(world: World, job: VolumeJobRow): string | undefined {
  const names = listCatalogued(world, job, job.volume).slice(-1).map(repositoryOf);
  return names.find((name) => mayOpen(world, { ...job, task: { kind: "backup" } }, name));
}

export function chooseRepositories(
  world: World,
  job: VolumeJobRow,
  rules: BackupPolicy["keep"],
  keptSets: readonly string[] = [],
): Choice {
  const { volume, task, rekeys } = job;
  const own = findOwnRepository(world, volume) ?? [];
  if (rekeys !== undefined) return { names: [rekeys] };
  if (job.searchesShared === true) return { names: [sharedRepository] };
  if (!usesRepository(task)) return { names: [] };
  if (task.kind === "backup") return { names: [own].flat() };
  if (task.kind === "verify") {
    const backups = listCatalogued(world, job, volume);
    const wanted = task.upkeep === true ? [...listDue(world, job, rules, keptSets), ...backups.slice(-1)] : backups;
    const names = [...new Set(wanted.toReversed().map(repositoryOf))].filter((name) => mayOpen(world, job, name));
    return { names: names.length === 0 ? [own].flat() : names };
  }
  const backup = findNamedBackup(world, job);
  return backup === undefined
    ? search(world, job)
    : { names: [repositoryOf(backup)].filter((name) => mayOpen(world, job, name)) };
}

/** The node decides what goes. The catalog only tells whether anything is due, so that no key is given out in vain. */
function listDue(world: World, job: VolumeJobRow, rules: BackupPolicy["keep"], keptSets: readonly string[]) {
  // The rules remove only what this cluster has made.
  const counted = listCatalogued(world, job, job.volume).filter(
    (backup) => isMadeHere(backup) && backup.machine === job.vm?.instance && backup.isAfterRestore !== true,
  );
  return listUnkept(counted, rules, counted.at(-1)?.at ?? 0).filter(({ set }) => !keptSets.includes(set?.id ?? ""));
}

function search(world: World, job: VolumeJobRow): Choice {
  const source = sourceOf(job);
  const owner = findSourceOwner(world, job);
  const generations = listGenerations(world, owner);
  const own = findOwnRepository(world, source) ?? [];
  const related = [...listUsed(world, job), ...generations, ...listKeptUnderName(world, job)];
  const candidates = [own, ...(needsShared(world, job) ? [sharedRepository] : []), ...related].flat();
  const names = [...new Set(candidates)].filter((name) => mayOpen(world, job, name));
  if (job.isByOperator !== true) return { names };
  // A cluster that has lost its state has no records of some generations.
  return { names, withAllGenerations: [owner, ...listFormerOwners(world, owner)].map((each) => formatRepositoryName(each)) };
}

/** The application under its former names. Another one may have such a name by now, and its key must not go to this node. */
function listFormerOwners(world: World, owner: RepositoryOwner): readonly RepositoryOwner[] {
  const names = owner.kind === "app" ? listDataOwnerNames(world, owner.name, owner.tenant) : [];
  const formerOwners = names.filter((name) => name !== owner.name && name !== noApplication).map((name) => ({ ...owner, name }));
  return formerOwners.filter((former) => !ownerExists(world, former)).slice(-formerNamesMax);
}

/** The shared repository may need the operator's password. So it is searched only once for a volume that has no backup there. */
function needsShared(world: World, job: VolumeJobRow): boolean {
  const source = sourceOf(job);
  const { foreign = [] } = catalogOf(world, source);
  const known = [...listCatalogued(world, job, source), ...(job.isByOperator === true ? foreign : [])];
  if (known.some((backup) => repositoryOf(backup) === sharedRepository)) return true;
  return job.isByOperator === true && isSharedUnsearched(world, source);
}

/** Whether a shared repository may have backups of the volume that its catalog lacks. A list for another volume tells nothing about that. */
export function isSharedUnsearched(world: World, volume: string): boolean {
  if (findRecord(world, sharedRepository)?.state === "absent") return false;
  return catalogOf(world, volume).searchedShared !== findClusterStorage(world)?.address;
}

function mayOpen(world: World, job: VolumeJobRow, name: string): boolean {
  const source = sourceOf(job);
  if (name !== sharedRepository && parseRepositoryName(name).owner.tenant !== job.tenant) return false;
  if (job.isByOperator === true || name === findOwnRepository(world, source)) return true;
  if (name === sharedRepository) return needsShared(world, job);
  return findRecord(world, name)?.heirs.includes(source) === true;
}

/** Why a queued job may not have the key that it needs, or null. */
export function findKeyFault(world: World, job: VolumeJobRow): string | null {
  const backup = isInClusterStorage(world, job) ? findNamedBackup(world, job) : undefined;
  if (backup === undefined || mayOpen(world, job, repositoryOf(backup))) return null;
  return `backup ${shownBackupId(backup)} is in the repository of an earlier owner, which only an operator of the whole cluster can restore from`;
}

/** Why an agent that knows only the shared repository cannot do the job, or null. */
export function findSharedOnlyFault(world: World, job: VolumeJobRow, node: string): string | null {
  if (!usesRepository(job.task) || !isInClusterStorage(world, job) || agentSupports(world, node, "ownRepositories")) return null;
  const backup = findNamedBackup(world, job);
  // The agent would get the operator's password, and make a shared repository where there is none.
  const isUnable = findRecord(world, sharedRepository)?.state === "absent" || backup?.repository !== undefined;
  if (!isUnable && job.rekeys === undefined) return null;
  return `a repository below the address of [volume_backup] needs an agent of 0.9.0, and that of ${node} is older; upgrade it`;
}

/** A repository that exists wherever the storage is mounted, and so tells a missing repository from missing storage. */
export function findWitness(world: World, job: VolumeJobRow): string | undefined {
  const backup = findNamedBackup(world, job) ?? listCatalogued(world, job, sourceOf(job)).at(-1);
  if (backup !== undefined) return repositoryOf(backup);
  if (job.task.kind === "backup") return undefined;
  return listUsed(world, job).at(-1) ?? listPresent(world, world.all(backupRepositories))[0];
}

export function describeKeys(world: World, name: string, isRekey: boolean): JobRepository {
  const password = findClusterStorage(world)?.password ?? "";
  const record = findRecord(world, name);
  const former = record?.password ?? password;
  const needsPassword = name === sharedRepository && record?.state !== "closed";
  if (needsPassword) return { name, keysFrom: isRekey ? [password] : [], password: former };
  // While the password changes, either key may be the one that opens it.
  return { name, keysFrom: [...new Set([password, former])] };
}

/** Whether the volume, or an earlier one of its id and its owner's name, has backups in a repository that the job does not open. */
function hasUnseenBackups(world: World, job: VolumeJobRow, opened: readonly string[]): boolean {
  const generations = listGenerations(world, findSourceOwner(world, job));
  const earlier = job.task.kind === "backup" ? listUsed(world, job).filter((name) => generations.includes(name)) : [];
  return [...listCatalogued(world, job, job.volume).map(repositoryOf), ...earlier].some((name) => !opened.includes(name));
}

/** The volume whose backups the job is about. The first disk stands for its machine. */
export function sourceOf({ volume, task, vm }: VolumeJobRow): string {
  const from = "from" in task ? task.from : volume;
  return from === allDisksOf(vm?.instance ?? parentOf(volume)) ? volume : from;
}

/** The id of a source that is gone begins with its workload's name. */
const findSourceOwner = (world: World, job: VolumeJobRow): RepositoryOwner => {
  const declared = findOwner(world, sourceOf(job));
  return declared?.tenant === job.tenant ? declared : { tenant: job.tenant, kind: "workload", name: workloadOf(sourceOf(job)) };
};

/** The repositories that have backups under the source's id. */
function listUsed(world: World, job: VolumeJobRow): readonly string[] {
  const source = sourceOf(job);
  const recorded = listPresent(world, world.by(backupRepositories, "volume", source));
  const catalogued = listCatalogued(world, job, source).flatMap(({ repository }) => repository ?? []);
  return [...catalogued.toReversed(), ...recorded];
}

function listKeptUnderName(world: World, job: VolumeJobRow): readonly string[] {
  const fullName = fullNameOfPart(world, sourceOf(job));
  return (fullName && world.get(keptBackups, keptBackupsId(fullName, job.tenant))?.row.repositories) || [];
}

/** The source's backups at the cluster's address, oldest first. None if it is another tenant's. */
function listCatalogued(world: World, { tenant }: VolumeJobRow, source: string): readonly Backup[] {
  if (findOwner(world, source)?.tenant !== tenant) return [];
  const ids = isAllDisks(source) ? world.by(catalogs, "workload", workloadOf(source)).map(({ id }) => id) : [source];
  const known = ids.map((id) => catalogOf(world, id)).filter(({ location }) => location === findClusterStorage(world)?.address);
  const backups = known.flatMap((catalog) => catalog.backups);
  return isAllDisks(source) ? backups.filter(({ machine }) => machine === parentOf(source)) : backups;
}

/** The backup that the job reads, if a catalog or an earlier list has it. */
export function findNamedBackup(world: World, job: VolumeJobRow): Backup | undefined {
  const { volume, task, vm } = job;
  const catalogued = listCatalogued(world, job, sourceOf(job));
  if (task.kind === "drill" && task.backup === undefined)
    return findNewest(catalogued.filter(({ machine }) => machine === vm?.instance));
  const named = "backup" in task ? task.backup : undefined;
  if (named === undefined) return undefined;
  const listed = world.by(volumeJobs, "volume", volume).flatMap(({ row }) => row.outcome.backups ?? []);
  const isNamed = ({ id }: Backup): boolean => named.startsWith(id);
  // A list may be from the time of another address, which had other repositories.
  const isRecorded = (backup: Backup): boolean => findRecord(world, repositoryOf(backup)) !== undefined;
  return catalogued.find(isNamed) ?? listed.filter(isRecorded).find(isNamed);
}
