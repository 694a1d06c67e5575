/**
 * Every backup and snapshot is a set of volumes at one moment. A command chooses the set by its *subject*: one volume, a virtual machine, or
 * an application. verbs.ts and restore.ts carry the commands out. A kind of subject says only which routes it has, and what they answer.
 */
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import type { Failure } from "../../base/terminal/failure.ts";
import type { ConnectedSession } from "./api.ts";

export interface Subject extends ConnectedSession {
  /** The first word of its commands. */
  readonly noun: "volume" | "workload" | "app";
  /** As its commands take it: db.0.data, office.0 or shop/db. */
  readonly name: string;
  /** What a person types to agree to a restore. */
  readonly confirmation: string;
}

export interface VolumeSubject extends Subject {
  readonly id: string;
}

export interface SubjectKind<S extends Subject> {
  /** Reads the subject from the command line. */
  readonly open: (session: ConnectedSession) => S | Promise<S>;
  readonly backUp: (subject: S) => Promise<Work>;
  readonly listBackups: (subject: S) => Promise<Listing>;
  readonly showBackup: (subject: S) => Promise<void>;
  readonly verify: (subject: S) => Promise<Work>;
  /** Without a name, the snapshot is named after the time. */
  readonly takeSnapshot: (subject: S, name: string | undefined) => Promise<Work>;
  readonly listSnapshots: (subject: S) => Promise<Listing>;
  readonly planRemoval: (subject: S, snapshot: string) => Promise<Removal>;
  readonly planRestore: (subject: S) => Promise<Restore>;
  readonly planRevert: (subject: S, snapshot: string) => Promise<Restore>;
  readonly planUndo: (subject: S) => Promise<Restore>;
  /** By the flag that makes `restore` do something else than the three above. The first whose flag is given runs. */
  readonly otherRestores: Readonly<Record<string, (subject: S) => Promise<void>>>;
  /** Those of these flags that go together with `--snapshot`. */
  readonly flagsWithSnapshot?: readonly string[];
}

/** Jobs that the cluster has accepted. */
export interface Work {
  readonly jobs: readonly string[];
  /** The JSON with `--detach`. Default: the first job. */
  readonly requested?: object;
  /** What to print when all jobs have succeeded. */
  readonly describe?: (jobs: readonly JobShown[]) => Result | undefined | Promise<Result | undefined>;
  /** For a failure of which there is more to say. */
  readonly explain?: (jobs: readonly JobShown[], failure: Failure) => Failure | Promise<Failure>;
}

export interface Result {
  readonly json: object;
  readonly words: string;
  /** Lines for standard error, each with its line feed. */
  readonly notes?: string;
}

export interface Listing extends Omit<Result, "words"> {
  /** Oldest first. */
  readonly rows: readonly Row[];
  /** Whose backups or snapshots these are. Default: the subject's. */
  readonly owner?: string;
  /** Lines that follow the table. */
  readonly below?: string;
  /** What to say without rows, where "no backup is known" would be false. */
  readonly withoutRows?: string | undefined;
  /** Whether `--refresh` could find more. */
  readonly mayBeStale?: boolean;
}

/** A backup or a snapshot in a table. A column is shown if the rows have its field. */
export interface Row {
  readonly id: string;
  readonly at: number;
  readonly holds: string;
  readonly kind?: string;
  readonly instance?: string;
  readonly volumeCount?: number;
  readonly disks?: readonly string[];
  readonly bytes?: number | null;
  /** The fields of a machine's definition that a revert changes. */
  readonly changes?: readonly string[];
}

/** The removal of a snapshot, before a person has agreed to it. */
export interface Removal {
  readonly at: number;
  /** `words` say that it is done. */
  readonly request: (words: string) => Promise<Work>;
}

/** A restore, before a person has agreed to it. */
export interface Restore {
  /** Those whose data it replaces. */
  readonly volumes: readonly string[];
  /** Those whose replaced data the subject's `--undo` needs. Default: `volumes`. */
  readonly undoNeeds?: readonly string[];
  /** What becomes of the present data, in lines. */
  readonly plan: string;
  readonly question: string;
  readonly request: () => Promise<RestoreWork>;
}

export interface RestoreWork extends Work {
  /** The command's last line. */
  readonly nextStep?: string;
  /** Takes the place of the wait for the volumes' users. */
  readonly followStart?: (jobs: readonly JobShown[]) => Promise<void>;
}
