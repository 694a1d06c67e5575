/** A job on a volume: a snapshot, a backup, a restore. Its id is the volume's, a dot and eight hex digits. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Epoch, Stamp } from "../../kernel/view.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { locateRepository, sharedRepository } from "./repository-names.ts";
import type { Terms, VolumeJobEvent } from "./events.ts";
import type { FaultKind, DeadHost, CaptureStep, SetStep, SetTask, JobTask, Outcome, Progress, VmTask } from "./shapes.ts";
import { isWaitingStep } from "./waits.ts";
import { parseFaultKind, parseSilentStore, parseUnreadableSecret } from "../../old-data/untagged-causes.ts";

export const jobStates = ["queued", "running", "staged", "swapping", "succeeded", "failed", "cancelled"] as const;

export interface VolumeJobRow {
  readonly volume: string;
  readonly tenant: string | null;
  readonly task: JobTask;
  readonly vm?: VmTask;
  /** `reached`: the last step that its node has reported. `passed`: the last one that the set has passed. */
  readonly set?: SetTask & { readonly reached?: CaptureStep; readonly passed?: SetStep };
  /** The volume's host, if it did not answer at the request. The job fails if that host returns before the swap. */
  readonly absent?: { readonly node: string; readonly incarnation: number };
  readonly isByOperator?: boolean;
  /** In place of its task, the job gives this repository the policy's password. */
  readonly rekeys?: string;
  /** The leader's own list, which opens the shared repository alone (../backup/repositories/search.ts). */
  readonly searchesShared?: boolean;
  /** Of an upkeep: the locations of the repositories that another upkeep of its round has checked. */
  readonly checked?: readonly string[];
  readonly dueAt: number | null;
  readonly requested: { readonly index: number; readonly at: number };
  readonly state: (typeof jobStates)[number];
  readonly cancelling: boolean;
  /** Why no node took it when they were last asked. */
  readonly delay: string | null;
  readonly node: string | null;
  /** What the node is told to do, from the assignment until the job ends. `index` is the log index of the newest change to the order. */
  readonly order:
    | (Terms & { readonly index: number; readonly swap: Epoch | null; readonly deadHosts?: readonly DeadHost[] })
    | null;
  readonly report: { readonly stamp: Stamp; readonly progress: Progress } | null;
  readonly startedAt: number | null;
  readonly endedAt: number | null;
  readonly outcome: Outcome;
  /** A machine's restore has failed, and its disks may be of two moments, or it is new and has none. The instance gets no placement. */
  readonly isTorn?: boolean;
}
export type VolumeJob = Stored<VolumeJobRow>;
export type MachineJob = VolumeJobRow & { readonly vm: VmTask };

/** A job's volume, or a volume's instance. A standalone volume stands for itself. */
export const parentOf = (id: string): string => id.replace(/\.[^.]*$/, "");
export const isOpen = ({ endedAt }: VolumeJobRow): boolean => endedAt === null;
export const usesRepository = ({ kind }: JobTask): boolean =>
  ["backup", "verify", "list", "restore", "read", "drill"].includes(kind);
export const replacesData = ({ kind }: JobTask): boolean => ["restore", "rollback", "empty", "reclaim"].includes(kind);

/** Whether it is one job for all disks of a virtual machine. */
export const isMachineJob = (row: VolumeJobRow): row is MachineJob => row.vm !== undefined;
/** Whether it is one of the jobs of an application's volumes. */
export const isOfSet = ({ set }: VolumeJobRow): boolean => set !== undefined;
/** Whether it passes each step together with other jobs of its set. */
export const isInStep = ({ set }: VolumeJobRow): boolean => set?.inStep === true;
/** The volumes that the job works on: all disks of a machine, or its only one. */
export const disksOf = ({ volume, vm }: VolumeJobRow): readonly string[] => vm?.disks ?? [volume];

/** Whether it is a backup that waits for a slot of its node, for a lock or for its store. */
export const isWaitingBackup = ({ task, report }: VolumeJobRow): boolean =>
  task.kind === "backup" && isWaitingStep(report?.progress.step ?? "");
