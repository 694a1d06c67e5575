/**
 * Gives each repository one check and one prune for all backups of a round, such as a night's (docs/internals/storage.md).
 * Each volume still has its own upkeep, because the retention rules are its own.
 *
 * 1. An upkeep waits for the backups that were requested before it. Later ones do not count, so they cannot hold it up for ever.
 * 2. The upkeeps run one after the other. restic's exclusive lock would make them wait anyway.
 * 3. The first that opens a repository checks it, and that counts for the others.
 * 4. The last that removes backups there prunes it.
 *
 * Invariant: an upkeep skips a check only if another has passed it that began after the volume's last backup had ended.
 */
import { agentSupports } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { whyProtected } from "../../maintenance/protection/state.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { VolumeJobChecksShared, type Terms } from "../job/events.ts";
import { jobRepositoriesMax } from "../job/limits.ts";
import { locateRepository, repositoryOf, sharedRepository } from "../job/repository-names.ts";
import type { Outcome } from "../job/shapes.ts";
import { volumeJobs, type VolumeJob, type VolumeJobRow } from "../job/state.ts";
import { findOwnRepository } from "../repository/state.ts";
import { volumes } from "../volume/state.ts";
import { chooseRepositories, isInClusterStorage } from "./repositories/access.ts";
import { listKeptSets } from "./sets/retention.ts";
import { catalogOf } from "./state.ts";
import { resolveBackupPolicy } from "./target.ts";

export const isUpkeep = ({ task }: VolumeJobRow): boolean => "upkeep" in task;

/** The job of its round that a queued upkeep waits for. */
export function findJobBefore(world: World, { row: upkeep }: VolumeJob): VolumeJob | undefined {
  if (!isUpkeep(upkeep) || !supports(world, "upkeepRounds")) return undefined;
  const round = roundOf(world, upkeep);
  return world.by(volumeJobs, "open", "yes").find(({ row }) => {
    const isEarlierBackup = row.task.kind === "backup" && row.requested.index < upkeep.requested.index;
    const isRunningUpkeep = isUpkeep(row) && row.order !== null;
    return (isEarlierBackup || isRunningUpkeep) && roundOf(world, row) === round && canAdvance(world, row);
  });
}

/** `terms` are the order's other terms. */
export function roundTerms(
  world: World,
  job: VolumeJob,
  terms: Pick<Terms, "node" | "policy" | "storage">,
): Pick<Terms, "round"> {
  if (!isUpkeep(job.row) || !supports(world, "upkeepRounds") || !agentSupports(world, terms.node, "upkeepRounds")) return {};
  const address = terms.policy.repository?.location ?? "";
  const names = listOpened(terms);
  const later = listQueuedUpkeeps(world, address).filter(({ id, row }) => id !== job.id && canAdvance(world, row));
  return {
    round: {
      checked: names.filter((name) => job.row.checked?.includes(locateRepository(address, name))),
      prunedLater: names.filter((name) => later.some(({ row }) => willPrune(world, row, name))),
    },
  };
}

/** What the end of a job changes about the checks that queued upkeeps may skip. */
export function shareChecks(world: World, { row: job }: VolumeJob, outcome: Outcome): readonly DomainEvent[] {
  const { order } = job;
  if (outcome.backup !== undefined) {
    const outdated = world.by(volumeJobs, "volume", job.volume).filter(({ row }) => row.state === "queued" && row.checked);
    return outdated.map(({ id }) => VolumeJobChecksShared.of(id, { locations: [] }));
  }
  const { verifiedPercent } = outcome;
  if (order?.round === undefined || verifiedPercent === undefined) return [];

  const address = order.policy.repository?.location ?? "";
  const passed = listOpened(order).filter((name) => !order.round?.checked.includes(name));
  return listQueuedUpkeeps(world, address).flatMap(({ id, row }) => {
    const names = passed.filter((name) => hasBackupIn(world, row.volume, name));
    if (names.length === 0 || !isCovered(world, row, job, verifiedPercent)) return [];
    const locations = new Set([...(row.checked ?? []), ...names.map((name) => locateRepository(address, name))]);
    return VolumeJobChecksShared.of(id, { locations: [...locations].slice(-jobRepositoriesMax) });
  });
}

function isCovered(world: World, upkeep: VolumeJobRow, { startedAt }: VolumeJobRow, percent: number): boolean {
  if (resolveBackupPolicy(world, upkeep.volume).verifyPercent > percent) return false;
  const backups = world.by(volumeJobs, "volume", upkeep.volume).filter(({ row }) => row.outcome.backup !== undefined);
  return backups.every(({ row }) => (row.endedAt ?? 0) <= (startedAt ?? 0));
}

/** The volumes with backups in the shared repository form one round, until the rules have removed those. Any other has its repository's. */
function roundOf(world: World, job: VolumeJobRow): string {
  const isApart = isInClusterStorage(world, job) && !hasBackupIn(world, job.volume, sharedRepository);
  const name = isApart ? findOwnRepository(world, job.volume) : undefined;
  return locateRepository(addressOf(world, job), name ?? sharedRepository);
}

/** A job on a node that is silent or protected may stay open for days. */
function canAdvance(world: World, job: VolumeJobRow): boolean {
  const node = job.node ?? world.get(volumes, job.volume)?.row.node ?? "";
  return isResponding(world, node) && (job.node !== null || whyProtected(world, node) === null);
}

function willPrune(world: World, upkeep: VolumeJobRow, name: string): boolean {
  const { keep } = resolveBackupPolicy(world, upkeep.volume);
  if (Object.keys(keep).length === 0 || !hasBackupIn(world, upkeep.volume, name)) return false;
  if (!isInClusterStorage(world, upkeep)) return true;
  return chooseRepositories(world, upkeep, keep, listKeptSets(world, upkeep.volume, keep)).names.includes(name);
}

const listQueuedUpkeeps = (world: World, address: string): readonly VolumeJob[] =>
  world.by(volumeJobs, "open", "queued").filter(({ row }) => isUpkeep(row) && addressOf(world, row) === address);

const listOpened = ({ storage }: Pick<Terms, "storage">): readonly string[] =>
  storage?.repositories.map(({ name }) => name) ?? [sharedRepository];

const addressOf = (world: World, { volume }: VolumeJobRow): string =>
  resolveBackupPolicy(world, volume).repository?.location ?? "";

const hasBackupIn = (world: World, volume: string, name: string): boolean =>
  catalogOf(world, volume).backups.some((backup) => repositoryOf(backup) === name);
