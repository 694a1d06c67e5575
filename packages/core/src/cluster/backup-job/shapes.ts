/** The bodies of the API about backups. A commit is named by its 40 hex digits in answers; times are Unix milliseconds. */
import * as Schema from "effect/Schema";
import { drill } from "./events.ts";
import { between, Index, text } from "../../kernel/fields.ts";
import { privateField, PublicJson } from "../../kernel/private-fields.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import { consentFields, StakesShape } from "../consent/commands.ts";

const Text = Schema.String;
/** The index and the time of the log entry that recorded something. */
const entry = { index: Count, at: Count } as const;

export const listLimitMax = 1_000;
export const listLimitDefault = 50;
export const thingsLimitMax = 10_000;
export const thingsLimitDefault = 1_000;
export const changesMax = 1_000;
const onlyMax = 64;

/** One commit of the repository, newest first in lists. */
export const Backup = named(
  "Backup",
  Schema.Struct({
    commit: Text,
    /** It holds what was wanted at this index of the log. */
    index: Count,
    at: Count,
    things: Count,
    /** Things that differ from the commit before. */
    changed: Count,
    cause: Text,
    /** The first line of the commit message: what changed. */
    message: Text,
    pushed: Schema.Boolean,
    /** The log has its receipt, or that of a later commit. */
    recorded: Schema.Boolean,
  }),
);

// These six are the parts of the backups' row. state.ts explains their fields.
const Request = Schema.Struct({ by: Text, cause: Text, ...entry });
const Receipt = Schema.Struct({
  commit: Text,
  upTo: Count,
  tookMs: Count,
  bytes: Count,
  things: Count,
  changed: Count,
  holders: Schema.Array(Text),
  note: Text,
  ...entry,
});
const Failure = Schema.Struct({ why: Text, hint: Text, request: Count, ...entry });
/** `as`: the commit's name at the remote, where that is another one. */
const Push = Schema.Struct({ commit: Text, remote: Text, as: Schema.optionalKey(Text), ...entry });
const PushFailure = Schema.Struct({
  commit: Text,
  remote: Text,
  why: Text,
  hint: Text,
  diverged: Schema.optionalKey(Schema.Literal(true)),
  ...entry,
});
const Drill = Schema.Struct({
  commit: Text,
  sound: Schema.Boolean,
  things: Count,
  tookMs: Count,
  why: Text,
  by: Text,
  ...entry,
});

export const BackupsAnswer = named(
  "Backups",
  Schema.Struct({
    index: Count,
    /** The newest commit that the answering member holds. */
    head: Schema.NullOr(Text),
    /** On the answering member. */
    repository: Schema.Struct({ path: Text, bytes: Count }),
    schedule: Schema.Struct({
      enabled: Schema.Boolean,
      intervalMs: Count,
      debounceMs: Count,
      /** Commits that are kept. */
      keep: Count,
      remote: Schema.NullOr(Text),
    }),
    /** The newest request for a backup that has not been answered yet. */
    open: Schema.NullOr(Request),
    last: Schema.NullOr(Receipt),
    failed: Schema.NullOr(Failure),
    pushed: Schema.NullOr(Push),
    pushFailed: Schema.NullOr(PushFailure),
    drill: Schema.NullOr(Drill),
    backups: Schema.Array(Backup),
  }),
);

export const BackupTaken = named(
  "BackupTaken",
  Schema.Struct({
    commit: Text,
    index: Count,
    tookMs: Count,
    bytes: Count,
    things: Count,
    changed: Count,
    holders: Schema.Array(Text),
    note: Text,
    /** False when nothing had changed since the commit that was there. */
    new: Schema.Boolean,
  }),
);

const Kind = Schema.Literals(["created", "changed", "removed"]);

/** backup-format/manifest.ts explains the fields. They stand in the order of the file, which is that of the answer. */
const Manifest = Schema.Struct({
  at: Count,
  chain: Text,
  cluster: Schema.Struct({ id: Text, name: Text }),
  counts: Schema.Record(Text, Count),
  facets: Schema.Record(Text, Count),
  format: Count,
  index: Count,
  level: Count,
  term: Count,
  wanted: Text,
});

