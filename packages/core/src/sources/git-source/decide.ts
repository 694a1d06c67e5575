/** The rules of git sources, but for the apply of a commit (apply-commit.ts). */
import { actorRefusal, operatorOf } from "../../cluster/cluster/access.ts";
import { loginActorRefusal } from "../../identity/operator/decide.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { someOf } from "../../monitoring/alert/names.ts";
import { OwnerRemoved } from "../ownership/events.ts";
import { ownerships } from "../ownership/state.ts";
import { findUnchanged } from "./apply-commit.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { cutLine } from "./lines.ts";
import { evaluateCommit, settingsFault, sponsorFault } from "./progress.ts";
import { transportOf, type SourceSpec } from "./spec.ts";
import { actorOf, gitSources, noSource, type GitSource } from "./state.ts";

export function findSource(world: World, caller: Pick<Identity, "name">, name: string): GitSource | Rejection {
  const source = world.get(gitSources, name);
  return source !== undefined && sees(caller, source.row.spec.tenant) ? source : noSource(name);
}

/** A rule of a person's command, for a source that they may see. */
const ofSource =
  <C extends { readonly id: string }>(
    decide: (world: World, source: GitSource, command: C, context: DecideContext) => Decision,
  ) =>
  (world: World, command: C, context: DecideContext): Decision => {
    const source = actorRefusal(world, context) ?? findSource(world, context.actor, command.id);
    return "rejected" in source ? source : decide(world, source, command, context);
  };

/** Why these settings do not fit each other, or null. The command asks too, before it stores any credential. */
export function validateSpec({ url, token, user, sshKey, knownHosts, tenant, registries, forge }: SourceSpec): Rejection | null {
  const transport = transportOf(url);
  if (transport === "ssh" && (sshKey === undefined || knownHosts === undefined))
    return reject("invalid", "ssh needs a private key, and the server's public keys", "give --ssh-key and --known-hosts");
  if (transport !== "ssh" && (sshKey ?? knownHosts) !== undefined)
    return reject(
      "invalid",
      "--ssh-key and --known-hosts are for an ssh address",
      "write it as git@HOST:PATH, or leave them out",
    );
  if (transport !== "http" && (token ?? user) !== undefined)
    return reject("invalid", "--token and --user are for an https address", "for commit statuses, give --forge-token");
  if (registries !== undefined && tenant === undefined)
    return reject("invalid", "--registry is for a tenant's source", "leave it out: other sources may ask any registry");
  if (forge !== undefined && !/\/\/[^/]+\/[^/]+\/[^/]+/.test(forge.url))
    return reject("invalid", "the forge's address names no repository", "write --forge-url https://HOST/OWNER/REPOSITORY");
  return null;
}

/**
 * A token stays with its server. Its secret is set apart from the settings, so a new value under the same name would reach the old server
 * first: another server needs another secret.
 */
export function movedTokenRefusal(before: SourceSpec, after: SourceSpec): Rejection | null {
  type Server = Pick<SourceSpec, "url" | "token"> | undefined;
  const isMoved = (from: Server, to: Server): boolean =>
    from?.token !== undefined && from.token === to?.token && URL.parse(from.url)?.origin !== URL.parse(to.url)?.origin;
  const refusal = (url: string, token: string, unset: string) =>
    reject(
      "invalid",
      `--${url} names another server, which would get the old token`,
      `give --${token} @FILE, or a reference to another secret; to keep the reference, first: --unset ${unset}`,
    );
  if (isMoved(before, after)) return refusal("url", "token", "token");
  return isMoved(before.forge, after.forge) ? refusal("forge-url", "forge-token", "forge") : null;
}

function decideSet(world: World, id: string, spec: SourceSpec, context: DecideContext): Decision {
  const fault = settingsFault(world, spec);
  const row = world.get(gitSources, id)?.row;
  const refusal =
    actorRefusal(world, context) ??
    loginActorRefusal(context, "set up a git source, which would outlast the login") ??
    validateSpec(spec) ??
    (row && movedTokenRefusal(row.spec, spec)) ??
    (fault === null ? null : reject("conflict", fault, "see: aether git add --help"));
  if (refusal !== null) return refusal;
  if (row === undefined && world.count(gitSources) >= commands.sourcesMax)
    return reject("too_large", `a cluster has at most ${commands.sourcesMax} git sources`, "one source can read several paths");
  // Its objects would be left to an owner that no longer exists.
  if (row !== undefined && row.spec.tenant !== spec.tenant)
    return reject("conflict", `the tenant of git source ${id} cannot change`, "remove the source, which removes no object");
  const sponsor = { name: context.actor.name, issue: operatorOf(world, context.actor.name)?.issue ?? 0 };
  if (isSameJson([row?.spec, row?.sponsor], [spec, sponsor])) return nothing;
  return { events: [events.GitSourceSet.of(id, { spec, issue: sponsor.issue })] };
}

