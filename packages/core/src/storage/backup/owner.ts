/**
 * Whose a volume's backups are. A repository files them under the volume's id, and that id is free for another application once the volume
 * is deleted (docs/internals/storage.md).
 */
import { agentSupports } from "../../cluster/agent/state.ts";
import type { World } from "../../kernel/world.ts";
import { listDataOwnerNames, listRenamedFrom } from "../../workloads/names/application-names.ts";
import type { FormerFullName } from "../../workloads/names/former-full-names.ts";
import { joinFullName, splitFullName } from "../../workloads/names/names.ts";
import { fullNameField, fullNameOfPart } from "../../workloads/names/resolve.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Terms } from "../job/events.ts";
import { backupsListedMax, isAllDisks, ownerListMax } from "../job/limits.ts";
import { parentOf, usesRepository, type VolumeJobRow } from "../job/state.ts";
import { lockLifeMs } from "../job/waits.ts";
import { keptBackups, keptBackupsId } from "../kept-backups/state.ts";
import { volumes } from "../volume/state.ts";
import { catalogOf, ownerNamesOf, isMadeHere } from "./state.ts";
import { settings } from "../../cluster/setting/state.ts";
import { parseReplacedClusters, replacedClustersKey } from "./replaced-clusters.ts";

/** What the node needs to tell the backups of the job's source from those of its id's other holders. */
export function ownerTerms(world: World, { volume, task, tenant }: VolumeJobRow): Pick<Terms, "owner"> {
  if (!usesRepository(task) && task.kind !== "reclaim") return {};
  const from = "from" in task ? task.from : volume;
  const source = isAllDisks(from) && parentOf(from) === parentOf(volume) ? volume : from;
  const [application] = ownerNamesOf(world, source) ?? [];
  if (application === undefined) return {};
  const formerNames = listDataOwnerNames(world, application, tenant).filter((name) => name !== application);
  const firstBackup = catalogOf(world, source).backups.find(isMadeHere)?.id;
  const formerFullNames = listFormerFullNames(world, source);
  const names = [...formerFullNames.map(({ name }) => name), fullNameOfPart(world, source) ?? source];
  const kept = new Set(names.flatMap((name) => world.get(keptBackups, keptBackupsId(name, tenant))?.row.backups ?? []));
  const owner = {
    application,
    formerNames: formerNames.slice(0, ownerListMax),
    renamedVolumes: listRenamedVolumes(world, [application, ...formerNames], source).slice(0, ownerListMax),
    ...fullNameField(world, source),
    ...(formerFullNames.length > 0 && { formerFullNames }),
    ...(firstBackup !== undefined && { firstBackup }),
    ...(kept.size > 0 && { keptBackups: [...kept].slice(-backupsListedMax) }),
  };
  return { owner };
}

/** The deleted hosts are of use until restic takes their locks for stale. */
export function replacedClusterTerms(world: World, { requested }: VolumeJobRow, node: string): Pick<Terms, "replacedClusters"> {
  const recorded = parseReplacedClusters(world.get(settings, replacedClustersKey)?.row.value);
  const replacedClusters = recorded.map(({ deleted, ...cluster }) => {
    const mayHaveLocks = deleted !== undefined && requested.at < deleted.offAt + lockLifeMs;
    return mayHaveLocks && agentSupports(world, node, "deletedHosts") ? { ...cluster, deleted } : cluster;
  });
  return replacedClusters.length === 0 ? {} : { replacedClusters };
}

/** Its job has the names from before the volume existed. */
function listFormerFullNames(world: World, volume: string): readonly FormerFullName[] {
  const own = world.get(volumes, volume)?.row.formerFullNames ?? [];
  const ofJob = world.get(workloads, workloadOfVolume(world, volume))?.row.formerFullNames ?? [];
  const fullName = fullNameOfPart(world, volume);
  if (ofJob.length === 0 || fullName === undefined) return own;
  return [...ofJob.map(({ name, until }) => ({ name: fullNameUnder(name, fullName), until })), ...own];
}

/** The full name that a job's volume would have if the job had the full name `job`. */
function fullNameUnder(job: string, volumeFullName: string): string {
  const dot = volumeFullName.indexOf(".");
  if (dot >= 0) return job + volumeFullName.slice(dot);
  // The full name of an application's volume has nothing of the job's own name.
  return joinFullName(splitFullName(job).application ?? "", splitFullName(volumeFullName).name);
}

/** The other volumes that may have had one of this one's full names before a rename. */
function listRenamedVolumes(world: World, applications: readonly string[], volume: string): readonly string[] {
  const renamed = applications.flatMap((application) => listRenamedFrom(world, application));
  const listOthers = (ids: readonly string[]): readonly string[] => [...new Set(ids)].filter((id) => id !== volume);
  const isOfApplication = world.get(volumes, volume)?.row.shortName !== undefined;
  if (isOfApplication) {
    const kept = renamed.flatMap(({ row }) => world.by(volumes, "keptFor", row.application));
    return listOthers(kept.map(({ id }) => id));
  }

  const ending = volume.slice(volume.indexOf("."));
  const ofServices = renamed.map(({ id }) => `${id}${ending}`);
  const presentApplications = new Set([...applications, ...renamed.map(({ row }) => row.application)]);
  const jobs = [...presentApplications].flatMap((each) => world.by(workloads, "application", each));
  const ofJobs = jobs.map(({ id }) => `${id}${ending}`);
  return listOthers([...ofServices, ...listFormerNamesakes(world, volume, ofJobs)]);
}

/** Those of `others` that once had the volume's full name, or one of its former ones. */
function listFormerNamesakes(world: World, volume: string, others: readonly string[]): readonly string[] {
  const names = new Set([fullNameOfPart(world, volume), ...listFormerFullNames(world, volume).map(({ name }) => name)]);
  return others.filter((other) => listFormerFullNames(world, other).some(({ name }) => names.has(name)));
}
