/**
 * `ApplyGitCommit`: a commit's secrets, its objects and the event that says so are one entry, or none is written. So whichever leader
 * reads a commit, and however often, it is applied once.
 */
import { deploymentId, serviceOf } from "../../delivery/release/release.ts";
import { services } from "../../delivery/application/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type CommandType, type Decision, type Rejection } from "../../kernel/command.ts";
import { entryBytesMax, type DomainEvent } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { confirmedVolumesMax } from "../../cluster/consent/commands.ts";
import { chooseReaction } from "../../workloads/secret/restart-on-change.ts";
import { jsonBytes } from "../../workloads/spec/rules.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { liveServices, wantedRelease } from "../object/application.ts";
import { idOf } from "../object/object.ts";
import { ApplyGitCommit } from "./commands.ts";
import { recordMergedFiles } from "./compose-projects.ts";
import { GitCommitApplied, GitCommitGated, GitVolumesAtStake, listedMax, watchedMax, type Summary } from "./events.ts";
import { findGate, noteStakes, type Gate } from "./gate.ts";
import { cutLines } from "./lines.ts";
import { planCommit, refusedFor, type PlannedCommit, type RefusedCommit } from "./plan-commit.ts";
import { isFollowing, needsReapply } from "./progress.ts";
import { actorOf, gitSources, noSource, type GitSource } from "./state.ts";

type Apply = typeof ApplyGitCommit.Type;

/** `faults`: the leader adds their files and lines, and refuses the commit. `needsUploads`: it uploads, and submits it again. */
export interface CommitAnswer extends Partial<RefusedCommit> {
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

export const applyCommitRule = (registry: () => Registry): CommandType =>
  ApplyGitCommit.decidedInSteps(function* (world, command, context) {
    const spec = world.get(gitSources, command.id)?.row.spec;
    if (spec === undefined || !sees(context.actor, spec.tenant)) return noSource(command.id);
    if (context.actor.name !== actorOf(command.id, spec).name)
      return reject("forbidden", "only a git source applies its commits", "to apply files: aether apply FILE");
    const source = findUnchanged(world, command, context.at);
    if ("rejected" in source) return source;
    const isAgain = source.row.applied?.commit.id === command.commit.id;
    if (isAgain && !needsReapply(world, source)) return clearBlocked(source);
    const planned = yield* planCommit(registry(), world, source, command, context);
    return "plan" in planned ? concludeCommit(world, source, command, planned) : { events: [], answer: planned };
  });

/** The branch is back at the applied commit, so the one that was refused or waited no longer matters. */
function clearBlocked({ id, row: { applied, blocked } }: GitSource): Decision {
  if (applied === null || blocked === null) return { events: [] };
  const { commit, pins, deployments, workloads: watched } = applied;
  const plan = { count: 0, changes: [], unlisted: applied.plan.unlisted, notes: [] };
  return { events: [GitCommitApplied.of(id, { commit, pins, plan, deployments, workloads: watched })] };
}

function concludeCommit(world: World, source: GitSource, command: Apply, planned: PlannedCommit): Decision {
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
      ...planned.plan.warnings.filter((text) => planned.warningKinds.get(text) === "pruned-services"),
      ...noteStakes(world, source, stakes),
    ]),
  };
  const gate = findGate(world, source, command, planned);
  if (gate.reasons.length > 0) {
    const recorded = source.row.blocked?.gate;
    // A stored gate may have the same digest and no ids. Its approval has then named no volume.
    const isRecorded = recorded?.digest === gate.digest && isSameJson(recorded.volumes ?? [], gate.volumes);
    if (!isRecorded) return recordGate(command, plan, gate);
    if (recorded.approvedBy === null) return { events: [] };
  }
  const applied = GitCommitApplied.of(id, { commit, pins, plan, ...listWatched(source, command, planned) });
  const merged = recordMergedFiles(world, source, command.projects ?? [], planned.held);
  const events: readonly DomainEvent[] = [...planned.events, ...merged, applied];
  if (!fitsEntry(events)) return tooLarge("its changes take more than 1 MiB");
  return command.uploads.length > 0 ? { events: [], answer: { needsUploads: true } satisfies CommitAnswer } : { events };
}

function recordGate({ id, commit, pins }: Apply, plan: Summary, { reasons, digest, volumes }: Gate): Decision {
  const gated = GitCommitGated.of(id, { commit, pins, plan, reasons, digest });
  if (volumes.length === 0) return { events: [gated] };
  const events = [gated, GitVolumesAtStake.of(id, { volumes })];
  if (volumes.length <= confirmedVolumesMax && fitsEntry(events)) return { events };
  return tooLarge(`it puts ${volumes.length} volumes at stake, which is more than one approval can name`);
}

const fitsEntry = (events: readonly DomainEvent[]): boolean => jsonBytes(events) <= entryBytesMax - 4_096;

const tooLarge = (message: string): Decision => ({
  events: [],
  answer: refusedFor({ message, hint: "bring them in several commits" }),
});

/** What the commit's health depends on. Workloads that an earlier commit has left unhealthy still count. */
function listWatched(source: GitSource, { objects }: Apply, { plan, after, held }: PlannedCommit) {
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
