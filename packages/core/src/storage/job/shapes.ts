/** What is asked of a job on a volume, and what its node reports (docs/internals/storage.md). */
import * as Schema from "effect/Schema";
import { hex, Index, listOf, matching, NodeName, text, Timestamp } from "../../kernel/fields.ts";
import { SecretPath, Sealed } from "../../workloads/secret/events.ts";
import { SecretReference } from "../../workloads/spec/backup.ts";
import { Name, Template } from "../../workloads/spec/spec.ts";
import { repositoryNamePattern } from "./repository-names.ts";
import {
  asideTimePattern,
  deletedHostsMax,
  jobRepositoriesMax,
  ownerListMax,
  pathsMax,
  anyVolumeIdPattern,
  backupsListedMax,
  excludedMax,
  faultCharsMax,
  labelVolumesMax,
  othersMax,
  setVolumesMax,
  snapshotNamePattern,
  snapshotsMax,
  carriedSecretsMax,
  pieceIdPattern,
  replayFaults,
  spansMax,
} from "./limits.ts";

const optional = Schema.optionalKey;

export const VolumeId = matching(anyVolumeIdPattern, "WORKLOAD.SLOT.NAME, or a standalone volume's name");
export const SnapshotName = matching(snapshotNamePattern, "1 to 32 lower-case letters, digits and inner hyphens");
export const BackupId = hex(8, 64);
export const RepositoryName = matching(repositoryNamePattern, "a repository's name, such as app.shop");
export const Fault = text(faultCharsMax);

/** Below the top of a volume, written as backup-path.ts says. */
export const BackupPath = text(4_096);

const kind = Schema.Literal;

/** See ../database/kinds.ts. */
export const ReplayTarget = Schema.Union([
  Schema.Struct({ kind: kind("time"), at: Timestamp }),
  Schema.Struct({ kind: kind("end") }),
]);
/** Oldest first. What lies between two of them is a gap. */
const Span = Schema.Struct({ from: Timestamp, until: Timestamp });
export const Spans = listOf(Span, spansMax);

/** Makes a backup the base backup of a database (docs/internals/storage.md). */
export const BackupDatabase = Schema.Struct({
  engine: Schema.Literals(["postgresql", "mariadb", "mysql"]),
  version: text(16),
  /** The data folder below the top of the volume, or "". */
  path: text(1_024),
  /** The newest piece of the log that was stored before the backup began to end. Without one, no log follows the backup. */
  logAfter: optional(matching(pieceIdPattern, "the id of a piece of a database's log")),
  /** The moment that the backup holds. */
  endedAt: Timestamp,
});
export type BackupDatabase = typeof BackupDatabase.Type;

/** `from`: the volume of which the backups were made. */
export const JobTask = Schema.Union([
  Schema.Struct({ kind: kind("snapshot"), name: optional(SnapshotName) }),
  Schema.Struct({ kind: kind("remove-snapshot"), name: SnapshotName }),
  Schema.Struct({ kind: kind("rollback"), name: SnapshotName }),
  /** From this snapshot: of a whole machine, or `into` a standalone volume. */
  Schema.Struct({ kind: kind("clone"), name: SnapshotName, into: optional(VolumeId) }),
  /** Only the leader asks for one with `afterRestore`, or with `forLog` (../backup/base-backups.ts). Feature level 9. */
  Schema.Struct({ kind: kind("backup"), afterRestore: optional(Schema.Literal(true)), forLog: optional(Schema.Literal(true)) }),
  /**
   * With `upkeep`, the job follows a backup, reads back the policy's `verifyPercent`, and applies the retention rules. Without, it reads
   * all data.
   */
  Schema.Struct({ kind: kind("verify"), upkeep: optional(Schema.Literal(true)) }),
  /** With `forgetsMissing`, a repository that is not there counts as empty, also if the catalog knows backups in it. Feature level 9. */
  Schema.Struct({ kind: kind("list"), from: VolumeId, forgetsMissing: optional(Schema.Literal(true)) }),
  /** With `path`, only that file or folder is replaced. */
  Schema.Struct({
    kind: kind("restore"),
    from: VolumeId,
    backup: BackupId,
    node: optional(NodeName),
    path: optional(BackupPath),
    /** Those besides `path`. */
    morePaths: optional(listOf(BackupPath, pathsMax - 1)),
    /** The node replays the database's log, from the newest base backup that serves. That may be another than `backup`. Feature level 9. */
    replay: optional(ReplayTarget),
  }),
  /** Goes on with the data that this node has set aside. */
  Schema.Struct({
    kind: kind("reclaim"),
    node: NodeName,
    time: matching(asideTimePattern, "a time such as 20261231T054220.000Z"),
  }),
  /** Replaces the volume's data with none. */
  Schema.Struct({ kind: kind("empty") }),
  /**
   * Has a node serve one stream that lists or downloads files of the backup. With `disk` they are the guest's files on that disk of a
   * machine.
   */
  Schema.Struct({ kind: kind("read"), from: VolumeId, backup: BackupId, disk: optional(Name) }),
  /** Boots a copy of a machine's backup, by default of the newest. */
  Schema.Struct({ kind: kind("drill"), backup: optional(BackupId) }),
]);
export type JobTask = typeof JobTask.Type;

