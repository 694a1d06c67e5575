/**
 * Decides the commands about git sources, except the apply of a commit (apply-commit.ts). Each rule checks in the order in which it is
 * written, and the first refusal wins. `nothing` accepts a command without an event.
 *
 * - People set, remove, suspend and resume a source, and approve a commit. Their rules first refuse a person whose access is revoked.
 *   Only operators of the whole cluster may set and remove; a tenant's people may do the rest, for their tenant's sources (commands.ts).
 * - The leader records refused commits, fetches, statuses and health, and ends suspensions. Its rules write only what is new, so a source
 *   that is idle, or fails in the same way again, writes nothing.
 *
 * A source works on the access of its sponsor: the person who last set it. The source stops when that access ends.
 */
import { actorRefusal, operatorOf } from "../../cluster/cluster/access.ts";
import { loginActorRefusal } from "../../identity/operator/decide.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { OwnerRemoved } from "../ownership/events.ts";
import { ownerships } from "../ownership/state.ts";
import { findUnchanged } from "./apply-commit.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { cutLine } from "./lines.ts";
import { evaluateCommit, settingsFault, sponsorFault } from "./progress.ts";
import { resolveSpec } from "../../old-data/source-pruning.ts";
import type { SourceSpec } from "./spec.ts";
import { movedTokenRefusal, validateSpec } from "./spec-rules.ts";
import { actorOf, gitSources, noSource, type GitSource } from "./state.ts";
import { someOf } from "../../kernel/text/some-of.ts";

type SourceRule<C> = (world: World, source: GitSource, command: C, context: DecideContext) => Decision;

export const gitSourceRules = [
  commands.SetGitSource.decidedBy((world, { id, spec }, context) => decideSet(world, id, spec, context)),
  commands.RemoveGitSource.decidedBy(withSource(decideRemove)),
  commands.SuspendGitSource.decidedBy(withSource(decideSuspend)),
  commands.ResumeGitSource.decidedBy(withSource(decideResume)),
  commands.ApproveGitCommit.decidedBy(withSource(decideApprove)),
  commands.RefuseGitCommit.decidedBy(decideRefuseCommit),
  commands.RecordGitFetch.decidedBy(decideRecordFetch),
  commands.RecordGitStatus.decidedBy(decideRecordStatus),
  commands.EvaluateGitCommit.decidedBy(decideEvaluate),
  commands.EndGitSuspension.decidedBy(decideEndSuspension),
];

/** The source, or `not_found`. A tenant's people get the same refusal for a source that is not their tenant's. */
export function findSource(world: World, caller: Pick<Identity, "name">, name: string): GitSource | Rejection {
  const source = world.get(gitSources, name);
  return source !== undefined && sees(caller, source.row.spec.tenant) ? source : noSource(name);
}

/** Wraps the rule of a person's command about an existing source. Refuses a revoked person, and then a source that they cannot see. */
function withSource<C extends { readonly id: string }>(rule: SourceRule<C>) {
  return (world: World, command: C, context: DecideContext): Decision => {
    const source = actorRefusal(world, context) ?? findSource(world, context.actor, command.id);
    return "rejected" in source ? source : rule(world, source, command, context);
  };
}

/** Adds a source or changes its settings. The caller becomes the sponsor, so the same settings from another person are a change. */
function decideSet(world: World, id: string, spec: SourceSpec, context: DecideContext): Decision {
  // Both refusals are about the caller: their access is revoked, or they came by `aether login` (`forbidden`).
  const callerRefusal =
    actorRefusal(world, context) ?? loginActorRefusal(context, "set up a git source, which would outlast the login");
  if (callerRefusal !== null) return callerRefusal;

  const existing = world.get(gitSources, id)?.row;
  const settingsRefusal = validateSettings(world, spec, existing?.spec);
  if (settingsRefusal !== null) return settingsRefusal;
  if (existing === undefined && world.count(gitSources) >= commands.sourcesMax)
    return reject("too_large", `a cluster has at most ${commands.sourcesMax} git sources`, "one source can read several paths");
  // The tenant is part of the name under which a source owns objects. These would be left to an owner that no longer exists.
  if (existing !== undefined && existing.spec.tenant !== spec.tenant)
    return reject("conflict", `the tenant of git source ${id} cannot change`, "remove the source, which removes no object");

  // `issue` counts the times that the name was added as an operator. Bootstrap's certificates have the issue 0, and at first no row.
  const sponsor = { name: context.actor.name, issue: operatorOf(world, context.actor.name)?.issue ?? 0 };
  const isUnchanged = existing !== undefined && isSameJson([resolveSpec(world, existing), existing.sponsor], [spec, sponsor]);
  if (isUnchanged) return nothing;
  return { events: [events.GitSourceSet.of(id, { spec, issue: sponsor.issue })] };
}