export const BackupAnswer = named(
  "BackupCommit",
  Schema.Struct({
    index: Count,
    commit: Text,
    manifest: Manifest,
    message: Text,
    at: Count,
    parent: Schema.NullOr(Text),
    /** Against the commit before: the first 1,000, by noun and id. */
    changes: Schema.Array(Schema.Struct({ noun: Text, id: Text, kind: Kind })),
    changesTotal: Count,
  }),
);

/** One changed field. `from` or `to` is left out where the field does not exist. */
const Field = Schema.Struct({ field: Text, from: Schema.optionalKey(Schema.Unknown), to: Schema.optionalKey(Schema.Unknown) });
/** `name` is there where people know the thing by another word than its id. */
const thing = { noun: Text, id: Text, name: Schema.optionalKey(Text) };
const KeptThings = Schema.Array(Schema.Struct({ ...thing, why: Text }));
const ChangedThing = Schema.Struct({ ...thing, kind: Kind, fields: Schema.Array(Field) });
export type ChangedBackupThing = typeof ChangedThing.Type;

const plan = {
  index: Count,
  /** A commit, "now", or what was asked for. */
  from: Text,
  to: Text,
  created: Count,
  changed: Count,
  removed: Count,
  unchanged: Count,
  /** What stays as it is though the backup says something else. */
  kept: KeptThings,
  things: Schema.Array(privateField("changedThing", ChangedThing)),
  /** There are more things than are shown. */
  truncated: Schema.Boolean,
  /** The digest of the whole plan, in hex. A restore that names it is refused as `stale` if the plan has changed since. */
  digest: privateField("text", Text),
} as const;
/** What would change, field by field. */
export const BackupPlan = named("BackupPlan", Schema.Struct(plan));

/** What a restore brings back: a commit, or the state at an index of the log. */
const Source = Schema.Struct({ commit: Schema.optionalKey(Text), index: Count, at: Count });
/** What a restore would mean for running work and for data. Each list is left out when it is empty. */
const impact = {
  /** Running workloads that would lose instances. */
  disrupted: Schema.optionalKey(
    Schema.Array(Schema.Struct({ name: Text, effect: Schema.Literals(["stopped", "replaced", "reduced", "moved"]) })),
  ),
  /** What goes on after the restore: a deployment under way is rolled back, or a new one returns the service to this release. */
  deployments: Schema.optionalKey(
    Schema.Array(Schema.Struct({ service: Text, rolledBack: Schema.NullOr(Text), returnsTo: Schema.NullOr(Text) })),
  ),
  /** Work under way that a restore does not end. `command` ends it, or shows it. */
  goesOn: Schema.optionalKey(Schema.Array(Schema.Struct({ what: Text, command: Text }))),
  /** Secrets in use that would get an earlier value, or be removed. */
  revertedSecrets: Schema.optionalKey(
    Schema.Array(
      Schema.Struct({
        name: Text,
        removed: Schema.Boolean,
        usedBy: Schema.Array(Text),
        heldBy: Schema.optionalKey(Schema.Array(Text)),
      }),
    ),
  ),
  /** The nodes whose entrances would close. */
  closedEntrances: Schema.optionalKey(Schema.Array(Text)),
  /** Their records would come back, without their data. */
  missingVolumes: Schema.optionalKey(Schema.Array(Text)),
  /** By id, for what `disrupted`, `deployments` and `missingVolumes` mention: its name, where that differs. */
  names: Schema.optionalKey(Schema.Record(Text, Text)),
  /** The restore is refused unless its `confirmVolumes` has those with `needsConsent`. */
  stakes: Schema.optionalKey(StakesShape),
  /** No member that answers has their bytes. */
  missingArtifacts: Schema.optionalKey(Schema.Array(Schema.Struct({ digest: Text, file: Text }))),
};
export const RestorePlan = named("RestorePlan", Schema.Struct({ ...plan, ...impact, source: Source }));

