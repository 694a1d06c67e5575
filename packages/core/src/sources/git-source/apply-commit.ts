/**
 * `ApplyGitCommit`: a commit's secrets, its objects and the event that says so are one entry, or none is written. So whichever leader
 * reads a commit, and however often, it is applied once.
 */
import { deploymentId, serviceOf } from "../../delivery/release/release.ts";
import { services } from "../../delivery/application/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type CommandType, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import { DraftWorld } from "../../kernel/draft-world.ts";
import { entryBytesMax, type DomainEvent } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { Table, World } from "../../kernel/world.ts";
import { SetSecret } from "../../workloads/secret/commands.ts";
import { chooseReaction } from "../../workloads/secret/restart-on-change.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { jsonBytes } from "../../workloads/spec/rules.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { Attempt } from "../apply/attempt.ts";
import { planObjects, type Planned } from "../apply/plan.ts";
import type { PlanFault } from "../apply/shapes.ts";
import { liveServices, wantedRelease } from "../object/application.ts";
import { readVisible } from "../object/kinds.ts";
import { idOf, type DeclaredObject } from "../object/object.ts";
import { OwnerRemoved, OwnerSet } from "../ownership/events.ts";
import { ownerships } from "../ownership/state.ts";
import { ApplyGitCommit } from "./commands.ts";
import { GitCommitApplied, GitCommitGated, listedMax, watchedMax, type Summary } from "./events.ts";
import { findGate, noteStakes } from "./gate.ts";
import { cutLines } from "./lines.ts";
import { driftOf, findHeld, isFollowing, needsReapply } from "./progress.ts";
import { actorOf, gitSources, noSource, type GitSource } from "./state.ts";

type Apply = typeof ApplyGitCommit.Type;

/** `faults`: the leader adds their files and lines, and refuses the commit. `needsUploads`: it uploads, and submits it again. */
export interface CommitAnswer {
  readonly faults?: readonly Pick<PlanFault, "object" | "path" | "message" | "hint">[];
  readonly needsUploads?: true;
}

/** The source, if what was read of its repository still holds for it. */
export function findUnchanged(
  world: World,
  { id, revision, base }: Pick<Apply, "id" | "revision" | "base">,
  now: number,
): GitSource | Rejection {
  const source = world.get(gitSources, id);
  return source?.row.revision === revision && source.row.base === base && isFollowing(world, source.row, now)
    ? source
    : reject("stale", `git source ${id} has changed since its commit was read`, "the leader reads it again");
}

/** `registry`: as for `applyRule`. */
export const applyCommitRule = (registry: Registry): CommandType =>
  ApplyGitCommit.decidedBy((world, command, context) => {
    const spec = world.get(gitSources, command.id)?.row.spec;
    if (spec === undefined || !sees(context.actor, spec.tenant)) return noSource(command.id);
    if (context.actor.name !== actorOf(command.id, spec).name)
      return reject("forbidden", "only a git source applies its commits", "to apply files: aether apply FILE");
    const source = findUnchanged(world, command, context.at);
    if ("rejected" in source) return source;
    const isAgain = source.row.applied?.commit.id === command.commit.id;
    if (isAgain && !needsReapply(world, source)) return clearBlocked(source);
    const held = isAgain ? findHeld(world, source) : new Map<string, string>();
    const planned = planCommit(registry, world, source, command, context, held);
    return "plan" in planned ? concludeCommit(world, source, command, planned, held) : { events: [], answer: planned };
  });

/** The branch is back at the applied commit, so the one that was refused or waited no longer matters. */
function clearBlocked({ id, row: { applied, blocked } }: GitSource): Decision {
  if (applied === null || blocked === null) return { events: [] };
  const { commit, pins, deployments, workloads: watched } = applied;
  const plan = { count: 0, changes: [], unlisted: applied.plan.unlisted, notes: [] };
  return { events: [GitCommitApplied.of(id, { commit, pins, plan, deployments, workloads: watched })] };
}

const refusedFor = ({ message, hint }: Pick<Rejection, "message" | "hint">): CommitAnswer => ({
  faults: [{ object: null, path: [], message, hint }],
});

