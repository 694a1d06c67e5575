/** The jobs of a set: their requests, and what they ask of the queue. The steps of a set are in advance.ts. */
import { agentSupports } from "../../../cluster/agent/state.ts";
import { supports } from "../../../cluster/cluster/state.ts";
import type { DomainEvent } from "../../../kernel/event.ts";
import type { World } from "../../../kernel/world.ts";
import { isApplicationVolume, workloadOfVolume } from "../../../workloads/placement/volume-users.ts";
import { isResponding } from "../../failover/volume-failover.ts";
import type { BackupPolicy } from "../../../workloads/spec/backup.ts";
import { slotOf } from "../../../workloads/spec/storage.ts";
import type { Terms } from "../../job/events.ts";
import { digestOfVolume } from "../../job/volume-digest.ts";
import { setVolumesMax } from "../../job/limits.ts";
import type { JobTask, SetLabel } from "../../job/shapes.ts";
import {
  findSetHold,
  isInStep,
  isOfSet,
  isOpen,
  jobsOfSet,
  parentOf,
  volumeJobs,
  type VolumeJob,
  replacesData,
} from "../../job/state.ts";
import { specOfVolume } from "../../volume/replicas.ts";
import { volumes } from "../../volume/state.ts";
import { resolveBackupPolicy } from "../target.ts";
import {
  findApplication,
  listMembers,
  omitsEmptyMark,
  omitsEmptyVolume,
  nodeVolumesField,
  scopeOfVolume,
  type Member,
  type Membership,
  type Scope,
} from "./scope.ts";
import { whyAgentIsUnfit } from "../../../old-data/old-agent-work.ts";
import { request } from "../request.ts";
import { nameOfVolume } from "../../../workloads/names/resolve.ts";

/** `bits` are random. The set's id is also the end of the id of each of its jobs. */
export const setIdOf = (bits: string): string => bits.slice(0, 8);

export function requestBackups(
  world: World,
  members: readonly Member[],
  id: string,
  dueAt: number | null,
  task: JobTask = { kind: "backup" },
): readonly DomainEvent[] {
  const paused = members.filter(({ volume }) => resolveBackupPolicy(world, volume).method === "snapshot");
  const omitsEmpty = omitsEmptyVolume(world, members);
  const count = volumeCountField(world, members, listMembers);
  return members.map((member) => {
    const inStep = paused.length > 1 && paused.includes(member);
    return requestJob(world, member, { id, inStep, ...count, ...nodeVolumesField(members, member, omitsEmpty) }, task, dueAt);
  });
}

/** For the labels of a set of these members. `listAll` gives the volumes of which such a set can consist. */
export function volumeCountField(
  world: World,
  members: readonly Member[],
  listAll: (world: World, scope: Scope) => Membership,
): Pick<SetLabel, "volumeCount"> {
  const application = findApplication(world, members);
  if (application === undefined || !supports(world, "wholeSetLabels")) return {};
  const taken = new Set(members.map(({ volume }) => volume));
  const hasAll = listAll(world, { application }).members.every(({ volume }) => taken.has(volume));
  return hasAll ? { volumeCount: taken.size } : {};
}

export function requestJob(
  world: World,
  { volume, owner }: Member,
  label: Pick<SetLabel, "id" | "inStep" | "nodeVolumes" | "volumeCount">,
  task: JobTask,
  dueAt: number | null,
): DomainEvent {
  const workload = isApplicationVolume(world, volume) ? {} : { workload: workloadOfVolume(world, volume) };
  const application = scopeOfVolume(world, volume)?.application;
  const set = { ...label, instances: owner?.instances ?? 0, ...workload, ...(application !== undefined && { application }) };
  return request(world, `${volume}.${label.id}`, task, dueAt, { set });
}

