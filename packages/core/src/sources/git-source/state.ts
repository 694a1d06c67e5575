/** A git source: a branch or tag whose commits the leader applies (docs/internals/sources.md). */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { foreignEvent, type EventContext, type Identity } from "../../kernel/event.ts";
import { qualified } from "../../kernel/tenancy.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import type { Commit, Faults, GitCommitApplied, GitSourceEvent, Pin, StatusState, Summary } from "./events.ts";
import type { SourceSpec } from "./spec.ts";

export interface AppliedCommit {
  readonly commit: Commit;
  readonly pins: readonly Pin[];
  /** Of its first apply, as are `at` and `index`. */
  readonly plan: Summary;
  readonly at: number;
  readonly index: number;
  /** When it last changed something: a correction of drift counts. */
  readonly changedAt: number;
  readonly deployments: readonly string[];
  readonly workloads: readonly string[];
  readonly health: "pending" | "healthy" | "failed";
  readonly reason: string;
}

/** The newest commit, while it is not applied. It has `faults` or a `gate`. */
export interface BlockedCommit {
  readonly commit: Commit;
  readonly since: number;
  readonly faults: Faults;
  readonly gate: {
    readonly pins: readonly Pin[];
    readonly plan: Summary;
    readonly reasons: readonly string[];
    readonly digest: string;
    /** The ids that the approval must name. Absent if there are none. */
    readonly volumes?: readonly string[];
    readonly approvedBy: string | null;
  } | null;
}

/** A commit status that the forge does not have yet. The event that caused it is its intent. */
export interface DueStatus {
  readonly commit: string;
  readonly state: StatusState;
  readonly description: string;
}

type Since = { readonly text: string; readonly since: number };

export interface GitSourceRow {
  readonly spec: SourceSpec;
  /** The index of the entry that last set it. */
  readonly revision: number;
  /** The person on whose access it works. Null from a restore until somebody resumes it. */
  readonly sponsor: { readonly name: string; readonly issue: number } | null;
  readonly suspended: { readonly by: string; readonly at: number; readonly reason: string; readonly until: number | null } | null;
  /** The id of the commit that the next one must descend from. After a restore it has no `applied`. */
  readonly base: string | null;
  readonly applied: AppliedCommit | null;
  readonly blocked: BlockedCommit | null;
  /** Settings that shape the plan have changed since `applied`. */
  readonly isOutdated: boolean;
  /** No commit has been applied since a restore. */
  readonly isRestored: boolean;
  /** The files that no path names, and that the applied commit's Compose projects were read with. */
  readonly mergedFiles?: readonly string[];
  readonly fetchFault: Since | null;
  /** Oldest first. */
  readonly statuses: readonly DueStatus[];
  readonly statusFault: Since | null;
}
export type GitSource = Stored<GitSourceRow>;

export const gitSources: Table<GitSourceRow, "tenant" | "webhook"> = {
  name: "git-source",
  indexes: {
    tenant: ({ spec }) => (spec.tenant === undefined ? [] : [spec.tenant]),
    webhook: ({ spec }) => (spec.webhookSecret === undefined ? [] : [""]),
  },
  due: ({ suspended }) => suspended?.until ?? null,
};

/** On the members' port for agents; the source's name follows. */
export const webhookPath = "/v1/git-webhooks/";

/** The name under which it acts, which is also that of the owner of its objects. No person's name has a colon. */
export const actorOf = (name: string, { tenant }: SourceSpec): Identity => ({
  name: qualified(`git:${name}`, tenant),
  role: "operator",
});

export function findSourceOf(world: World, owner: string): GitSource | undefined {
  const source = world.get(gitSources, /^git:([^@]+)/.exec(owner)?.[1] ?? "");
  return source !== undefined && actorOf(source.id, source.row.spec).name === owner ? source : undefined;
}

export const noSource = (name: string): Rejection =>
  reject("not_found", `there is no git source ${name.slice(0, 64)}`, "see: aether git list");

/** How the reason of a suspension begins that a restore has ordered. */
export const restoreReasonStart = "a restore has changed";

const statusesMax = 16;

export const freshSource = {
  revision: 0,
  sponsor: null,
  suspended: null,
  base: null,
  applied: null,
  blocked: null,
  isOutdated: false,
  isRestored: false,
  fetchFault: null,
  statuses: [],
  statusFault: null,
} as const;