/** Whether it restores one file or folder. */
export const isPartial = (task: JobTask): boolean => task.kind === "restore" && task.path !== undefined;

/** The standalone volume that the job fills, or none. */
export const copyTargetsOf = (task: JobTask): readonly string[] => ("into" in task && task.into !== undefined ? [task.into] : []);

/** The volumes whose data the job replaces, or makes. */
export const replacedBy = (row: VolumeJobRow): readonly string[] => (replacesData(row.task) ? disksOf(row) : listCopies(row));

/** It holds all of these while it is open. */
export const volumesOfJob = (row: VolumeJobRow): readonly string[] => [...disksOf(row), ...listCopies(row)];

const listCopies = ({ task, vm }: VolumeJobRow): readonly string[] => vm?.clone?.disks ?? copyTargetsOf(task);

/** A machine's volumes may have other names than the machine. */
export const stemsOfJob = (row: VolumeJobRow): readonly string[] => [
  ...new Set([...volumesOfJob(row).map(parentOf), ...(row.vm === undefined ? [] : [row.vm.instance])]),
];

export const volumeJobs: Table<
  VolumeJobRow,
  "workload" | "volume" | "instance" | "open" | "view" | "tenant" | "initialises" | "set" | "holds" | "torn"
> = {
  name: "volume-job",
  indexes: {
    workload: (_row, id) => id.split(".", 1),
    volume: (row) => (isOpen(row) ? volumesOfJob(row) : [row.volume]),
    instance: (row) => (isOpen(row) ? stemsOfJob(row) : []),
    open: (row) => (isOpen(row) ? ["yes", row.state] : []),
    view: ({ order }) => (order === null ? [] : [order.node]),
    tenant: ({ order, tenant }) => (order?.room === undefined || tenant === null ? [] : [tenant]),
    // A job in step has made the repository before it reaches its first step.
    initialises: ({ order, task, set }) =>
      task.kind === "backup" && order?.mayInit === true && set?.reached === undefined
        ? [locateRepository(order.policy.repository?.location ?? "", order.storage?.repositories[0]?.name ?? sharedRepository)]
        : [],
    // One entry requests the jobs of one set.
    set: ({ set, requested }) => (set === undefined ? [] : [String(requested.index)]),
    holds: (row) => (isHolding(row) ? holdKeys(row.set?.workload ?? null, [row.volume]) : []),
    torn: ({ isTorn, vm }) => (isTorn === true && vm !== undefined ? [vm.instance] : []),
  },
  sums: { view: ({ order }) => order?.room ?? {}, tenant: ({ order }) => order?.room ?? {} },
};

/** The volume's jobs, the oldest first. */
export const jobsOf = (world: World, volume: string): readonly VolumeJob[] =>
  world.by(volumeJobs, "volume", volume).toSorted((a, b) => a.row.requested.index - b.row.requested.index);

/** The open restore, rollback or clone that writes one of the instance's volumes. While there is one, the instance gets no placement. */
export const restoreOf = (world: World, instance: string): VolumeJob | undefined =>
  world.by(volumeJobs, "instance", instance).find(({ row }) => writesTo(row, instance));

export const mustStopForRestore = (world: World, instance: string): boolean =>
  world.by(volumeJobs, "instance", instance).some(({ row }) => stopsItsUsers(row) && writesTo(row, instance));

/** The instances of a set stop only when all its data is staged. */
export const stopsItsUsers = ({ state, cancelling, set }: VolumeJobRow): boolean =>
  state === "staged" && !cancelling && (set === undefined || set.passed === "staged");

