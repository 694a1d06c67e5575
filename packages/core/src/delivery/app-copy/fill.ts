/**
 * The jobs that give a copy its data. From a backup they are one set of restores into the copy's volumes, which only read the original's
 * repository. From a snapshot each is a clone, on the node that has the snapshot. A copy of a time may have both kinds.
 */
import { supports } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { request } from "../../storage/backup/request.ts";
import { cancellation, jobId } from "../../storage/backup/review.ts";
import { requestJob, setIdOf } from "../../storage/backup/sets/jobs.ts";
import { listSnapshots } from "../../storage/backup/target.ts";
import { VolumeJobCancelOrdered } from "../../storage/job/events.ts";
import { faultKindOf, isOpen, jobsOf, volumeJobs, type VolumeJob } from "../../storage/job/state.ts";
import type { CopySource, Filling } from "./events.ts";
import type { AppCopy } from "./state.ts";

type Events = readonly DomainEvent[];

export function requestFillings(world: World, { row }: AppCopy, bits: string): Events {
  const { source, fillings } = row;
  const mark = row.isByOperator && supports(world, "ownRepositories") && { isByOperator: true };
  return fillings.map((filling) => {
    const { from, into, backup, replay, node } = filling;
    if (backup === undefined)
      return request(world, jobId(from, bits), { kind: "clone", name: snapshotOf(source, filling), into });
    const task = { kind: "restore", from, backup, ...(replay && { replay }), ...(node !== undefined && { node }) } as const;
    return { ...requestJob(world, { volume: into }, { id: setIdOf(bits), inStep: true }, task, null), ...mark };
  });
}

const snapshotOf = (source: CopySource, { snapshot }: Filling): string => snapshot ?? ("name" in source ? source.name : "");

/** The jobs that take the snapshot of the present, and later those that fill the volumes. */
export function listJobs(world: World, { row: { jobs, source } }: AppCopy): readonly VolumeJob[] {
  if (jobs !== undefined) return jobs.flatMap((id) => world.get(volumeJobs, id) ?? []);
  if (!("volumes" in source)) return [];
  const all = source.volumes.flatMap((volume) => jobsOf(world, volume));
  return all.filter(({ row: { task } }) => task.kind === "snapshot" && task.name === source.name);
}

export const listOpenJobs = (world: World, copy: AppCopy): readonly VolumeJob[] =>
  listJobs(world, copy).filter(({ row }) => isOpen(row));

export function findSnapshotFault(world: World, copy: AppCopy): string | undefined {
  const { source, fillings } = copy.row;
  if (source.kind === "backup") return undefined;
  const clones = fillings.filter(({ backup }) => backup === undefined);
  const lacking = clones.find((each) => !listSnapshots(world, each.from).some(({ name }) => name === snapshotOf(source, each)));
  return findJobFault(listJobs(world, copy)) ?? (lacking && `${lacking.from} has no snapshot ${snapshotOf(source, lacking)}`);
}

export function findFillingFault(world: World, copy: AppCopy): string | undefined {
  const jobs = listJobs(world, copy);
  return jobs.length < copy.row.fillings.length ? "the outcome of a job is no longer known" : findJobFault(jobs);
}

function findJobFault(jobs: readonly VolumeJob[]): string | undefined {
  const unsuccessful = jobs.filter(({ row }) => !isOpen(row) && row.state !== "succeeded");
  const cause = unsuccessful.find(({ row }) => faultKindOf(row.outcome) !== "taken-along") ?? unsuccessful[0];
  return cause && `job ${cause.id} has failed: ${cause.row.outcome.fault ?? "it was cancelled"}`;
}

/** A job that swaps cannot be cancelled. */
export const cancelFillings = (world: World, copy: AppCopy): Events =>
  listOpenJobs(world, copy).flatMap(({ id, row }): Events => {
    if (row.state === "queued") return [cancellation(id)];
    return row.state === "swapping" || row.cancelling ? [] : [VolumeJobCancelOrdered.of(id, {})];
  });

/** For a copy that needs its snapshot of the present no longer. A removal that has failed is left to a person. */
export function removeOwnSnapshot(world: World, copy: AppCopy, bits: string): Events {
  const { source } = copy.row;
  if (!("volumes" in source) || listOpenJobs(world, copy).length > 0) return [];
  const removal = { kind: "remove-snapshot", name: source.name } as const;
  return source.volumes
    .filter((volume) => listSnapshots(world, volume).some(({ name }) => name === source.name))
    .filter((volume) => !jobsOf(world, volume).some(({ row }) => isSameJson(row.task, removal)))
    .map((volume) => request(world, jobId(volume, bits), removal));
}