/** Checks the settings by themselves, then against the previous ones, then against the cluster. */
function validateSettings(world: World, spec: SourceSpec, previous: SourceSpec | undefined): Rejection | null {
  const contradiction = validateSpec(spec);
  if (contradiction !== null) return contradiction;
  const movedToken = previous === undefined ? null : movedTokenRefusal(previous, spec);
  if (movedToken !== null) return movedToken;
  // The faults are a file:// address in a cluster that is not local, and a tenant that does not exist.
  const fault = settingsFault(world, spec);
  return fault === null ? null : reject("conflict", fault, "see: aether git add --help");
}

/** The source's objects stay, and lose their owner. */
function decideRemove(world: World, { id, row }: GitSource): Decision {
  const owned = world.by(ownerships, "owner", actorOf(id, row.spec).name);
  return { events: [events.GitSourceRemoved.of(id, {}), ...owned.map((ownership) => OwnerRemoved.of(ownership.id, {}))] };
}

/** A new suspension replaces the present one. Without `forMs` it lasts until somebody resumes the source. */
function decideSuspend(
  _world: World,
  source: GitSource,
  { id, reason, forMs }: typeof commands.SuspendGitSource.Type,
  context: DecideContext,
): Decision {
  const until = forMs === undefined ? null : context.at + forMs;
  return suspensionRefusal(source, context) ?? { events: [events.GitSourceSuspended.of(id, { reason, until })] };
}

/**
 * Ends a suspension, if there is one. A source may also have stopped for lack of a sponsor: their access has ended, or the source has come
 * from a backup. Then the source is set again with the caller as its sponsor, and every refusal of `decideSet` applies.
 */
function decideResume(
  world: World,
  source: GitSource,
  { id }: typeof commands.ResumeGitSource.Type,
  context: DecideContext,
): Decision {
  const resumed = source.row.suspended === null ? [] : [events.GitSourceResumed.of(id, {})];
  const whyNoSponsor = sponsorFault(world, source.row, context.at);
  if (whyNoSponsor === null) return suspensionRefusal(source, context) ?? { events: resumed };

  // A tenant's people may not set a source, so they cannot become its sponsor.
  if (tenantOf(context.actor) !== undefined)
    return reject("forbidden", `git source ${id} has stopped: ${whyNoSponsor}`, "ask an operator of the whole cluster");
  const sponsored = decideSet(world, id, resolveSpec(world, source.row), context);
  if ("rejected" in sponsored) return sponsored;
  return { events: [...sponsored.events, ...resumed] };
}

/** A tenant's people cannot lift or replace a suspension that an operator of the whole cluster has ordered. */
function suspensionRefusal({ id, row: { suspended } }: GitSource, { actor }: DecideContext): Rejection | null {
  if (suspended === null) return null;
  const isCallerOfTenant = tenantOf(actor) !== undefined;
  const isOrderedByCluster = tenantOf({ name: suspended.by }) === undefined;
  if (!isCallerOfTenant || !isOrderedByCluster) return null;
  return reject("forbidden", `an operator of the cluster has suspended git source ${id}`, `ask ${suspended.by}`);
}

/** Approves the commit that waits at the gate. The digest proves that the person means the plan that waits now. */
function decideApprove(_world: World, source: GitSource, command: typeof commands.ApproveGitCommit.Type): Decision {
  const { id, digest, confirmVolumes } = command;
  const hint = `see: aether git status ${id}`;
  // A commit that is blocked by faults has no gate, and cannot be approved.
  const gate = source.row.blocked?.gate ?? null;
  if (gate === null) return reject("conflict", `no commit of git source ${id} waits for approval`, hint);
  if (gate.digest !== digest) return reject("stale", `the plan that waits is no longer ${digest}`, hint);
  if (gate.approvedBy !== null) return nothing;
  return unnamedVolumesRefusal(gate.volumes, confirmVolumes) ?? { events: [events.GitCommitApproved.of(id, { digest })] };
}