/** All jobs of the job's set, in the order of their ids. Any other job is a set of one. */
export function jobsOfSet(world: World, job: VolumeJob): readonly VolumeJob[] {
  if (!isOfSet(job.row)) return [job];
  return world.by(volumeJobs, "set", String(job.row.requested.index)).toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

/** A job of a set's restore keeps instances from starting until the whole set has ended, which may be long after the job. */
export const isHolding = ({ set, task }: VolumeJobRow): boolean =>
  set !== undefined && replacesData(task) && set.passed !== "ended";

const holdKeys = (workload: string | null, volumes: readonly string[]): readonly string[] => [
  ...(workload === null ? [] : [`workload ${workload}`]),
  ...volumes.map((volume) => `volume ${volume}`),
];

/** The newest job that holds the instances of this workload, or the users of one of these volumes. */
export const findSetHold = (world: World, workload: string | null, volumes: readonly string[]): VolumeJob | undefined =>
  holdKeys(workload, volumes)
    .flatMap((key) => world.by(volumeJobs, "holds", key))
    .toSorted((a, b) => b.row.requested.index - a.row.requested.index)[0];

/** The source of a clone runs on. */
const writesTo = (row: VolumeJobRow, instance: string): boolean =>
  replacesData(row.task) || replacedBy(row).some((id) => parentOf(id) === instance);

export function evolveVolumeJob(
  row: VolumeJobRow | undefined,
  event: VolumeJobEvent,
  { index, at }: EventContext,
): VolumeJobRow | undefined {
  if (event.type === "VolumeJobRequested") {
    const { id, task, tenant, dueAt, vm, set, absent, isByOperator, rekeys, searchesShared } = event;
    const unset = {
      delay: null,
      node: null,
      order: null,
      report: null,
      startedAt: null,
      endedAt: null,
      outcome: {},
      ...(vm && { vm }),
      ...(set && { set }),
      ...(absent && { absent }),
      ...(isByOperator && { isByOperator }),
      ...(rekeys !== undefined && { rekeys }),
      ...(searchesShared && { searchesShared }),
    };
    return { volume: parentOf(id), tenant, task, dueAt, requested: { index, at }, state: "queued", cancelling: false, ...unset };
  }
  if (row === undefined) throw new Error(`${event.type} of volume job ${event.id}, which does not exist`);
  switch (event.type) {
    case "VolumeJobDelayed":
      return { ...row, delay: event.why };
    case "VolumeJobOrdered": {
      const order = { ...event.terms, index, swap: null };
      return { ...row, state: "running", delay: null, node: order.node, order, startedAt: at };
    }
    case "VolumeJobProgressed":
      return { ...row, report: { stamp: event.stamp, progress: event.progress } };
    case "VolumeJobStaged":
      return { ...row, state: "staged", report: null };
    case "VolumeJobSwapOrdered":
      return {
        ...row,
        state: "swapping",
        order: row.order && { ...row.order, index, swap: { generation: event.generation, index } },
      };
    case "VolumeJobReached":
      return row.set === undefined ? row : { ...row, set: { ...row.set, reached: event.step } };
    case "VolumeJobPassed":
      return row.set === undefined ? row : { ...row, set: { ...row.set, passed: event.step } };
    case "VolumeJobDeadHostsNamed":
      return { ...row, order: row.order && { ...row.order, deadHosts: event.hosts } };
    case "VolumeJobChecksShared":
      return { ...row, checked: event.locations };
    case "VolumeJobCancelOrdered":
      return { ...row, cancelling: true, order: row.order && { ...row.order, index } };
    case "VolumeJobEnded": {
      const lacksGoodDisks = row.state === "swapping" || row.vm?.isNew === true;
      const torn = isMachineJob(row) && usesRepository(row.task) && { isTorn: lacksGoodDisks && event.state === "failed" };
      const ended = { state: event.state, outcome: event.outcome, endedAt: at };
      return { ...row, ...ended, cancelling: false, order: null, report: null, ...torn };
    }
    case "VolumeJobForgotten":
      return undefined;
    default:
      throw foreignEvent("volume-job", event);
  }
}

/** The tenant among whose secrets those of the job's repository are. */
export const repositoryTenantOf = ({ order, tenant }: VolumeJobRow): string | null =>
  order?.usesClusterSecrets === true ? null : tenant;

export const faultKindOf = ({ fault = "", faultKind }: Outcome): FaultKind | undefined => faultKind ?? parseFaultKind(fault);

export const silentStoreOf = ({ fault = "", silentStore }: Outcome): string | undefined => silentStore ?? parseSilentStore(fault);

export const unreadableSecretOf = ({ fault = "", unreadableSecret }: Outcome): string | undefined =>
  unreadableSecret ?? parseUnreadableSecret(fault);
