/**
 * Which of a repository's backups are a volume's own (docs/internals/storage.md). The first rule that fits decides:
 *
 * 1. A backup with the volume's full name is its own, under whatever id, unless a volume that was renamed since has made it.
 *    A former full name counts until its rename, because another application may have had that name afterwards.
 *    The backups that a deleted volume of this name had count too, whatever name they have.
 * 2. Any other backup of another id does not concern the volume.
 * 3. A backup that this cluster made since the catalog's first is its own. The volume may have been handed over with its data.
 * 4. The backup's application decides. Earlier releases wrote that only into sets, so the owner of their other backups is unknown.
 *
 * No rule sees what a cluster has backed up after a rebuild replaced it.
 */
import { backupsListedMax, isAllDisks } from "@aether/core/internal/storage/job/limits";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { digestOfVolume } from "@aether/core/internal/storage/job/volume-digest";
import { volumesOf } from "./machine-tags.ts";
import { nodeVolumesOf, setLabelOf, type Stored } from "./restic-output.ts";

type Asker = Pick<JobOrder, "volume" | "tenant" | "cluster" | "fullName" | "owner" | "replacedClusters">;

export interface Claimed extends Stored {
  readonly ownership: "own" | "unknown" | "foreign";
  readonly isLeftBehind?: true;
  /** The present name of its application, if the cluster no longer knows the name in its label. */
  readonly keptFor?: string;
}

export function ownerTags({ owner, vm }: JobOrder): readonly string[] {
  if (owner === undefined) return [];
  // A machine's backup is of all its disks, so the name of one would mislead.
  const name = owner.fullName === undefined || vm !== undefined ? [] : [`volume-name=${owner.fullName}`];
  return [`application=${owner.application}`, ...name];
}

export const applicationOf = ({ tags }: Pick<Stored, "tags">): string | undefined =>
  tags.get("application") ?? tags.get("set-application");

/** All backups that a person may name for `from`, oldest first. */
export function claimBackups(order: Asker, all: readonly Stored[], from: string): readonly Claimed[] {
  const { owner, tenant, cluster } = order;
  const byName = new Set(findByName(order, all, from));
  // Within one set the name counts for more than the id.
  const namedSets = new Set([...byName].flatMap(({ tags }) => tags.get("set") ?? []));
  const firstAt = all.find(({ id }) => owner?.firstBackup !== undefined && id.startsWith(owner.firstBackup))?.at ?? Infinity;

  function findOwnership(stored: Stored): Claimed["ownership"] | undefined {
    if (isAfterReplacement(order, stored)) return undefined;
    if (byName.has(stored)) return "own";
    if (!volumesOf(stored, tenant).includes(from) || namedSets.has(stored.tags.get("set") ?? "")) return undefined;
    if (owner === undefined || (stored.tags.get("cluster") === cluster && stored.at >= firstAt)) return "own";
    if (applicationOf(stored) === undefined) return "unknown";
    return namesOtherApplication(order, stored) ? "foreign" : "own";
  }
  return all.flatMap((stored) => {
    const ownership = findOwnership(stored);
    if (ownership === undefined) return [];
    return { ...stored, ownership, ...(owner !== undefined && isKept(owner, stored) && { keptFor: owner.application }) };
  });
}

const isKept = (owner: Asker["owner"], { id }: Stored): boolean => owner?.keptBackups?.includes(id.slice(0, 8)) === true;

/** Those that are listed for `from`, and of which a restore takes the newest. */
export const backupsFor = (order: Asker, all: readonly Stored[], from: string): readonly Claimed[] =>
  claimBackups(order, all, from).filter(({ ownership }) => ownership !== "foreign");

/** The repository also has the labels of nodes that have gone, which no catalog lists. A label names a volume by its id of that time. */
export function listMissedSets(order: Asker, all: readonly Stored[], from: string): readonly string[] {
  const parts = claimBackups(order, all, from);
  const ids = new Set([from, ...parts.flatMap((part) => volumesOf(part, order.tenant))]);
  const digests = new Set(Array.from(ids, digestOfVolume));
  const joined = new Set(parts.map(({ tags }) => tags.get("set")));
  const naming = all.filter((stored) => nodeVolumesOf(stored)?.some((each) => digests.has(each)) === true);
  const missed = naming.flatMap((stored) => setLabelOf(stored).set ?? []).filter(({ id }) => !joined.has(id));
  return [...new Set(missed.map(({ id }) => id))].slice(-backupsListedMax);
}

/** Retention removes only what is certainly the volume's. A catalog of an earlier release may reach back to the id's earlier holder. */
export const isRemovable = (order: Asker, backup: Claimed): boolean =>
  backup.ownership === "own" && !namesOtherApplication(order, backup);

/** The old cluster gets the record too, if somebody restores the new one's backup into it. Its own backups still count for it. */
function isAfterReplacement({ cluster, replacedClusters = [] }: Asker, stored: Stored): boolean {
  const origin = stored.tags.get("cluster");
  return origin !== cluster && replacedClusters.some(({ id, at }) => id === origin && stored.at > at);
}

function namesOtherApplication({ owner }: Asker, stored: Stored): boolean {
  const application = applicationOf(stored);
  if (owner === undefined || application === undefined) return false;
  return application !== owner.application && !owner.formerNames.includes(application);
}

function findByName({ volume, tenant, fullName, owner }: Asker, all: readonly Stored[], from: string): readonly Stored[] {
  const name = owner?.fullName ?? (from === volume ? fullName : undefined);
  if (name === undefined || isAllDisks(from)) return [];
  return all.filter((stored) => {
    const [origin] = volumesOf(stored, tenant);
    const label = stored.tags.get("volume-name") ?? stored.tags.get("set-volume");
    const hadName = owner?.formerFullNames?.some((former) => former.name === label && stored.at < former.until) === true;
    if (origin !== undefined && isKept(owner, stored)) return true;
    return (label === name || hadName) && origin !== undefined && owner?.renamedVolumes.includes(origin) !== true;
  });
}
