/** What the steps of one job are given. */
import type { CaptureStep, Outcome, Progress } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import type { AgentFolder } from "../../folder.ts";
import type { ArtifactCache } from "../../workloads/artifacts/cache.ts";
import type { FetchSecrets } from "../../workloads/resources/fetch-secrets.ts";
import type { Databases } from "../database/ports.ts";
import type { DataNotes } from "../drivers/data-notes.ts";
import type { OpenBeside } from "../../workloads/runtime/beside.ts";
import type { Launcher } from "../../workloads/runtime/launcher.ts";
import type { DiskDriver, ExecRequest, Execution, Task } from "../../workloads/runtime/runtime.ts";
import type { Reader } from "./reader.ts";
import type { Repositories } from "./repositories/repositories.ts";
import type { Restic } from "./restic.ts";
import { abilitiesOf } from "@aether/core/internal/workloads/spec/drivers";

export interface Instances {
  readonly launcher: Pick<Launcher, "locate">;
  readonly exec: (task: string, request: ExecRequest) => Promise<Execution>;
  readonly fillCommand: (task: Task, command: readonly string[]) => Promise<readonly string[]>;
  readonly openBeside: OpenBeside;
  readonly logFile: (task: string) => string | undefined;
  /** Without it no volume has a database. */
  readonly databases?: Databases;
}

export type JobVolume = NonNullable<JobOrder["disks"]>[number];

export interface VolumeAccess {
  readonly driver: () => Promise<DiskDriver>;
  readonly notes: () => Promise<DataNotes>;
  /** The volume's folder, or where that would be. */
  readonly place: () => Promise<string>;
  /** For work that writes a copy beside the volume. The signal is the job's, and also aborts when the disk runs short. */
  readonly withRoom: (work: (signal: AbortSignal) => Promise<void>) => Promise<void>;
}

/** Writers that a backup pauses only if they may be changing what it captures. */
export interface Spared {
  readonly tasks: ReadonlySet<string>;
  /** Whether anything that the backup captures in a pause has changed since that time. */
  readonly hasChangedSince: (at: number) => Promise<boolean>;
}

/** The folders that a restore copies from the present data into its stage, once the instance has stopped. */
export interface Excluded {
  readonly folders: readonly string[];
  readonly stage: string;
}

/** It has the access to its own volume. */
export interface Job extends Instances, VolumeAccess {
  readonly id: string;
  /** The agent's data folder. */
  readonly folder: Pick<AgentFolder, "path">;
  /** Makes a private folder in memory, which ends with the attempt. */
  readonly runFolder: () => string;
  /** A private place on the disk of the agent's data, which ends with the attempt. Whoever needs it makes it. */
  readonly scratchFolder: string;
  readonly artifacts: Pick<ArtifactCache, "fetch">;
  /** As it was when this attempt began. */
  readonly order: JobOrder;
  readonly signal: AbortSignal;
  /** An earlier attempt has begun, and may have left something. */
  readonly isResumed: boolean;
  /** Steps add what they have made, so that a later fault does not hide it. */
  readonly outcome: { -readonly [K in keyof Outcome]: Outcome[K] };
  readonly on: (volume: JobVolume) => VolumeAccess;
  readonly repositories: Repositories;
  /** Opens the repository that the job works in. `signal` ends its commands too. */
  readonly restic: (signal?: AbortSignal) => Promise<Restic>;
  /** The value of a reference to a secret. */
  readonly secret: (reference: string) => Promise<string>;
  readonly fetchSecrets?: FetchSecrets;
  /** A task that has the volume. */
  readonly writer: () => Task | undefined;
  /** All of them. Only an application's volume has several. */
  readonly writers: () => readonly Task[];
  /** Of a backup: its writers that run a database. */
  readonly spared?: Spared;
  readonly reportProgress: (progress: Progress) => void;
  /** Stores whether the `after` hook is still to run, so that the next agent runs it after a crash. */
  readonly oweHook: (isOwed: boolean) => Promise<void>;
  /** From now until the returned function is called, the start of an instance begins the job again. */
  readonly restartOnWriter: () => () => void;
  /** Rejects if a shared volume has had a writer that this node does not know of. */
  readonly refuseIfMoved: () => Promise<void>;
  /** Reports `staged`, and resolves when the swap is ordered, no task has the volume and its epoch mark is raised. */
  readonly awaitSwap: (excluded?: Excluded) => Promise<void>;
  /** Reports that the job has reached the step, and resolves when its set has passed it. */
  readonly awaitStep: (step: CaptureStep, signal: AbortSignal) => Promise<void>;
  /**
   * Runs the work in one of the slots of the job's store. Only a drill and a job in step have none yet: they would hold one while they wait
   * for a guest, or for a job that needs one.
   */
  readonly inSlot: (work: () => Promise<void>) => Promise<void>;
  /** Resolves when a stream asks for the files of its backup. */
  readonly acceptReader: () => Promise<Reader>;
}

/** The job's volume, or all disks of its machine. For a clone, the new ones. */
export const writtenBy = (order: JobOrder): readonly JobVolume[] =>
  order.disks?.map((disk, at) => ({ ...disk, volume: order.vm?.clone?.disks[at] ?? disk.volume })) ?? [order];

/** A volume of the job as people know it. The order has only the name of its own. */
export const nameIn = ({ volume, fullName = volume }: JobOrder, id = volume): string => (id === volume ? fullName : id);

export const readsOnlyRepository = ({ task }: JobOrder): boolean => task.kind === "list" || task.kind === "read";

/** The volumes that the job may bring to this node from another. */
export const arrivingBy = (order: JobOrder): readonly JobVolume[] =>
  ["restore", "reclaim"].includes(order.task.kind) ? writtenBy(order) : [];

/** These take a snapshot, and roll back to one, without a copy that could be made ahead. */
export const isPooled = ({ driver }: JobVolume): boolean => abilitiesOf(driver).form === "pooled";

/** restic's name for the origin of a backup. */
export const hostOf = (volume: string, tenant: string | null): string => (tenant === null ? volume : `${volume}@${tenant}`);

/** A machine's disk, in a folder volume and in every backup. */
export const diskFile = "disk.raw";
