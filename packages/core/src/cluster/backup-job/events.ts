/** What happens to the cluster's backups: asked for, written or not, pushed or not, proved by a drill. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { hex, Index, NodeName, diagnostic, text } from "../../kernel/fields.ts";

/** A commit's name in the backups' repository. */
export const CommitId = hex(40, 40);
export const holdersMax = 64;
export const whyCharsMax = 1_024;

/** A backup is wanted that holds all that was there at this entry. `by` is "role:name". */
export const BackupRequested = defineEvent({
  type: "BackupRequested",
  fields: { by: text(256), cause: text(128) },
});

export const recorded = {
  commit: CommitId,
  /** The commit holds what was wanted at this index. */
  upTo: Index,
  tookMs: Index,
  /** What the backup added to the repository; 0 when the commit was there already. */
  bytes: Index,
  /** In the commit. */
  things: Index,
  /** Things that differ from the commit before. */
  changed: Index,
  /** Nodes whose disks hold the commit, as far as was waited for. */
  holders: Schema.Array(NodeName).check(Schema.isMaxLength(holdersMax, { expected: `at most ${holdersMax} nodes` })),
  /** A warning about a backup that was written all the same; "" when there is none. */
  note: diagnostic(whyCharsMax),
} as const;
/** The receipt of everything asked for up to `upTo`. */
export const BackupRecorded = defineEvent({ type: "BackupRecorded", fields: recorded });

export const failed = { why: diagnostic(whyCharsMax), hint: diagnostic(whyCharsMax) } as const;
/** What was asked for was tried and not done. It is tried again, as a request of its own. */
export const BackupFailed = defineEvent({ type: "BackupFailed", fields: failed });

export const pushed = { commit: CommitId, remote: diagnostic(1_024) } as const;
export const BackupPushed = defineEvent({ type: "BackupPushed", fields: pushed });
/**
 * As BackupPushed, after the local repository has dropped old commits that the remote never had. On the remote the backup then has other
 * ancestors, and so another commit id: `as`.
 */
export const BackupPushedAs = defineEvent({ type: "BackupPushedAs", fields: { ...pushed, as: CommitId } });

export const pushFailed = {
  commit: CommitId,
  remote: diagnostic(1_024),
  why: diagnostic(whyCharsMax),
  hint: diagnostic(whyCharsMax),
  /** The remote has commits of another history. Only with the feature `findings`. */
  diverged: Schema.optionalKey(Schema.Literal(true)),
} as const;
/** Recorded once for each new reason; the leader keeps retrying. */
export const BackupPushFailed = defineEvent({ type: "BackupPushFailed", fields: pushFailed });

export const artifactCopies = { why: diagnostic(whyCharsMax) } as const;
/** Copies of artifacts to the remote have begun to fail, or with "" have ceased to. */
export const BackupArtifactsChecked = defineEvent({ type: "BackupArtifactsChecked", fields: artifactCopies });

export const drill = {
  commit: CommitId,
  /** Whether the restored world has the same desired state, byte for byte, as the commit's manifest says. */
  sound: Schema.Boolean,
  things: Index,
  tookMs: Index,
  /** What was found; "" when all is as it should be. */
  why: diagnostic(whyCharsMax),
} as const;
export const BackupDrillRecorded = defineEvent({
  type: "BackupDrillRecorded",
  fields: { ...drill, by: text(256) },
});

export const backupEvents = [
  BackupRequested,
  BackupRecorded,
  BackupFailed,
  BackupPushed,
  BackupPushedAs,
  BackupPushFailed,
  BackupArtifactsChecked,
  BackupDrillRecorded,
];
export type BackupEvent = EventOf<(typeof backupEvents)[number]>;