export function evolveGitSource(
  row: GitSourceRow | undefined,
  event: GitSourceEvent,
  context: EventContext,
): GitSourceRow | undefined {
  const { actor, at, index } = context;
  if (event.type === "GitSourceSet") return withSpec(row, event.spec, { name: actor.name, issue: event.issue }, index);
  if (event.type === "GitSourceRestored") {
    const suspended = { by: actor.name, at, reason: "it has come from a backup", until: null };
    return { ...freshSource, spec: event.spec, revision: index, suspended, base: event.commit, isRestored: true };
  }
  if (row === undefined) throw new Error(`${event.type} of git source ${event.id}, which does not exist`);
  switch (event.type) {
    case "GitSourceRemoved":
      return undefined;
    case "GitSourceSuspended":
      return { ...row, suspended: { by: actor.name, at, reason: event.reason, until: event.until } };
    case "GitSourceResumed":
      return { ...row, suspended: null };
    case "GitFetchFailed":
      return { ...row, fetchFault: { text: event.fault, since: row.fetchFault?.since ?? at } };
    case "GitFetchRecovered":
      return { ...row, fetchFault: null };
    case "GitCommitRefused":
      return withBlocked(row, { commit: event.commit, since: at, faults: event.faults, gate: null });
    case "GitCommitGated": {
      const { commit, pins, plan, reasons, digest } = event;
      return withBlocked(row, { commit, since: at, faults: [], gate: { pins, plan, reasons, digest, approvedBy: null } });
    }
    case "GitVolumesAtStake":
      return withGate(row, event.id, { volumes: event.volumes });
    case "GitFilesMerged":
      return { ...row, mergedFiles: event.files };
    case "GitCommitApproved":
      return withGate(row, event.id, { approvedBy: actor.name });
    case "GitCommitApplied":
      return withApplied(row, event, context);
    case "GitCommitEvaluated": {
      if (row.applied === null) throw new Error(`git source ${event.id} has applied no commit`);
      const applied = { ...row.applied, health: event.health, reason: event.reason };
      return withStatuses({ ...row, applied }, applied.health === row.applied.health ? [] : [statusOf(applied)]);
    }
    case "GitStatusReported":
      return {
        ...row,
        statuses: row.statuses.slice(event.isDone ? 1 : 0),
        statusFault: event.fault === "" ? null : { text: event.fault, since: row.statusFault?.since ?? at },
      };
    default:
      throw foreignEvent("git-source", event);
  }
}

const planInputs = ({ paths, stage, appName, prune, drift }: SourceSpec) => [paths, stage ?? null, appName ?? null, prune, drift];

function withSpec(row: GitSourceRow | undefined, spec: SourceSpec, sponsor: GitSourceRow["sponsor"], revision: number) {
  if (row === undefined) return { ...freshSource, spec, sponsor, revision };
  const isOutdated = row.isOutdated || !isSameJson(planInputs(row.spec), planInputs(spec));
  const statuses = row.spec.forge?.url === spec.forge?.url ? row.statuses : [];
  return { ...row, spec, sponsor, revision, isOutdated, statuses, statusFault: null };
}

/** A repository may be public, so a description says nothing of the cluster, unless the source has `forge.logs` (status-lines.ts). */
function statusOf({ commit: { id: commit }, health }: AppliedCommit): DueStatus {
  if (health === "pending") return { commit, state: "pending", description: "Applied; not healthy yet" };
  return health === "healthy"
    ? { commit, state: "success", description: "Applied and healthy" }
    : { commit, state: "failure", description: "Applied, but not healthy or rolled back; see aether git status" };
}

const superseded = (commit: Commit | undefined, by: Commit): readonly DueStatus[] =>
  commit === undefined || commit.id === by.id
    ? []
    : [{ commit: commit.id, state: "superseded", description: `Superseded by ${by.id.slice(0, 12)}` }];

const gatedCommit = ({ blocked }: GitSourceRow): Commit | undefined => (blocked?.gate == null ? undefined : blocked.commit);

const withStatuses = (row: GitSourceRow, added: readonly DueStatus[]): GitSourceRow =>
  row.spec.forge === undefined ? row : { ...row, statuses: [...row.statuses, ...added].slice(-statusesMax) };

export const awaitsApprovalText = "Waits for approval; see aether git status";

function withBlocked(row: GitSourceRow, blocked: BlockedCommit): GitSourceRow {
  const { commit, gate } = blocked;
  if (row.blocked?.commit.id === commit.id && (row.blocked.gate === null) === (gate === null))
    return { ...row, blocked: { ...blocked, since: row.blocked.since } };
  const status: DueStatus =
    gate === null
      ? { commit: commit.id, state: "failure", description: "Refused, nothing was changed; see aether git status" }
      : { commit: commit.id, state: "pending", description: awaitsApprovalText };
  return withStatuses({ ...row, blocked }, [...superseded(gatedCommit(row), commit), status]);
}

function withGate(row: GitSourceRow, id: string, changes: Partial<NonNullable<BlockedCommit["gate"]>>): GitSourceRow {
  if (row.blocked?.gate == null) throw new Error(`no commit of git source ${id} waits for approval`);
  return { ...row, blocked: { ...row.blocked, gate: { ...row.blocked.gate, ...changes } } };
}

function withApplied(row: GitSourceRow, event: typeof GitCommitApplied.Type, { at, index }: EventContext): GitSourceRow {
  const { commit, pins, plan, deployments, workloads } = event;
  const same = row.applied?.commit.id === commit.id ? row.applied : undefined;
  const start = { plan, at, index, changedAt: at, health: "pending", reason: "" } as const;
  const again = plan.count > 0 && ({ changedAt: at, health: "pending", reason: "" } as const);
  const summary = { ...(same ?? start).plan, unlisted: plan.unlisted };
  const applied: AppliedCommit = { ...start, ...same, ...again, plan: summary, commit, pins, deployments, workloads };
  const isKnown = same?.health === applied.health && row.blocked?.commit.id !== commit.id;
  return withStatuses({ ...row, base: commit.id, applied, blocked: null, isOutdated: false, isRestored: false }, [
    ...superseded(row.applied?.health === "pending" ? row.applied.commit : undefined, commit),
    ...superseded(gatedCommit(row), commit),
    ...(isKnown ? [] : [statusOf(applied)]),
  ]);
}