/**
 * An approval must name each volume whose data is at stake, and may name more. The digest alone is no consent to a volume: a script
 * may fetch the digest by itself, and nobody has read the list then.
 */
function unnamedVolumesRefusal(atStake: readonly string[] = [], confirmed: readonly string[] = []): Rejection | null {
  const named = new Set(confirmed);
  const unnamed = atStake.filter((volume) => !named.has(volume));
  if (unnamed.length === 0) return null;
  return reject(
    "conflict",
    `data is at stake: the approval does not name ${someOf(unnamed, 10)}`,
    "approve it with aether git approve, or in the dashboard (in the API: confirmVolumes, with the ids of waiting.volumes)",
  );
}

/** Records the faults of a commit that the leader has read. */
function decideRefuseCommit(world: World, command: typeof commands.RefuseGitCommit.Type, context: DecideContext): Decision {
  // The command is `stale` if the source is gone, suspended or stopped, or if its settings or applied commit have changed since the reading.
  const source = findUnchanged(world, command, context.at);
  if ("rejected" in source) return source;
  const { id, commit, faults } = command;
  const { blocked } = source.row;
  const isRecorded = blocked !== null && blocked.commit.id === commit.id && isSameJson(blocked.faults, faults);
  if (isRecorded) return nothing;
  return { events: [events.GitCommitRefused.of(id, { commit, faults })] };
}

/** Records that fetches fail, fail differently, or work again. `fault` is empty after a fetch that has worked. */
function decideRecordFetch(world: World, { id, revision, fault }: typeof commands.RecordGitFetch.Type): Decision {
  const row = world.get(gitSources, id)?.row;
  // A fetch with another revision of the settings says nothing about the present ones.
  if (row === undefined || row.revision !== revision) return nothing;
  const recordedFault = row.fetchFault?.text ?? "";
  if (fault === recordedFault) return nothing;
  if (fault === "") return { events: [events.GitFetchRecovered.of(id, {})] };
  return { events: [events.GitFetchFailed.of(id, { fault })] };
}

/** The receipt for a commit status that the leader has sent to the forge. Without `isDone`, the leader will send the status again. */
function decideRecordStatus(world: World, command: typeof commands.RecordGitStatus.Type): Decision {
  const { id, commit, state, isDone, fault } = command;
  const row = world.get(gitSources, id)?.row;
  if (row === undefined) return nothing;
  // The leader sends the queued statuses in order, so only a receipt for the oldest counts.
  const oldest = row.statuses[0];
  if (oldest?.commit !== commit || oldest.state !== state) return nothing;
  const isSameFailure = !isDone && row.statusFault?.text === fault;
  if (isSameFailure) return nothing;
  return { events: [events.GitStatusReported.of(id, { commit, state, isDone, fault })] };
}

/** Records that the applied commit has become healthy or has failed. A return to "pending", or a new reason alone, is not recorded. */
function decideEvaluate(world: World, { id }: typeof commands.EvaluateGitCommit.Type, context: DecideContext): Decision {
  const source = world.get(gitSources, id);
  const applied = source?.row.applied ?? null;
  if (source === undefined || applied === null) return nothing;
  const { health, reason } = evaluateCommit(world, source, applied, context.at);
  if (health === "pending" || health === applied.health) return nothing;
  return { events: [events.GitCommitEvaluated.of(id, { health, reason: cutLine(reason) })] };
}

/** Resumes a source whose suspension has run out. */
function decideEndSuspension(world: World, { id }: typeof commands.EndGitSuspension.Type, context: DecideContext): Decision {
  const endsAtMs = world.get(gitSources, id)?.row.suspended?.until ?? null;
  if (endsAtMs === null || context.at < endsAtMs) return nothing;
  return { events: [events.GitSourceResumed.of(id, {})] };
}