/** A volume that a restore's plan has named. `staysOn`: the plan has shown it on this node, which did not answer. */
export const AgreedVolume = Schema.Struct({ volume: VolumeId, staysOn: optional(NodeName) });
export type AgreedVolume = typeof AgreedVolume.Type;

/**
 * Of a request that replaces data. It is refused if a volume with `staysOn` is available again. An application's restore is also refused
 * if it would replace a volume that is not listed.
 */
export const lossConsentFields = { plannedVolumes: optional(listOf(AgreedVolume, setVolumesMax)) };

/** A machine's disks, and the volume for its firmware's state. */
export const machineVolumesMax = 17;
export const Disks = listOf(VolumeId, machineVolumesMax);

/** Makes a job one on all disks of a virtual machine (docs/internals/storage.md). */
export const VmTask = Schema.Struct({
  /** WORKLOAD.SLOT. */
  instance: text(128),
  /** Of the workload, when the job was requested. */
  revision: Index,
  /** The first is the job's own volume. */
  disks: Disks,
  keepsDefinition: optional(Schema.Literal(true)),
  /** The snapshot is a template. */
  isTemplate: optional(Schema.Literal(true)),
  /** `disks`: the new volume for each of the machine's. `isLinked`: they may share the snapshot's blocks. */
  clone: optional(
    Schema.Struct({ workload: text(40), disks: Disks, keepsTpm: Schema.Boolean, isLinked: optional(Schema.Literal(true)) }),
  ),
  /** Of a backup or a restore: the name of each disk, in the machine's definition and in the backup. */
  names: optional(Schema.Array(Name)),
  /** Of a restore: the template that the machine gets with its disks. */
  template: optional(Template),
  /** Of a restore: the workload was declared for it. */
  isNew: optional(Schema.Literal(true)),
});
export type VmTask = typeof VmTask.Type;

/** `quiesced`: the guest agent had frozen the file systems. `crash`: it had not, and `why` says why. */
export const VmCapture = Schema.Struct({
  consistency: Schema.Literals(["stopped", "quiesced", "crash"]),
  why: optional(Fault),
  pauseMs: Index,
});
export type VmCapture = typeof VmCapture.Type;

export const Consistency = Schema.Literals(["stopped", "snapshot", "frozen", "hook", "none"]);
export type Consistency = typeof Consistency.Type;

/** Owner and octal mode of the top folder. */
export const Root = matching(/^\d{1,10}:\d{1,10}:[0-7]{1,4}$/, "UID:GID:MODE");

/** A set: the backups, or the restores, of all volumes of an application (docs/internals/storage.md). */
export const SetId = hex(8, 8);

export const SetLabel = Schema.Struct({
  id: SetId,
  /** How many instances the volume's service had. 0 for a volume that is no instance's own. */
  instances: Index,
  /** Whether the job passes each step together with the set's other such jobs. */
  inStep: Schema.Boolean,
  /** Its application's name then. A new cluster may give the volume's id to another application. */
  application: optional(text(64)),
  /** Digests of the ids of some other volumes of `per_node` that the set had a job for. A reader joins those of all parts. */
  nodeVolumes: optional(listOf(hex(8, 8), labelVolumesMax)),
  /** The set was of all volumes of its application, and they were so many. Feature level 9. */
  volumeCount: optional(Index),
});
export type SetLabel = typeof SetLabel.Type;

