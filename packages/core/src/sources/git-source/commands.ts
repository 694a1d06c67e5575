import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { between, Index, listOf, matching, text } from "../../kernel/fields.ts";
import { consentFields } from "../../cluster/consent/commands.ts";
import { Sealed, SecretPath } from "../../workloads/secret/events.ts";
import { projectSecretsMax } from "../../workloads/secret/names.ts";
import { Digest, Name } from "../../workloads/spec/spec.ts";
import { objectsMax } from "../apply/commands.ts";
import { DeclaredObject, ObjectId } from "../object/object.ts";
import { Commit, CommitId, Fault, Faults, lineCharsMax, Lines, MergedFiles, Pins, PlanDigest, StatusState } from "./events.ts";
import { SourceSpec } from "./spec.ts";

const optional = Schema.optionalKey;
/** Members connect to what a source names, so no tenant chooses it. */
const operator = { roles: ["operator"], id: Name } as const;
const people = { ...operator, tenants: "own" } as const;
const member = { roles: ["member"], id: Name } as const;

export const sourcesMax = 64;
export const commitSecretsMax = projectSecretsMax;

export const SetGitSource = defineCommand({ ...operator, type: "SetGitSource", fields: { spec: SourceSpec } });
/** Its objects stay, without an owner. */
export const RemoveGitSource = defineCommand({ ...operator, type: "RemoveGitSource", fields: {} });

export const suspendFields = {
  reason: matching(/^(?=.*\S).{1,300}$/, "a reason of 1 to 300 characters, in one line"),
  forMs: optional(between(1_000, 366 * 86_400_000)),
};
export const SuspendGitSource = defineCommand({ ...people, type: "SuspendGitSource", fields: suspendFields });
export const ResumeGitSource = defineCommand({ ...people, type: "ResumeGitSource", fields: {} });
export const ApproveGitCommit = defineCommand({
  ...people,
  type: "ApproveGitCommit",
  fields: { digest: PlanDigest, ...consentFields },
});

/** `project`: the application whose Compose project has the value, which then goes with a release. */
const CommitSecret = Schema.Struct({ path: SecretPath, sealed: Sealed, project: Schema.optionalKey(Schema.String) });
export type CommitSecret = typeof CommitSecret.Type;

/** Whether an object or a secret, as KIND/NAME, differs from what the commit `base` has. */
const Comparison = Schema.Struct({ id: text(300), isChanged: Schema.Boolean });
export type Comparison = typeof Comparison.Type;

/** Another source of the same branch. `objects`: those that the commit has moved into its paths. */
const Neighbour = Schema.Struct({ source: Name, objects: listOf(ObjectId, objectsMax), hasFaults: Schema.Boolean });
export type Neighbour = typeof Neighbour.Type;

/** The commit no longer declares the object, and a file that was skipped as another tool's has its name. */
const Mention = Schema.Struct({ object: ObjectId, file: text(lineCharsMax) });
export type Mention = typeof Mention.Type;

const ComposeProject = Schema.Struct({
  application: Name,
  /** Those laid over the file that the source names. */
  mergedFiles: MergedFiles,
  /** A line for each folder whose files are not uploaded. */
  emptyStarts: Lines,
  /** A line for each change of a route or a running service that the applied commit would make too, so that no commit has asked for it. */
  sensitiveChanges: Lines,
});
export type ComposeProject = typeof ComposeProject.Type;

/** `revision`: of the settings with which the commit was read. `base`: the commit that was applied then. */
const read = { revision: Index, base: Schema.NullOr(CommitId), commit: Commit };

/**
 * The leader submits it under the source's own name, which no certificate has. With `uploads`, which count as artifacts, a plan that could
 * be applied is not. Answer: `CommitAnswer`.
 */
export const ApplyGitCommit = defineCommand({
  ...people,
  type: "ApplyGitCommit",
  fields: {
    ...read,
    /** False: `base` is not in its history. */
    descends: Schema.Boolean,
    objects: listOf(DeclaredObject, objectsMax),
    secrets: listOf(CommitSecret, commitSecretsMax),
    sinceBase: optional(listOf(Comparison, objectsMax + commitSecretsMax)),
    neighbours: optional(listOf(Neighbour, sourcesMax)),
    mentions: optional(listOf(Mention, objectsMax)),
    projects: optional(listOf(ComposeProject, objectsMax)),
    pins: Pins,
    notes: Lines,
    uploads: listOf(Digest, objectsMax),
  },
});
export const RefuseGitCommit = defineCommand({ ...member, type: "RefuseGitCommit", fields: { ...read, faults: Faults } });
/** `fault` is empty after a fetch that has worked. */
export const RecordGitFetch = defineCommand({ ...member, type: "RecordGitFetch", fields: { revision: Index, fault: Fault } });
export const RecordGitStatus = defineCommand({
  ...member,
  type: "RecordGitStatus",
  fields: { commit: CommitId, state: StatusState, isDone: Schema.Boolean, fault: Fault },
});
export const EvaluateGitCommit = defineCommand({ ...member, type: "EvaluateGitCommit", fields: {} });
export const EndGitSuspension = defineCommand({ ...member, type: "EndGitSuspension", fields: {} });