/** Any part that is left in the repository must tell a new cluster of every upload that has failed, however many have. */
export function setLabelTerms(world: World, job: VolumeJob, node: string): Pick<Terms, "setNodeVolumes"> {
  const { set, task } = job.row;
  if (set?.nodeVolumes === undefined || task.kind !== "backup") return {};
  if (!supports(world, "wholeSetLabels") || !agentSupports(world, node, "wholeSetLabels")) return {};
  if (set.nodeVolumes.includes(omitsEmptyMark)) {
    const digests = jobsOfSet(world, job).map(({ row }) => digestOfVolume(row.volume));
    return { setNodeVolumes: [omitsEmptyMark, ...digests].slice(0, setVolumesMax) };
  }
  const ofNodes = jobsOfSet(world, job).filter(({ row }) => specOfVolume(world, row.volume)?.type === "daemon");
  return { setNodeVolumes: ofNodes.map(({ row }) => digestOfVolume(row.volume)) };
}

/** Why no set of these volumes can be backed up now, or null. */
export function explainUnfit(world: World, members: readonly Member[]): string | null {
  if (members.length > setVolumesMax) return `a backup has at most ${setVolumesMax} volumes`;
  for (const { volume } of members) {
    const row = world.get(volumes, volume)?.row;
    const name = nameOfVolume(world, volume);
    if (row?.wanted !== "kept" || !row.used) return `${name} has no data yet`;
    if (!isResponding(world, row.node)) return `${name} is on ${row.node}, which does not answer`;
    const unfit = whyAgentIsUnfit(world, row.node);
    if (unfit !== null) return `the agent of ${row.node} ${unfit}`;
  }
  return null;
}

/** The open jobs of sets on the members' instances. Two sets at once could wait for each other, since an instance's jobs take turns. */
export function listOpenSetJobs(world: World, members: readonly Member[]): readonly VolumeJob[] {
  const instances = new Set(members.map(({ volume }) => parentOf(volume)));
  return [...instances].flatMap((instance) => world.by(volumeJobs, "instance", instance)).filter(({ row }) => isOfSet(row));
}

/** A job of a restore that keeps the instances of one of these volumes from starting. */
export const findHoldOn = (world: World, members: readonly Member[]): VolumeJob | undefined =>
  findSetHold(
    world,
    null,
    members.map(({ volume }) => volume),
  );

/** The jobs that pass the set's steps together with this one, itself included. None for a job that goes alone. */
export const listInStep = (world: World, job: VolumeJob): readonly VolumeJob[] =>
  isInStep(job.row) ? jobsOfSet(world, job).filter(({ row }) => isInStep(row)) : [];

export const areInStep = (one: VolumeJob, other: VolumeJob): boolean =>
  isInStep(one.row) && isInStep(other.row) && one.row.requested.index === other.row.requested.index;

/** Backups in step run at once, so only the first of an instance's has the hooks. An application's volume has them in its lead's first instance. */
export function withHooksOnce(world: World, job: VolumeJob, policy: BackupPolicy): BackupPolicy {
  const hookInstance = ({ row: { volume } }: VolumeJob): string =>
    `${workloadOfVolume(world, volume)}.${isApplicationVolume(world, volume) ? "0" : slotOf(volume)}`;
  const first = listInStep(world, job).find((each) => hookInstance(each) === hookInstance(job));
  if (replacesData(job.row.task) || first === undefined || first.id === job.id) return policy;
  const { before: _before, after: _after, ...withoutHooks } = policy;
  return withoutHooks;
}

/** Leaves out the backups that have succeeded in place of a scheduled set's, because they would hide its failure. */
export function withoutStandIns(jobs: readonly VolumeJob[]): readonly VolumeJob[] {
  const dueTimes = new Set(jobs.flatMap(({ row }) => (isOfSet(row) && !isOpen(row) ? (row.dueAt ?? []) : [])));
  const isStandIn = ({ row }: VolumeJob): boolean =>
    !isOfSet(row) && row.task.kind === "backup" && row.state === "succeeded" && dueTimes.has(row.dueAt ?? -1);
  return jobs.filter((job) => !isStandIn(job));
}
