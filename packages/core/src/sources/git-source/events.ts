import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { diagnostic, hex, Index, listOf, matching, text, Timestamp } from "../../kernel/fields.ts";
import { confirmedVolumesMax } from "../../cluster/consent/commands.ts";
import { Digest, Name } from "../../workloads/spec/spec.ts";
import { SourceSpec } from "./spec.ts";

/** How many changes, faults and notes an event lists, and how long each text may be. The entry's other events are complete. */
export const listedMax = 100;
export const faultsMax = 20;
export const lineCharsMax = 600;
export const pinsMax = 1_000;
/** Of the workloads whose health counts for a commit. */
export const watchedMax = 5_000;

export const CommitId = matching(/^(?:[0-9a-f]{40}|[0-9a-f]{64})$/, "the whole id of a commit");
/** `signer`: the name on the line of the signers that allowed it. */
export const Commit = Schema.Struct({ id: CommitId, subject: text(200), author: text(200), signer: Schema.NullOr(text(256)) });
export type Commit = typeof Commit.Type;

export const Fault = diagnostic(lineCharsMax);
export const Lines = listOf(text(lineCharsMax), faultsMax);
/** `setting`: the fault is in this setting of the source, so no commit corrects it. */
export const Faults = listOf(
  Schema.Struct({ message: text(lineCharsMax), hint: text(lineCharsMax), setting: Schema.optionalKey(Schema.Literal("ageKey")) }),
  faultsMax,
);
export type Faults = typeof Faults.Type;

/** What a name in the files stood for when the commit was first read: an image's tag, or an artifact's name. */
export const Pin = Schema.Union([
  Schema.Struct({ image: text(512), reference: text(512) }),
  Schema.Struct({ artifact: text(300), digest: Digest, name: text(255) }),
]);
export type Pin = typeof Pin.Type;
export const Pins = listOf(Pin, pinsMax);

/** `changes`: the first of `count`. The kind `secret` is among them. `unlisted`: how many objects it owns, and the files lack. */
export const Summary = Schema.Struct({
  count: Index,
  changes: listOf(Schema.Struct({ kind: text(32), name: text(300), action: text(16) }), listedMax),
  unlisted: Index,
  notes: Lines,
});
export type Summary = typeof Summary.Type;

export const MergedFiles = listOf(text(lineCharsMax), 2_500);

export const PlanDigest = hex(16, 16);
export const Health = Schema.Literals(["healthy", "failed"]);
/** `superseded`: a newer commit came before this one was healthy or approved. */
export const StatusState = Schema.Literals(["pending", "success", "failure", "superseded"]);
export type StatusState = typeof StatusState.Type;

/** The entry's actor is its sponsor from now on, with the certificate of this `issue`. */
export const GitSourceSet = defineEvent({ type: "GitSourceSet", fields: { spec: SourceSpec, issue: Index } });
/** It is suspended until a person resumes it. `commit`: the one that was applied when the backup was made. */
export const GitSourceRestored = defineEvent({
  type: "GitSourceRestored",
  fields: { spec: SourceSpec, commit: Schema.NullOr(CommitId) },
});
export const GitSourceRemoved = defineEvent({ type: "GitSourceRemoved", fields: {} });
export const GitSourceSuspended = defineEvent({
  type: "GitSourceSuspended",
  fields: { reason: text(300), until: Schema.NullOr(Timestamp) },
});
export const GitSourceResumed = defineEvent({ type: "GitSourceResumed", fields: {} });

export const GitFetchFailed = defineEvent({ type: "GitFetchFailed", fields: { fault: text(lineCharsMax) } });
export const GitFetchRecovered = defineEvent({ type: "GitFetchRecovered", fields: {} });

/** Nothing was changed. It is tried again, since the cluster or a registry may change. */
export const GitCommitRefused = defineEvent({ type: "GitCommitRefused", fields: { commit: Commit, faults: Faults } });
/** Nothing was changed: the plan waits for an approval that quotes `digest`. */
export const GitCommitGated = defineEvent({
  type: "GitCommitGated",
  fields: { commit: Commit, pins: Pins, plan: Summary, reasons: Lines, digest: PlanDigest },
});
/** It follows `GitCommitGated` in the same entry. The approval must name each of these volumes, whereas the reasons describe only some. */
export const GitVolumesAtStake = defineEvent({
  type: "GitVolumesAtStake",
  fields: { volumes: listOf(text(128), confirmedVolumesMax) },
});
/** It precedes `GitCommitApplied` in the same entry: the override files that the source's Compose projects are read with from now on. */
export const GitFilesMerged = defineEvent({
  level: levelFor("mergedComposeFiles"),
  type: "GitFilesMerged",
  fields: { files: MergedFiles },
});
export const GitCommitApproved = defineEvent({ type: "GitCommitApproved", fields: { digest: PlanDigest } });
/**
 * The entry's other events are its changes. The same commit is applied again to correct drift, and after a change of the source.
 * `deployments`: for each service, that of its release. `workloads`: those whose health counts for the commit.
 */
export const GitCommitApplied = defineEvent({
  type: "GitCommitApplied",
  fields: {
    commit: Commit,
    pins: Pins,
    plan: Summary,
    deployments: listOf(text(64), 1_000),
    workloads: listOf(Name, watchedMax),
  },
});
export const GitCommitEvaluated = defineEvent({
  type: "GitCommitEvaluated",
  fields: { health: Health, reason: text(lineCharsMax) },
});

/** The receipt of the oldest status that was due. With `isDone` it is not sent again. `fault` is empty if it has arrived. */
export const GitStatusReported = defineEvent({
  type: "GitStatusReported",
  fields: { commit: CommitId, state: StatusState, isDone: Schema.Boolean, fault: text(lineCharsMax) },
});

export const gitSourceEvents = [
  GitSourceSet,
  GitSourceRestored,
  GitSourceRemoved,
  GitSourceSuspended,
  GitSourceResumed,
  GitFetchFailed,
  GitFetchRecovered,
  GitCommitRefused,
  GitCommitGated,
  GitVolumesAtStake,
  GitFilesMerged,
  GitCommitApproved,
  GitCommitApplied,
  GitCommitEvaluated,
  GitStatusReported,
];
export type GitSourceEvent = EventOf<(typeof gitSourceEvents)[number]>;
