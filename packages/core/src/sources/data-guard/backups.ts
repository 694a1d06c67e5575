/**
 * The volumes whose backups a change would delete sooner. It compares the policy that each volume heads for, before and after the change.
 * So it sees a changed `[backup]`, a changed `[volume_backup]`, and a volume that comes under another workload's policy.
 */
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { jobsOf } from "../../storage/backup/review.ts";
import { explainShorterRetention, type Retention } from "../../storage/backup/shorter-retention.ts";
import { catalogOf } from "../../storage/backup/state.ts";
import { membersOf } from "../../storage/claim/volume-group.ts";
import type { VolumeAtStake } from "../../storage/consent/shapes.ts";
import { describeVolume, type NameVolume } from "../../storage/consent/volume.ts";
import { specOfVolume } from "../../storage/volume/replicas.ts";
import { volumes, writerOf, type Volume } from "../../storage/volume/state.ts";
import { chooseLead, workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import type { BackupPolicy } from "../../workloads/spec/backup.ts";
import { backupPolicyOf, defaultPolicyOf } from "../../workloads/spec/default-backup.ts";
import { entryFor } from "../../workloads/spec/storage.ts";
import { claimOf, namedVolumes, type Claim } from "./claims.ts";

/** `claims`: those that the change touches, from both of its sides. */
export function findShorterRetention(
  before: World,
  after: World,
  claims: readonly Claim[],
  nameVolume: NameVolume,
): readonly VolumeAtStake[] {
  const named = claims.flatMap((claim) => namedVolumes(before, claim).map((volume) => ({ volume, name: claim.name })));
  const claimants = Map.groupBy(named, ({ volume }) => volume.id);
  const isSameDefault = isSameJson(defaultPolicyOf(before), defaultPolicyOf(after));
  const ids = isSameDefault ? [...claimants.keys()] : Array.from(before.all(volumes), ({ id }) => id);
  return ids.flatMap((id) => {
    const volume = before.get(volumes, id);
    const { backups } = catalogOf(before, id);
    const [oldest] = backups;
    if (volume === undefined || oldest === undefined) return [];
    const names = claimants.get(id)?.map(({ name }) => name) ?? [];
    const reason = explainLoss(before, after, volume, names);
    if (reason === null) return [];
    const stake = describeVolume(before, volume, "loses-backups", nameVolume);
    return { ...stake, needsConsent: true, backups: { reason, count: backups.length, oldestAt: oldest.at } };
  });
}

function explainLoss(before: World, after: World, volume: Volume, names: readonly string[]): string | null {
  const { location } = catalogOf(before, volume.id);
  // Rules remove nothing from a repository that they are not for.
  const next = findRetention(after, volume, names, location);
  if (next === undefined) return null;
  // Otherwise a change that leaves the repository, and one that returns to it with other rules, would both pass.
  const old = findRetention(before, volume, names, location) ?? findRetentionOfLastBackup(before, volume.id, location);
  return old === undefined ? null : explainShorterRetention(old, next);
}

/** Undefined if no policy covers the volume, or if its repository is not at this location. */
function findRetention(world: World, volume: Volume, names: readonly string[], location: string | null): Retention | undefined {
  const { id } = volume;
  const { keptFor, shortName } = (world.get(volumes, id) ?? volume).row;
  const sharing = shortName === undefined ? [] : membersOf(world, keptFor ?? "").map((member) => member.id);
  const claims = [...new Set([writerOf(volume), ...names, ...sharing])].flatMap((name) => claimOf(world, name) ?? []);
  const users = claims.map(({ name, spec }) => ({ id: name, spec, entry: entryFor(name, spec.template.volumes, id) }));
  // A removed workload claims nothing, and gets its policy back when it is recovered. A volume that is attached is in no file.
  const stored = specOfVolume(world, id);
  const lead = chooseLead(users.filter(({ entry }) => entry !== undefined));
  const spec = lead?.spec ?? stored;
  const policy = backupPolicyOf(world, spec);
  if (spec === undefined || policy === undefined || policy.repository?.location !== location) return undefined;
  const entry = lead?.entry ?? entryFor(workloadOfVolume(world, id), spec.template.volumes, id);
  return retentionOf(policy, entry?.name ?? id);
}

function findRetentionOfLastBackup(world: World, volume: string, location: string | null): Retention | undefined {
  const policies = jobsOf(world, volume).flatMap(({ row }) => (row.task.kind === "backup" ? (row.order?.policy ?? []) : []));
  const policy = policies.findLast(({ repository }) => repository?.location === location);
  return policy && { keep: policy.keep, schedule: policy.schedule };
}

const retentionOf = ({ keep, schedule, volumes: covered }: BackupPolicy, name: string): Retention => ({
  keep,
  schedule: covered?.includes(name) === false ? undefined : schedule,
});
