/**
 * Failpoints: named places around every durable step, where a test makes a running daemon die, dawdle or fail. They are
 * always in the code and never armed but by the daemon's own environment (packages/node, daemon/failpoints.ts).
 *
 * Unarmed, a place costs one comparison with null: `if (failpoints.at !== null) await failpoints.at("beforeFlush");`.
 * Off the hot path `await failpoints.at?.("beforeFlush")` says the same in fewer words.
 */

/** The steps of a fence, on the leader. */
export const fenceFailpointPlaces = {
  beforeFenceLevel: "a fence is requested, and its next level is due",
  afterFenceLevel: "the level's start is committed; no switch has been read",
  beforeFencePowerOff: "the order to cut the power is committed, and has not gone out",
  afterFencePowerOff: "the switch has taken the order; no reading is committed",
  afterFenceReadOff: "the first of the two readings is committed",
  beforeFenceExpiry: "the lease has been waited out; the proof is not committed",
  afterFenceProof: "the proof by a switch is committed; the work may not have moved",
} as const;

/** The steps of a git source's commit, on the leader. */
export const gitFailpointPlaces = {
  duringGitFetch: "the repository's copy is marked as being written, and a new commit is about to be fetched",
  afterGitRead: "the commit is read and pinned; nothing of it is in the log",
  afterGitUpload: "its artifacts are stored; its objects are not applied",
  afterGitApply: "the commit's entry is committed; the forge knows nothing of it",
  afterGitStatus: "the forge has a commit status; its receipt is not committed",
} as const;

/**
 * Every place by name, with what is already durable when it is reached. The "guard" is a small file beside the log that says how much of
 * the log was once durable (packages/store, log/guard.ts).
 */
export const failpointPlaces = {
  beforeAppendSync: "a group of log entries, term or vote is about to be written and synced",
  afterAppendSync: "the group is durable in the log database; the guard may still trail it",
  beforeTruncate: "log entries are about to go; the guard still stands as it was",
  afterTruncate: "log entries have gone durably; the guard stands at or below what was kept",
  beforeVoteGuard: "a term, a vote or a cut is durable in the log; the guard does not say so yet",
  afterVoteGuard: "the guard says so too; nobody has been told",
  beforeThenSend: "all of the group is durable; what waited for it has not been sent",
  beforeGuardSync: "one of the guard's slots is about to be written",
  afterGuardSync: "the guard's slot is durable",
  beforeCompact: "the log's beginning is about to go, behind a snapshot",
  afterCompact: "the log's beginning has gone; history and digests of it have not",
  beforeApply: "committed entries are about to be applied in memory",
  afterApply: "they are applied in memory and not flushed",
  beforeFlush: "rows, history and the applied index are about to be written in one synced batch",
  afterFlush: "that batch is durable; memory does not know it yet",
  beforeTrim: "history and digests of compacted entries are about to go",
  beforeRestoreSwitch: "a received snapshot's rows are loaded beside the old ones",
  afterRestoreSwitch: "the new rows count; the old ones still lie there",
  beforeSnapSync: "a snapshot's file is written and not synced",
  beforeReceivedSync: "a received snapshot is whole and not synced",
  beforeReceivedRename: "it is durable and has no name of its own",
  afterReceivedRename: "it has its name; the folder is not synced",
  beforeSnapRename: "a snapshot's file is durable and has no name of its own",
  afterSnapRename: "it has its name; the folder is not synced",
  beforeFormat: "the first record of a log is about to be written",
  beforeIdentity: "log and guard are there; identity.json, which makes them count, is not",
  afterIdentity: "the folder is formatted durably; nobody has been told",
  beforeSeats: "members.json is about to be written",
  afterSeats: "members.json is durable; the log is not formatted",
  afterMint: "the cluster has minted a member number for this node; nothing of it is on disk",
  beforeFloors: "floors.json is about to be replaced",
  afterFloors: "floors.json is durable",
  beforeRetire: "a folder that may not be used any more is about to be moved aside",
  duringRetire: "one of its parts has been moved aside",
  afterRetire: "all of it has been moved aside",
  ...fenceFailpointPlaces,
  ...gitFailpointPlaces,
} as const;

export type Failpoint = keyof typeof failpointPlaces;

export interface Failpoints {
  /** Waits, rejects or never returns, as was asked for; null while nothing is armed. */
  at: ((place: Failpoint) => Promise<void>) | null;
  /** The same where the code cannot wait: it blocks the process, or throws. */
  now: ((place: Failpoint) => void) | null;
}

/** One for the process: a daemon is one member. */
export const failpoints: Failpoints = { at: null, now: null };