export const RestoreAnswer = named(
  "Restored",
  Schema.Struct({
    /** Its name, as in GET /v1/restorations/:id; "" when there was nothing to change. */
    restore: Text,
    /** The entry that applied the restore. */
    index: Count,
    /** A restore with this as its `--at-index` undoes this one. */
    before: Count,
    things: Count,
    kept: KeptThings,
    source: Source,
  }),
);

export const VerifyAnswer = named(
  "BackupVerified",
  Schema.Struct({
    index: Count,
    sound: Schema.Boolean,
    commit: Text,
    objects: Count,
    files: Count,
    faults: Schema.Array(Schema.Struct({ path: Text, what: Text })),
    /** Whether the manifest was compared with this cluster's audit chain, and what came of it or why not. */
    audit: Schema.Struct({ checked: Schema.Boolean, why: Text }),
  }),
);

export const PushAnswer = named(
  "BackupPushed",
  Schema.Struct({ index: Count, commit: Text, as: Schema.optionalKey(Text), remote: Text, forced: Schema.Boolean }),
);
export const RepositoryListing = named(
  "BackupRepository",
  Schema.Struct({
    /** The newest commit; null in an empty repository. */
    head: Schema.NullOr(Text),
    /** Where the history is cut off: the text of git's file `shallow`, "" when it is whole. */
    shallow: Text,
    /** Packs and their indexes. */
    files: Schema.Array(Schema.Struct({ name: Text, bytes: Count })),
    /** Whether this is the repository that the leader writes. Commits that only other members hold are then no part of the history. */
    writes: Schema.Boolean,
  }),
);
export const RestorationSummary = Schema.Struct({
  id: Text,
  /** When it last made a step. */
  at: Count,
  state: Schema.Literals(["staging", "applied", "dropped"]),
  source: Schema.Struct({ commit: Schema.NullOr(Text), index: Count, at: Count }),
  things: Count,
  parts: Count,
  stagedParts: Count,
  /** Once it is applied, a restore with this as its `atIndex` undoes it. */
  before: Schema.NullOr(Count),
});
export type RestorationSummary = typeof RestorationSummary.Type;
export const RestorationAnswer = named("Restoration", Schema.Record(Text, PublicJson));

// ---------------------------------------------------------------------------------------------------- requests

const shortCommit = { expected: "4 to 40 hex digits of a commit, HEAD or main" };
export const CommitName = Text.check(Schema.isPattern(/^(?:[0-9a-fA-F]{4,40}|HEAD|main)$/, shortCommit));
const Only = Schema.Array(text(512)).check(Schema.isMaxLength(onlyMax, { expected: `at most ${onlyMax} patterns` }));
const digest = Text.check(Schema.isPattern(/^[0-9a-f]{64}$/, { expected: "the digest of a plan, 64 hex digits" }));

const source = {
  commit: Schema.optionalKey(CommitName),
  atIndex: Schema.optionalKey(Index),
  atTime: Schema.optionalKey(Index),
  /** `setting/cpu_*`, `node/n1` or a noun; none: everything. */
  only: Schema.optionalKey(Only),
} as const;
export const BackupRequest = named("BackupRequest", Schema.Struct({ cause: Schema.optionalKey(text(128)) }));
export const VerifyRequest = named("VerifyRequest", Schema.Struct({ commit: Schema.optionalKey(CommitName) }));
/** One of commit, atIndex and atTime; none: the newest commit. */
export const PlanRequest = named(
  "PlanRequest",
  Schema.Struct({
    ...source,
    /** Things that are shown; the plan is of all of them. */
    limit: Schema.optionalKey(between(1, thingsLimitMax)),
  }),
);
export const RestoreRequest = named(
  "RestoreRequest",
  Schema.Struct({ ...source, plan: Schema.optionalKey(digest), ...consentFields }),
);
export const PushRequest = named(
  "PushRequest",
  Schema.Struct({ force: Schema.optionalKey(Schema.Boolean), append: Schema.optionalKey(Schema.Boolean) }),
);
export const DrillRequest = named("DrillRequest", Schema.Struct(drill));
