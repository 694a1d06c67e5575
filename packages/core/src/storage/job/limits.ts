/** What the shapes of jobs allow. An agent imports this without loading a Schema. */

export const volumeIdPattern = /^(?=.{5,128}$)[a-z][a-z0-9-]*\.[\w-]+\.[a-z][a-z0-9-]*$/;
export const snapshotNamePattern = /^[a-z0-9](?:[a-z0-9-]{0,30}[a-z0-9])?$/;
export const backupsListedMax = 200;
/** One entry of the log requests the jobs of all volumes of a set. */
export const setVolumesMax = 200;
/** The volumes of nodes that one label of a set names. A receipt lists up to twice `backupsListedMax` labels, and must fit a frame. */
export const labelVolumesMax = 8;
export const snapshotsMax = 100;
export const othersMax = 20;
export const faultCharsMax = 600;
/** The most snapshots that people may take of a volume. The other half is reserved for scheduled ones. */
export const ownSnapshotsMax = snapshotsMax / 2;
/** Also a standalone volume's. */
export const anyVolumeIdPattern = new RegExp(`${volumeIdPattern.source}|^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$`);

/** The snapshot in which a job keeps the data that it replaces. */
export const keptSnapshotName = (job: string): string => `before-restore-${job.slice(-8)}`;
export const keptSnapshotPattern = /^before-restore-[0-9a-f]{8}$/;

/** Folders that the backups of a workload leave out. */
export const excludedMax = 32;

/** The step in which a job of the kind `read` takes a stream. */
export const awaitsReaderStep = "waiting for its reader";
/** Ends that stream after a whole archive which lacks some of a guest's files. Each line of the message names one. */
export const leftOutCode = 4;

/** Begins the fault of a job that has failed only because another of its set has. */
export const followedFault = "it was given up with the other volumes, because ";

/** In place of a volume's id, this names the backups of a whole machine. */
export const allDisksOf = (instance: string): string => `${instance}.all-disks`;
export const isAllDisks = (id: string): boolean => id.endsWith(".all-disks");

/** The secrets in one backup, and the size of each. They are one argument of restic, which Linux limits to 128 KiB. */
export const carriedSecretsMax = 32;
export const carriedSecretBytesMax = 1_024;

/** The paths of one restore. */
export const pathsMax = 32;
export const ownerListMax = 200;
/** The repositories that one job may open. */
export const jobRepositoriesMax = 32;
export const deadHostsMax = 8;
/** The locks of a replaced cluster's further machines are waited for. */
export const deletedHostsMax = 64;

/** The time of a piece of a database's log, and eight random digits. */
export const pieceIdPattern = /^\d{13}-[0-9a-f]{8}$/;
/** The newest spans of a database that are reported. */
export const spansMax = 100;
/** Why a restore could not replay a database's log (docs/internals/storage.md). */
export const replayFaults = ["no_log", "before_window", "in_gap", "after_log", "damaged_log", "replay_failed"] as const;

/** When a node set data aside, by its own clock. */
export const asideTimePattern = /^\d{8}T\d{6}\.\d{3}Z$/;
/** That time ends the data's name on every driver. Undefined for other leftovers, such as a former replica's copy. */
export const asideTimeOf = (name: string): string | undefined => asideTimePattern.exec(name.split(/[-+]/).at(-1) ?? "")?.[0];

/** What stays where a policy has no `keep_last`. The count is limited, because a schedule of every few minutes must not fill the repository. */
export const recentBackups = { withinMs: 24 * 3_600_000, countMax: 10 } as const;

/** What helps where a large file of a plain folder keeps changing, since every copy by files must copy all of it in the pause. */
export const busyFileRemedy =
  "move the volume to a disk with snapshots or reflinks, give it a size and migrate it, or exclude the file's folder and dump it by a hook";

/** The cluster of `aether backup drill` moves all workloads into this pool, which has no node. */
export const drillPool = "no-node-of-a-drill";

/** Whether it takes or removes a snapshot, for which it needs no repository. */
export const isSnapshotTask = ({ kind }: { readonly kind: string }): boolean => kind === "snapshot" || kind === "remove-snapshot";