/** `workload`: the one whose own volume this is. A restore keeps all its instances from starting, also those that are added meanwhile. */
export const SetTask = Schema.Struct({ ...SetLabel.fields, workload: optional(text(128)) });
export type SetTask = typeof SetTask.Type;

/** The steps of a backup that its node reports, and all steps. backup/sets/advance.ts explains them. `read` and `hooked` need feature level 9. */
export const CaptureStep = Schema.Literals(["read", "hooked", "prepared", "captured"]);
export type CaptureStep = typeof CaptureStep.Type;
export const SetStep = Schema.Literals([...CaptureStep.literals, "staged", "stopped", "ended"]);
export type SetStep = typeof SetStep.Type;

/** `id` is restic's short one. */
export const Backup = Schema.Struct({
  id: BackupId,
  /** In a catalog it is the start of its job, which orders it among the volume's restores. An answer has the moment that it holds. */
  at: Timestamp,
  /** It has no write from after this time. Never in answers. Feature level 9. */
  capturedAt: optional(Timestamp),
  /** In a catalog it is null unless a job of this cluster has made the backup. An answer then has `listedBytes` in its place. */
  bytes: Schema.NullOr(Index),
  /** Its size as the repository records it. Never in answers. Feature level 9. */
  listedBytes: optional(Index),
  consistency: Consistency,
  root: optional(Root),
  set: optional(SetLabel),
  /** It holds all disks of this instance, and `bytes` is their sum. */
  machine: optional(text(128)),
  /** It is of another application, whose volume had the same id. "" stands for a workload of no application. */
  madeFor: optional(text(64)),
  /** It does not say whose it is, and is older than the volume's catalog. */
  isOwnerUnknown: optional(Schema.Boolean),
  /** It has ended a restore, and the retention rules do not count it. Feature level 9. */
  isAfterRestore: optional(Schema.Literal(true)),
  /** A restore has gone back from it, so it is not "the newest" although no later backup exists. Feature level 9. */
  isLeftBehind: optional(Schema.Literal(true)),
  /** The folder below the address of `[volume_backup]` that has it. Without one, it is at the policy's address itself. Feature level 9. */
  repository: optional(RepositoryName),
  /** Feature level 9. */
  database: optional(BackupDatabase),
  /** Its dump has failed, so a restore takes it only by its id. Only in answers, and never stored. */
  isIncomplete: optional(Schema.Literal(true)),
  /** It is older than the volume, so no recovery takes it. Only in answers, and never stored. */
  isOfDeletedVolume: optional(Schema.Literal(true)),
});
export type Backup = typeof Backup.Type;

export const JobRepository = Schema.Struct({
  name: RepositoryName,
  /** The node gets the key that each of these passwords gives for this repository, and tries them in this order. */
  keysFrom: listOf(SecretReference, 2),
  /** The node gets this password itself. Only the shared repository needs one. */
  password: optional(SecretReference),
  /** The job also opens each other generation of its owner that the address has, with keys from the same passwords. */
  withAllGenerations: optional(Schema.Boolean),
});
export type JobRepository = typeof JobRepository.Type;

/** What a job opens below the address of `[volume_backup]` (../backup/repositories/access.ts). Feature level 9. */
export const JobStorage = Schema.Struct({
  /** The job works in the first, unless it finds its backup in another. */
  repositories: listOf(JobRepository, jobRepositoriesMax),
  /** Where the note of a restore goes. */
  notesIn: optional(RepositoryName),
  /** If this repository is missing too, the storage is not mounted. The node needs no key to see that. */
  witness: optional(RepositoryName),
  /** The job only gives the first repository the policy's password. */
  rekeys: optional(Schema.Boolean),
  /** Those of the job's volumes that have earlier backups in a repository which the job does not open. */
  unseenVolumes: optional(Disks),
  /** Those whose backups no list has searched the shared repository for. */
  unsearchedVolumes: optional(Disks),
  /** The cluster does not know whether there is a shared repository. */
  probesShared: optional(Schema.Boolean),
});