/** The secrets are among the plan's events and changes. */
function planCommit(
  registry: Registry,
  world: World,
  source: GitSource,
  { objects, secrets, uploads }: Apply,
  context: DecideContext,
  held: ReadonlyMap<string, string>,
): Planned | CommitAnswer {
  const { spec } = source.row;
  if (objects.length + secrets.length === 0)
    return refusedFor({ message: "the files declare nothing", hint: "check --path; to remove all, remove the source first" });
  const attempt = new Attempt(registry, world, context);
  for (const { path, sealed } of secrets) {
    const decision = attempt.decide(SetSecret.unparsed(path, { sealed }));
    if ("rejected" in decision) return refusedFor({ ...decision, message: `secret ${path}: ${decision.message}` });
    if (decision.events.length === 0) continue;
    attempt.draft.apply(decision.events);
    attempt.events.push(...decision.events);
    const action = sealedAt(world, path) === undefined ? "add" : "change";
    attempt.changes.push({ kind: "secret", name: path, action, before: null, after: null });
  }
  // A held object is listed without its spec, and so stays as it is. After a first release that failed there is none to list.
  const listed = objects.flatMap(({ kind, name, ...rest }): readonly DeclaredObject[] => {
    if (!held.has(idOf({ kind, name }))) return [{ kind, name, ...rest }];
    return readVisible(world, context.actor, { kind, name }) === undefined ? [] : [{ kind, name }];
  });
  const onDrift = spec.drift === "refuse" ? "refuse" : "record";
  const request = {
    objects: listed,
    owner: `git:${source.id}`,
    onDrift,
    prune: spec.prune,
    replace: true,
    rollOut: true,
    uploads,
  } as const;
  // The plan warns of a certificate whose secret is missing, so it must see the commit's.
  const withSecrets = new DraftWorld(world, registry, context, [...registry.nouns, ownerships as Table]);
  withSecrets.apply(attempt.events);
  const planned = planObjects(registry, withSecrets, request, context);
  if ("rejected" in planned) return refusedFor(planned);
  const { plan } = planned;
  if (plan.faults.length > 0) return { faults: plan.faults };
  // A held object also keeps its owner, and the record of its drift.
  const isKept = ({ type, id: object }: DomainEvent) =>
    held.has(object) && (type === OwnerSet.type || type === OwnerRemoved.type);
  // No file declares these, so nothing corrects them. If their drift stayed, the commit would be applied again for ever.
  const declared = new Set(objects.map(idOf));
  const released = (spec.drift === "correct" && !spec.prune ? driftOf(world, source) : [])
    .filter((each) => !declared.has(each.id) && !held.has(each.id))
    .map((each) => OwnerRemoved.of(each.id, {}));
  return {
    ...planned,
    plan: { ...plan, changes: [...attempt.changes, ...plan.changes.filter((change) => !held.has(idOf(change)))] },
    events: [...attempt.events, ...planned.events.filter((event) => !isKept(event)), ...released],
  };
}

function concludeCommit(
  world: World,
  source: GitSource,
  command: Apply,
  planned: Planned,
  held: ReadonlyMap<string, string>,
): Decision {
  const { id, commit, pins } = command;
  const { changes, unlisted, notes, stakes } = planned.plan;
  const plan: Summary = {
    count: changes.length,
    // Removals come first, so that whoever approves sees them.
    changes: changes
      .toSorted((a, b) => Number(b.action === "remove") - Number(a.action === "remove"))
      .slice(0, listedMax)
      .map(({ kind, name, action }) => ({ kind, name, action })),
    unlisted: source.row.spec.prune ? 0 : unlisted,
    notes: cutLines([
      ...notes,
      ...command.notes,
      ...planned.plan.warnings.filter((text) => text.startsWith("this removes from")),
      ...noteStakes(stakes),
    ]),
  };
  const { reasons, digest } = findGate(world, source, command, planned);
  const gate = source.row.blocked?.gate;
  if (reasons.length > 0 && gate?.digest !== digest)
    return { events: [GitCommitGated.of(id, { commit, pins, plan, reasons, digest })] };
  if (reasons.length > 0 && gate?.approvedBy === null) return { events: [] };
  const applied = GitCommitApplied.of(id, { commit, pins, plan, ...listWatched(source, command, planned, held) });
  const events: readonly DomainEvent[] = [...planned.events, applied];
  if (jsonBytes(events) > entryBytesMax - 4_096)
    return {
      events: [],
      answer: refusedFor({ message: "its changes take more than 1 MiB", hint: "bring them in several commits" }),
    };
  return command.uploads.length > 0 ? { events: [], answer: { needsUploads: true } satisfies CommitAnswer } : { events };
}

/** What the commit's health depends on. Workloads that an earlier commit has left unhealthy still count. */
function listWatched(source: GitSource, { objects }: Apply, { plan, after }: Planned, held: ReadonlyMap<string, string>) {
  const { applied } = source.row;
  const applications = objects.filter((object) => object.kind === "application" && !held.has(idOf(object)));
  const wanted = applications.flatMap(({ name }) =>
    liveServices(after, name).flatMap((service) => {
      const release = wantedRelease(after, service);
      return release === null ? [] : deploymentId(service.id, release.number);
    }),
  );
  const kept = (applied?.deployments ?? []).filter((id) =>
    held.has(`application/${after.get(services, serviceOf(id))?.row.application}`),
  );
  const changed = plan.changes.filter(({ before, after: spec }) => !isSameJson(before, spec)).map(idOf);
  const earlier = applied?.health === "healthy" ? [] : (applied?.workloads ?? []).map((name) => `${workloads.name}/${name}`);
  const watched = new Set([...changed, ...earlier]);
  const declared = objects.flatMap((object) => (object.kind === workloads.name && watched.has(idOf(object)) ? object.name : []));
  const restarted = plan.changes.flatMap(({ kind, name }) => (kind === "secret" ? listRestarted(after, source, name) : []));
  return { deployments: [...wanted, ...kept], workloads: [...new Set([...declared, ...restarted])].slice(0, watchedMax) };
}

/** The workloads that a change of this secret restarts. A tenant must not learn of others' workloads that name its secret. */
const listRestarted = (world: World, { id, row }: GitSource, path: string): readonly string[] =>
  world
    .by(workloads, "secret", path)
    .filter((each) => sees(actorOf(id, row.spec), each.row.spec.tenant) && chooseReaction(world, each, path) === "restart")
    .map((each) => each.id);