/** A tenant's people cannot lift or shorten what an operator of the cluster has ordered. */
function suspensionRefusal({ id, row: { suspended } }: GitSource, { actor }: DecideContext): Rejection | null {
  if (suspended === null || tenantOf(actor) === undefined || tenantOf({ name: suspended.by }) !== undefined) return null;
  return reject("forbidden", `an operator of the cluster has suspended git source ${id}`, `ask ${suspended.by}`);
}

const ofPeople = [
  commands.SetGitSource.decidedBy((world, { id, spec }, context) => decideSet(world, id, spec, context)),
  commands.RemoveGitSource.decidedBy(
    ofSource((world, { id, row }) => {
      const owned = world.by(ownerships, "owner", actorOf(id, row.spec).name);
      return { events: [events.GitSourceRemoved.of(id, {}), ...owned.map((each) => OwnerRemoved.of(each.id, {}))] };
    }),
  ),
  commands.SuspendGitSource.decidedBy(
    ofSource((_world, source, { id, reason, forMs }, context) => {
      const until = forMs === undefined ? null : context.at + forMs;
      return suspensionRefusal(source, context) ?? { events: [events.GitSourceSuspended.of(id, { reason, until })] };
    }),
  ),
  commands.ResumeGitSource.decidedBy(
    ofSource((world, source, { id }, context) => {
      const resumed = source.row.suspended === null ? [] : [events.GitSourceResumed.of(id, {})];
      const lapse = sponsorFault(world, source.row, context.at);
      if (lapse === null) return suspensionRefusal(source, context) ?? { events: resumed };
      if (tenantOf(context.actor) !== undefined)
        return reject("forbidden", `git source ${id} has stopped: ${lapse}`, "ask an operator of the whole cluster");
      const set = decideSet(world, id, source.row.spec, context);
      return "rejected" in set ? set : { events: [...set.events, ...resumed] };
    }),
  ),
  commands.ApproveGitCommit.decidedBy(
    ofSource((_world, { row: { blocked } }, { id, digest, confirmVolumes }) => {
      const hint = `see: aether git status ${id}`;
      if (blocked?.gate == null) return reject("conflict", `no commit of git source ${id} waits for approval`, hint);
      if (blocked.gate.digest !== digest) return reject("stale", `the plan that waits is no longer ${digest}`, hint);
      if (blocked.gate.approvedBy !== null) return nothing;
      const refusal = unnamedVolumesRefusal(blocked.gate.volumes, confirmVolumes);
      return refusal ?? { events: [events.GitCommitApproved.of(id, { digest })] };
    }),
  ),
];

/** The digest alone is no consent to a volume: a client of 0.6.0 fetches it for `--yes`, and nobody has read the list then. */
function unnamedVolumesRefusal(volumes: readonly string[] = [], confirmed: readonly string[] = []): Rejection | null {
  const named = new Set(confirmed);
  const unnamed = volumes.filter((volume) => !named.has(volume));
  if (unnamed.length === 0) return null;
  return reject(
    "conflict",
    `data is at stake: the approval does not name ${someOf(unnamed, 10)}`,
    "approve it with aether 0.7.0 or later, or in the dashboard (in the API: confirmVolumes, with the ids of waiting.volumes)",
  );
}

/** Each writes only what is new, so a source that is idle, or fails in the same way, writes nothing. */
const ofLeader = [
  commands.RefuseGitCommit.decidedBy((world, command, { at }) => {
    const source = findUnchanged(world, command, at);
    const { id, commit, faults } = command;
    if ("rejected" in source) return source;
    const { blocked } = source.row;
    if (blocked?.commit.id === commit.id && isSameJson(blocked.faults, faults)) return nothing;
    return { events: [events.GitCommitRefused.of(id, { commit, faults })] };
  }),
  commands.RecordGitFetch.decidedBy((world, { id, revision, fault }) => {
    const row = world.get(gitSources, id)?.row;
    if (row?.revision !== revision || (row.fetchFault?.text ?? "") === fault) return nothing;
    return { events: [fault === "" ? events.GitFetchRecovered.of(id, {}) : events.GitFetchFailed.of(id, { fault })] };
  }),
  commands.RecordGitStatus.decidedBy((world, { id, commit, state, isDone, fault }) => {
    const row = world.get(gitSources, id)?.row;
    const due = row?.statuses[0];
    if (due?.commit !== commit || due.state !== state || (!isDone && row?.statusFault?.text === fault)) return nothing;
    return { events: [events.GitStatusReported.of(id, { commit, state, isDone, fault })] };
  }),
  commands.EvaluateGitCommit.decidedBy((world, { id }, { at }) => {
    const source = world.get(gitSources, id);
    if (source?.row.applied == null) return nothing;
    const { health, reason } = evaluateCommit(world, source, source.row.applied, at);
    if (health === "pending" || health === source.row.applied.health) return nothing;
    return { events: [events.GitCommitEvaluated.of(id, { health, reason: cutLine(reason) })] };
  }),
  commands.EndGitSuspension.decidedBy((world, { id }, { at }) =>
    at >= (world.get(gitSources, id)?.row.suspended?.until ?? Infinity)
      ? { events: [events.GitSourceResumed.of(id, {})] }
      : nothing,
  ),
];

export const gitSourceRules = [...ofPeople, ...ofLeader];