/** The volume whose backups a job makes or reads (docs/internals/storage.md). */
export const Owner = Schema.Struct({
  /** "" for a workload of no application. */
  application: text(64),
  formerNames: listOf(text(64), ownerListMax),
  fullName: optional(text(255)),
  /** The full names that the volume had before renames. */
  formerFullNames: optional(listOf(Schema.Struct({ name: text(255), until: Timestamp }), ownerListMax)),
  /** The ids of other volumes that may have had one of these names. */
  renamedVolumes: listOf(text(255), ownerListMax),
  /** The oldest backup that the volume's catalog saw being made. */
  firstBackup: optional(BackupId),
  /** Of a deleted volume of this name, whatever name their labels have. Feature level 9. */
  keptBackups: optional(listOf(BackupId, backupsListedMax)),
});

export const Snapshot = Schema.Struct({
  name: SnapshotName,
  at: Timestamp,
  consistency: Consistency,
  scheduled: Schema.Boolean,
  /** These two are of a standalone volume. `blank`: it had no data yet, and no node has the snapshot. */
  sizeBytes: optional(Index),
  blank: optional(Schema.Literal(true)),
  /** It holds the data that a restore has replaced, and is removed at this time. */
  keptUntil: optional(Timestamp),
  /** It is a part of an application's snapshot. */
  set: optional(SetLabel),
});
export type Snapshot = typeof Snapshot.Type;

export const Progress = Schema.Struct({ step: text(100), doneBytes: optional(Index), totalBytes: optional(Index) });
export type Progress = typeof Progress.Type;

/** A secret that goes with a volume's data. `use`, such as "db PASSWORD 0", is the same in each copy of the application. */
export const CarriedSecret = Schema.Struct({ path: SecretPath, use: text(256) });
export type CarriedSecret = typeof CarriedSecret.Type;

/** What has become of a secret whose present value may not be that of the restored data. */
export const SecretOutcome = Schema.Union([
  /** The secret stays if the data's value is `unknown`, or if it is `shared` with an application that does not use the data. */
  Schema.Struct({ path: SecretPath, state: Schema.Literals(["restored", "unknown", "shared"]) }),
  /** A setting stays too. `at` is the time of the data, if this cluster had the data's value then. */
  Schema.Struct({ path: SecretPath, state: Schema.Literal("setting"), at: optional(Timestamp) }),
  /** The secret stays until `volume` is restored to the value with this fingerprint too. */
  Schema.Struct({ path: SecretPath, state: Schema.Literal("waiting"), volume: VolumeId, fingerprint: text(16) }),
]);
export type SecretOutcome = typeof SecretOutcome.Type;

/** A host that has been off since `offAt` at the latest. */
export const DeadHost = Schema.Struct({ name: text(255), offAt: Timestamp });
export type DeadHost = typeof DeadHost.Type;

/** The host names of a replaced cluster's machines, of which its vendor listed none at `offAt`. The new cluster had no machine then. */
export const DeletedHosts = Schema.Struct({ names: listOf(text(255), deletedHostsMax), offAt: Timestamp });
export type DeletedHosts = typeof DeletedHosts.Type;

/**
 * `repository`: its store is silent, or answers with an error. `wrong-password`: no password opens the repository. `unsure-swap`: a restore
 * has lost its node after the order to swap. `earlier-backups`: a scheduled backup waits for a person, lest it bury an earlier volume's.
 * `unread-backups`: it waits for a search of the shared repository, whose snapshots the node cannot read.
 * `taken-along`: the job has failed only because another of its set has.
 */
const FaultKind = Schema.Literals([
  "repository",
  "wrong-password",
  "unsure-swap",
  "earlier-backups",
  "unread-backups",
  "taken-along",
]);
export type FaultKind = typeof FaultKind.Type;

