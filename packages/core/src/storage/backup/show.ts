import { isSettled } from "../../cluster/generation/state.ts";
import type { World } from "../../kernel/world.ts";
import { hasCurrentLog } from "../database/state.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { isOpen, jobsOf, jobsOfSet, type VolumeJob } from "../job/state.ts";
import { volumes } from "../volume/state.ts";
import { explainMisdated } from "./dates.ts";
import { planDispatch } from "./dispatch.ts";
import { swapObstacle } from "./review.ts";
import type { CatalogShown, JobShown } from "./shapes.ts";
import { explainBusyFile } from "./busy-file.ts";
import { catalogOf, isOfWorkload } from "./state.ts";
import { resolveBackupPolicy, listSnapshots } from "./target.ts";
import { fullNameField, volumeNameField } from "../../workloads/names/resolve.ts";
import { isStandalone } from "../../workloads/spec/storage.ts";
import { hasSilentUser } from "./sets/advance.ts";
import { withoutStandIns } from "./sets/jobs.ts";
import { momentOf, shownBackupId } from "./newest.ts";
import { explainStoreStep, isStoreStep } from "../job/waits.ts";
import { findFailure } from "./newest-backup.ts";
import { findRestoreAfterBackup, listBackups } from "./timeline.ts";
import { isDataGone } from "./gone-data.ts";
import { whyAgentIsUnfit } from "../../old-data/old-agent-work.ts";
import type { Backup } from "../job/shapes.ts";

export function showBackup(stored: Backup): Backup {
  const { listedBytes, capturedAt: _capturedAt, ...backup } = stored;
  return { ...backup, at: momentOf(stored), bytes: backup.bytes ?? listedBytes ?? null };
}

export function showJob(world: World, job: VolumeJob): JobShown {
  const { volume, task, state, cancelling, node, report, dueAt, requested, startedAt, endedAt } = job.row;
  const { backups, foreign } = job.row.outcome;
  const outcome = {
    ...job.row.outcome,
    ...(backups && { backups: backups.map(showBackup) }),
    ...(foreign && { foreign: foreign.map(showBackup) }),
  };
  const wait = showWait(world, job);
  const progress = report?.progress ?? null;
  const times = { dueAt, requestedAt: requested.at, startedAt, endedAt };
  const named = isStandalone(volume) ? {} : fullNameField(world, job.id);
  const { fullName: volumeName } = volumeNameField(world, volume);
  const names = { ...named, ...(volumeName !== undefined && { volumeName }) };
  const backupId = findBackupId(world, job);
  const result = { outcome, ...(backupId !== undefined && { backupId }) };
  return { id: job.id, ...names, volume, task, state, cancelling, node, ...wait, progress, ...result, ...times };
}

function findBackupId(world: World, { row: { volume, task, set, outcome } }: VolumeJob): string | undefined {
  if (outcome.backup !== undefined) return shownBackupId({ id: outcome.backup.id, ...(set && { set }) });
  const named = outcome.drill?.backup ?? ("backup" in task ? task.backup : undefined);
  if (named === undefined) return undefined;
  const known = catalogOf(world, "from" in task ? task.from : volume).backups.find(({ id }) => named.startsWith(id));
  return known === undefined ? named : shownBackupId(known);
}

function showWait(world: World, job: VolumeJob): Pick<JobShown, "waiting" | "unplaced"> {
  if (!isOpen(job.row)) return { waiting: null };
  const step = job.row.report?.progress.step ?? "";
  const location = job.row.order?.policy.repository?.location;
  if (isStoreStep(step) && location !== undefined && !job.row.cancelling) return { waiting: explainStoreStep(step, location) };
  const waiting = explainWait(world, job);
  // Only an auction without a winner leaves a delay.
  const { delay } = job.row;
  return waiting === null && delay !== null ? { waiting: delay, unplaced: true } : { waiting };
}

const othersText = "its data is ready, and that of the other volumes is not";

function explainWait(world: World, job: VolumeJob): string | null {
  const { state, node } = job.row;
  if (!isSettled(world)) return "no agent has joined, or not all have reported since a recovery";
  const hasOthers = jobsOfSet(world, job).length > 1;
  const awaitsOthers = hasOthers && job.row.set?.passed === undefined && !hasSilentUser(world, job);
  if (state === "staged") return awaitsOthers ? othersText : swapObstacle(world, job);
  if (node !== null) return isResponding(world, node) ? null : `${node} does not answer`;
  const dispatch = planDispatch(world, job);
  return "waits" in dispatch ? dispatch.waits : null;
}

export function showCatalog(world: World, volume: string): CatalogShown {
  const { location, verified, next } = catalogOf(world, volume);
  const repository = resolveBackupPolicy(world, volume).repository?.location ?? null;
  const jobs = jobsOf(world, volume).filter(({ row }) => isOfWorkload(world, volume, row.requested.index));
  const open = jobs.filter(({ row }) => isOpen(row)).map((job) => showJob(world, job));
  const failures = ["snapshot", "backup", "verify"].flatMap((kind) => {
    const last = withoutStandIns(jobs).findLast(
      ({ row }) => row.task.kind === kind && (row.state === "succeeded" || row.state === "failed"),
    );
    const failure = last && findFailure(last.row);
    return failure === undefined ? [] : `its last ${kind} job failed: ${failure}`;
  });
  const restoredAt = findRestoreAfterBackup(world, volume)?.row.requested.at;
  const stored = world.get(volumes, volume);
  const node = stored?.row.node ?? "";
  const isStuck = !isResponding(world, node) || whyAgentIsUnfit(world, node) !== null;
  const overdue = open.filter(({ dueAt }) => isStuck && dueAt !== null);
  return {
    volume,
    ...volumeNameField(world, volume),
    repository,
    backups: location === repository ? listBackups(world, volume).map(showBackup) : [],
    snapshots: listSnapshots(world, volume),
    verified: location === repository ? verified : null,
    nextBackupAt: next.backup?.at ?? null,
    nextSnapshotAt: next.snapshot?.at ?? null,
    jobs: open,
    ...(stored !== undefined && isDataGone(world, stored) && { isDataGone: true }),
    ...(restoredAt !== undefined && { restoredAt }),
    ...(hasCurrentLog(world, volume) && { hasCurrentLog: true }),
    problems: [
      ...failures,
      ...explainMissingSecrets(jobs),
      ...(failures.length === 0 ? explainBusyFile(world, volume) : []),
      ...(location === repository ? explainMisdated(world, volume) : []),
      ...overdue.map(({ task, waiting }) => `its scheduled ${task.kind} waits: ${waiting}`),
    ],
  };
}

function explainMissingSecrets(jobs: readonly VolumeJob[]): readonly string[] {
  const paths = jobs.findLast(({ row }) => row.outcome.backup !== undefined)?.row.outcome.missingSecrets ?? [];
  return paths.map((path) => `its last backup lacks the secret ${path}, which could not be read; see: aether secret list`);
}

export function showLastDrill(world: World, disks: readonly { readonly volume: string }[]): JobShown | null {
  const [last] = disks
    .flatMap(({ volume }) => jobsOf(world, volume))
    .filter(({ row }) => row.task.kind === "drill" && (row.state === "succeeded" || row.state === "failed"))
    .filter(({ row }) => isOfWorkload(world, row.volume, row.requested.index))
    .toSorted((a, b) => b.row.requested.index - a.row.requested.index);
  return last === undefined ? null : showJob(world, last);
}
