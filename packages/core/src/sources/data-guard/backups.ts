/**
 * The volumes whose backups a change would delete sooner. It compares the policy that each volume heads for, before and after the change.
 * So it sees a changed `[backup]`, a changed `[volume_backup]`, and a volume that comes under another workload's policy.
 */
import { theCluster } from "../../cluster/cluster/state.ts";
import { volumeBackupIn } from "../../config/volume-backup-section.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { jobsOf } from "../../storage/job/state.ts";
import { explainShorterRetention, explainShorterWindow, type Retention } from "../../storage/backup/shorter-retention.ts";
import { catalogOf, catalogs } from "../../storage/backup/state.ts";
import { restoreWindowMsOf } from "../../storage/database/window.ts";
import { membersOf } from "../../storage/claim/volume-group.ts";
import type { VolumeAtStake } from "../../cluster/consent/shapes.ts";
import { applicationOwner, describeVolume, workloadOwner, type NameVolume } from "../../storage/consent/volume.ts";
import { specOfVolume } from "../../storage/volume/replicas.ts";
import { volumes, writerOf } from "../../storage/volume/state.ts";
import { chooseLead, workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import type { BackupPolicy } from "../../workloads/spec/backup.ts";
import { backupPolicyOf } from "../../workloads/spec/default-backup.ts";
import { entryFor, volumeIdOf } from "../../workloads/spec/storage.ts";
import { claimOf, namedVolumes, namesVolume, type Claim } from "./claims.ts";

/** `claims`: those that the change touches, from both of its sides. */
export function findShorterRetention(
  before: World,
  after: World,
  claims: readonly Claim[],
  nameVolume: NameVolume,
): readonly VolumeAtStake[] {
  const named = claims.flatMap((claim) => listCoveredIds(before, claim).map((id) => ({ id, name: claim.name })));
  const claimants = Map.groupBy(named, ({ id }) => id);
  const inheriting = isSameJson(sectionOf(before), sectionOf(after)) ? [] : Array.from(before.all(volumes), ({ id }) => id);
  return [...new Set([...claimants.keys(), ...inheriting])].flatMap((id) => {
    const { backups } = catalogOf(before, id);
    const [oldest] = backups;
    if (oldest === undefined) return [];
    const names = claimants.get(id)?.map(({ name }) => name) ?? [];
    const reason = explainLoss(before, after, id, names);
    if (reason === null) return [];
    const volume = before.get(volumes, id);
    const stake = volume === undefined ? describeDeleted(id) : describeVolume(before, volume, "loses-backups", nameVolume);
    return { ...stake, needsConsent: true, backups: { reason, count: backups.length, oldestAt: oldest.at } };
  });
}

/** The keys are compared, and not the policy that they give: a workload may inherit a rule that the cluster's `keep_all` hides. */
const sectionOf = (world: World) => volumeBackupIn(theCluster(world)?.row.configuration);

/** The volumes that its spec names, those that are attached, and the deleted ones whose backups its next volumes would push out. */
function listCoveredIds(world: World, claim: Claim): readonly string[] {
  const existing = [...namedVolumes(world, claim), ...world.by(volumes, "user", claim.workload)];
  const stems = new Set(claim.spec.template.volumes.map((entry) => volumeIdOf(claim.name, "0", entry).split(".", 1).join()));
  const deleted = [...stems]
    .flatMap((stem) => world.by(catalogs, "workload", stem))
    .filter(({ id }) => world.get(volumes, id) === undefined && namesVolume(claim, id))
    .filter(({ row: { keptFor } }) => keptFor === undefined || isOwner(claim, keptFor.application));
  return [...existing, ...deleted].map(({ id }) => id);
}

const isOwner = ({ owner }: Claim, name: string): boolean => owner === applicationOwner(name) || owner === workloadOwner(name);

const describeDeleted = (volume: string) =>
  ({ volume, effect: "loses-backups", node: null, sizeBytes: 0, usedBytes: null, lastBackupAt: null, owner: null }) as const;

function explainLoss(before: World, after: World, volume: string, names: readonly string[]): string | null {
  const { location, backups } = catalogOf(before, volume);
  // Rules remove nothing from a repository that they are not for.
  const next = findRetention(after, volume, names, location);
  if (next === undefined) return null;
  // Otherwise a change that leaves the repository, and one that returns to it with other rules, would both pass.
  const old = findRetention(before, volume, names, location) ?? findRetentionOfLastBackup(before, volume, location);
  if (old === undefined) return null;
  const hasLog = backups.some(({ database }) => database?.logAfter !== undefined);
  return explainShorterRetention(old, next) ?? (hasLog ? explainShorterWindow(old, next) : null);
}

/** Undefined if no policy covers the volume, or if its repository is not at this location. */
function findRetention(world: World, id: string, names: readonly string[], location: string | null): Retention | undefined {
  const volume = world.get(volumes, id);
  const { keptFor, shortName } = volume?.row ?? {};
  const writer = volume === undefined ? [] : [writerOf(volume)];
  const sharing = shortName === undefined ? [] : membersOf(world, keptFor ?? "").map((member) => member.id);
  const claims = [...new Set([...writer, ...names, ...sharing])].flatMap((name) => claimOf(world, name) ?? []);
  const users = claims.map(({ name, spec }) => ({ id: name, spec, entry: entryFor(name, spec.template.volumes, id) }));
  // A removed workload claims nothing, and gets its policy back when it is recovered. A volume that is attached is in no file.
  const stored = specOfVolume(world, id);
  const lead = chooseLead(users.filter(({ entry }) => entry !== undefined));
  const spec = lead?.spec ?? stored;
  const policy = backupPolicyOf(world, spec);
  if (spec === undefined || policy === undefined || !isAt(policy, location)) return undefined;
  const entry = lead?.entry ?? entryFor(workloadOfVolume(world, id), spec.template.volumes, id);
  return retentionOf(policy, entry?.name ?? id);
}

function findRetentionOfLastBackup(world: World, volume: string, location: string | null): Retention | undefined {
  const policies = jobsOf(world, volume).flatMap(({ row }) => (row.task.kind === "backup" ? (row.order?.policy ?? []) : []));
  const policy = policies.findLast((each) => isAt(each, location));
  return policy && { keep: policy.keep, schedule: policy.schedule, windowMs: restoreWindowMsOf(policy) ?? 0 };
}

/** A path means the same repository with or without a slash at its end. */
const isAt = ({ repository }: BackupPolicy, location: string | null): boolean =>
  location !== null && repository?.location.replace(/\/+$/, "") === location.replace(/\/+$/, "");

const retentionOf = (policy: BackupPolicy, name: string): Retention => ({
  keep: policy.keep,
  schedule: policy.volumes?.includes(name) === false ? undefined : policy.schedule,
  windowMs: restoreWindowMsOf(policy) ?? 0,
});