/** A job can have made something and still have a fault, such as that of its second hook. */
export const Outcome = Schema.Struct({
  fault: optional(Fault),
  /** Feature level 9. Older jobs lack it, so rules ask `faultKindOf`. */
  faultKind: optional(FaultKind),
  /** Feature level 9; rules ask `silentStoreOf`. The location that has not answered this job, or the one that has taken it along. */
  silentStore: optional(Fault),
  /** Feature level 9; rules ask `unreadableSecretOf`. The reference of the secret that no member has given to the node. */
  unreadableSecret: optional(Fault),
  backup: optional(
    Schema.Struct({
      id: BackupId,
      bytes: Index,
      addedBytes: Index,
      consistency: Consistency,
      root: optional(Root),
      /** Feature level 9. */
      database: optional(BackupDatabase),
    }),
  ),
  /** Of a machine's backup: what was read of its disks. */
  readBytes: optional(Index),
  snapshot: optional(Schema.Struct({ name: SnapshotName, consistency: Consistency })),
  /** The snapshot or backup is of all disks of a machine. */
  capture: optional(VmCapture),
  /** All that the volume has now. */
  snapshots: optional(listOf(SnapshotName, 2 * snapshotsMax)),
  /** The newest, oldest first. */
  backups: optional(listOf(Backup, backupsListedMax)),
  /** Of a list or a verification, if there are base backups: the times to which the database can return. Feature level 9. */
  spans: optional(Spans),
  /** Of a restore with `replay`: the moment that the data has. Feature level 9. */
  replayedTo: optional(Timestamp),
  /** Of a restore to a time: the data has writes that began in this span, and may have committed after that time. Feature level 9. */
  undatedWrites: optional(Span),
  /** Of a database's restore in a drill: it has passed its check, unless the node could not start it. Feature level 9. */
  databaseCheck: optional(Schema.Struct({ whyNot: optional(Fault) })),
  /** The kind of `fault`, if the replay has failed. Feature level 9. */
  replayFault: optional(Schema.Literals(replayFaults)),
  /** Of a list: those of other applications under the same id. */
  foreign: optional(listOf(Backup, backupsListedMax)),
  /** Of a list: the newest sets whose labels name the volume, and that have no part of it. */
  missedSets: optional(listOf(SetId, backupsListedMax)),
  /** Of a list: there is no repository at the location. */
  isRepositoryMissing: optional(Schema.Literal(true)),
  /** Of a list: the repositories that it has opened. Feature level 9. */
  repositories: optional(listOf(RepositoryName, jobRepositoriesMax)),
  /** Of an operator's list: those that have another password, and so may have backups that it lacks. Feature level 9. */
  unreadableRepositories: optional(listOf(RepositoryName, jobRepositoriesMax)),
  /** Of a backup whose order has `probesShared`. Feature level 9. */
  isSharedMissing: optional(Schema.Literal(true)),
  /** Of a backup: the repository is a folder on the file system of the volume, or of the agent's data. */
  isRepositoryLocal: optional(Schema.Literal(true)),
  /** Why the backup of a volume with a database is no base backup. Feature level 9. */
  databaseObstacle: optional(Fault),
  /** The backup has no write from after this time. Feature level 9. */
  capturedAt: optional(Timestamp),
  /** How long the instance was frozen. Feature level 9. */
  pausedMs: optional(Index),
  /** A file that keeps changing makes the pause long, or has failed the job. Feature level 9. */
  busyFile: optional(Schema.Struct({ path: BackupPath, bytes: Index })),
  /** Other volumes of its tenant that the repository has backups of. */
  others: optional(listOf(VolumeId, othersMax)),
  verifiedPercent: optional(Index),
  /** The backup that a drill has tried, and how long its guest took to pass. */
  drill: optional(Schema.Struct({ backup: BackupId, bootMs: optional(Index) })),
  /** Of a job whose order has `keepAs`: the volumes that have this snapshot now, and why another has none. */
  kept: optional(Schema.Struct({ name: SnapshotName, volumes: Disks, whyNot: optional(Fault) })),
  /** Of a restore: the folders that the backup has left out, by whether the volume had them to keep. */
  excluded: optional(Schema.Struct({ kept: listOf(BackupPath, excludedMax), missing: listOf(BackupPath, excludedMax) })),
  /** A command in a pipe of the `before` hook has failed, and the job went on. */
  hookWarning: optional(Fault),
  /** Of a backup: the secrets that the node could not read. */
  missingSecrets: optional(listOf(SecretPath, carriedSecretsMax)),
  /** From the node of a restore: the secrets of the backup. The leader stores `secrets` in their place. */
  sealedSecrets: optional(listOf(Schema.Struct({ path: SecretPath, sealed: Sealed }), carriedSecretsMax)),
  secrets: optional(listOf(SecretOutcome, carriedSecretsMax)),
});
export type Outcome = typeof Outcome.Type;

/** `index` is that of the order which it answers. */
export const JobReport = Schema.Union([
  Schema.Struct({ index: Index, progress: Progress }),
  Schema.Struct({ index: Index, staged: Schema.Literal(true) }),
  Schema.Struct({ index: Index, outcome: Outcome }),
  Schema.Struct({ index: Index, reached: CaptureStep }),
]);
export type JobReport = typeof JobReport.Type;
