/** Plans of restores and restores, as the API offers them: from a commit, or from any position that the log can still give. */
import { timesAheadOf } from "@aether/core/internal/cluster/cluster/state";
import { restoreDeployments } from "@aether/core/internal/delivery/application/restore";
import type * as shapes from "@aether/core/internal/cluster/backup-job/shapes";
import { thingsLimitDefault } from "@aether/core/internal/cluster/backup-job/shapes";
import { chosenBy } from "@aether/core/internal/cluster/backup-format/plan";
import type { WantedThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { isHarmlessToRepeat } from "@aether/core/internal/cluster/restoration/commands";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { byName, type World } from "@aether/core/internal/kernel/world";
import { findOngoingWork } from "@aether/core/internal/maintenance/restore/ongoing-work";
import type { RestoreSource } from "@aether/core/internal/cluster/restoration/state";
import { findStakesOfEvents } from "@aether/core/internal/sources/data-guard/find";
import { consentTo, type Consent } from "@aether/core/internal/cluster/consent/commands";
import { hasStakes, type Stakes } from "@aether/core/internal/cluster/consent/shapes";
import { EntranceCloseOrdered } from "@aether/core/internal/delivery/ingress/events";
import { secretGrants } from "@aether/core/internal/registry";
import { findRevertedSecrets } from "@aether/core/internal/workloads/secret/restore-impact";
import { disruptedWorkloads, missingVolumes, neededArtifacts } from "@aether/core/internal/workloads/workload/restore-impact";
import type { BackupReader } from "@aether/store/internal/backup/backup-reader";
import { indexAt, worldAt } from "@aether/store/internal/backup/world-at";
import { stretchAt, type Stretch } from "@aether/store/internal/backup/times-ahead";
import { readTurns } from "@aether/store/internal/turns";
import { artifacts as artifactTable } from "@aether/core/internal/workloads/artifact/state";
import { readPoint, type Asked } from "../gateway/operations.ts";
import { clientOf } from "../gateway/stream-session.ts";
import type { Found } from "./last-replay.ts";
import { commitNamed, reading, upToDate, type BackupDeps } from "./operations.ts";
import { nameManySubjects } from "@aether/core/internal/monitoring/finding/named-finding";
import { planSummary, showKept } from "./plan-answer.ts";
import { RestoreRunner, type CheckedPlan, type Submit } from "./restore-runner.ts";
import { namesField } from "@aether/core/internal/workloads/names/resolve";

type Asking = typeof shapes.PlanRequest.Type;
type ShownSource = (typeof shapes.RestorePlan.Type)["source"];

interface Planned {
  readonly plan: CheckedPlan;
  readonly source: RestoreSource;
  /** Those that were chosen, also unchanged ones. */
  readonly artifacts: readonly WantedThing[];
}

const submitMs = 10_000;
const triesMax = 5;

export async function planRestoration(d: BackupDeps, asked: Asking): Promise<typeof shapes.RestorePlan.Type | Rejection> {
  const planned = await computePlan(d, asked, true);
  if ("rejected" in planned) return planned;
  const { plan, source } = planned;
  if (plan.refused !== null) return plan.refused;
  const from = source.commit ?? `index ${source.index}`;
  const shown = planSummary(d.store.world, plan, { from: "now", to: from, limit: asked.limit ?? thingsLimitDefault });
  return {
    index: d.store.applied,
    ...shown,
    kept: showKept(d.store.world, plan, source),
    ...(await estimateImpact(d, planned)),
    digest: await runnerOf(d).digest(plan),
    source: shownSource(source),
  };
}

async function estimateImpact(d: BackupDeps, { plan, artifacts }: Planned) {
  const disrupted = disruptedWorkloads(d.store.world, plan.things);
  const needed = neededArtifacts(artifacts, plan.things);
  const held = needed.size === 0 ? undefined : await d.heldArtifacts?.();
  const missingArtifacts = [...needed].flatMap(([digest, file]) => (held?.has(digest) === true ? [] : [{ digest, file }]));
  const volumes = missingVolumes(d.store.world, plan.things);
  const deployments = restoreDeployments(d.store.world, plan.things);
  const goesOn = findOngoingWork(d.store.world);
  const revertedSecrets = findRevertedSecrets(secretGrants, d.store.world, plan.things);
  const closing = plan.things.filter(({ events }) => events.some(({ type }) => type === EntranceCloseOrdered.type));
  const stakes = findStakesOfPlan(d, plan);
  const mentioned = [
    ...disrupted.map(({ name }) => name),
    ...deployments.flatMap(({ service, rolledBack }) => [service, rolledBack ?? service]),
  ];
  return {
    ...namesField(d.store.world, mentioned, volumes),
    ...(hasStakes(stakes) && { stakes }),
    ...(goesOn.length > 0 && { goesOn }),
    ...(deployments.length > 0 && { deployments }),
    ...(disrupted.length > 0 && { disrupted }),
    ...(revertedSecrets.length > 0 && { revertedSecrets }),
    ...(closing.length > 0 && { closedEntrances: closing.map(({ id }) => id) }),
    ...(volumes.length > 0 && { missingVolumes: volumes }),
    ...(missingArtifacts.length > 0 && { missingArtifacts }),
  };
}

/** A thing that has changed since it was planned is left out: its events may no longer fit its row. */
function findStakesOfPlan({ registry, store: { world }, clock }: BackupDeps, { things }: CheckedPlan): Stakes {
  const current = things.filter(({ noun, id, index }) => (world.get(byName(noun), id)?.index ?? 0) === index);
  const events = current.flatMap((thing) => thing.events);
  return findStakesOfEvents(registry, world, events, { actor: { name: "", role: "operator" }, at: clock() });
}

/** The caller's rights count for every step: commands are submitted as the caller. Without `plan`, other writers do not stop it. */
export async function restoreBackup(
  d: BackupDeps,
  request: Asked,
  asked: typeof shapes.RestoreRequest.Type,
): Promise<typeof shapes.RestoreAnswer.Type | Rejection> {
  for (let tries = 1; ; tries++) {
    const done = await restoreOnce(d, request, asked);
    if (!("rejected" in done) || done.reason !== "stale" || asked.plan !== undefined) return done;
    if (tries === triesMax) return { ...done, hint: "stop what writes it (see: aether events), or restore the rest with --only" };
  }
}

async function restoreOnce(
  d: BackupDeps,
  { caller }: Asked,
  asked: typeof shapes.RestoreRequest.Type,
): Promise<typeof shapes.RestoreAnswer.Type | Rejection> {
  const planned = await computePlan(d, asked, false);
  if ("rejected" in planned) return planned;
  const { plan, source } = planned;
  if (asked.plan !== undefined && asked.plan !== (await runnerOf(d).digest(plan)))
    return reject("stale", "what this restore would change is not what was planned any more", "plan it again");
  if (plan.refused !== null) return plan.refused;
  const submit: Submit = async (command, id) => {
    const request = isHarmlessToRepeat(command) ? null : { client: clientOf(caller), id };
    const done = await d.gateway.settle({ command, actor: caller, request }, submitMs);
    return done.ok ? { index: done.index, answer: done.answer } : done.rejection;
  };
  const overrides = asked.plan === undefined;
  const done = await runnerOf(d, overrides, consentTo(asked.confirmVolumes ?? [])).run(plan, source, submit);
  if ("rejected" in done) return done;
  const index = done.index ?? d.store.applied;
  const before = done.index === null ? index : index - 1;
  return {
    restore: done.restore,
    index,
    before,
    things: done.things,
    kept: showKept(d.store.world, plan, source),
    source: shownSource(source),
  };
}

const runnerOf = ({ registry }: BackupDeps, overrides = false, consent: Consent = {}): RestoreRunner =>
  new RestoreRunner({ registry, overrides, consent, rest: () => readTurns.next(), due: () => readTurns.due });

/** `more`: a restore may follow this plan, so a state that was replayed from the log is cached for it. */
async function computePlan(d: BackupDeps, asked: Asking, more: boolean): Promise<Planned | Rejection> {
  const at = await readPoint(d, "linearizable");
  if (typeof at !== "number") return at;
  return reading(d, async (reader) => {
    const chosen = chosenBy(d.registry, asked.only ?? [], nameManySubjects(d.store.world));
    const found = await find(d, reader, asked);
    if ("rejected" in found) return found;
    if (more && found.source.commit === null) d.backups.moments.keep(found);
    const plan = await runnerOf(d).planWithoutDigest(d.store.world, found.things, chosen);
    return {
      plan,
      source: found.source,
      artifacts: found.things.filter(({ noun, id }) => noun === artifactTable.name && chosen(noun, id)),
    };
  });
}

/** What is asked for: a commit (the newest, if nothing is named), or the state at an index or a time. */
async function find(d: BackupDeps, reader: BackupReader, asked: Asking): Promise<Found | Rejection> {
  const { commit, atIndex, atTime } = asked;
  if ([commit, atIndex, atTime].filter((one) => one !== undefined).length > 1)
    return reject("invalid", "a restore is of a commit, of an index or of a time", "give one of them");
  if (atIndex !== undefined) return atPosition(d, reader, atIndex);
  if (atTime === undefined) return ofCommit(d, reader, commit ?? "HEAD");
  const stretch = await stretchAt(d.store, atTime, d.clock());
  if (stretch !== null) return rejectAmbiguousTime(atTime, stretch);
  const index = await indexAt(d.store, atTime, timesAheadOf(d.store.world));
  if (index !== null) return atPosition(d, reader, index);
  const message = `the log does not reach back to ${new Date(atTime).toISOString()}`;
  return reject("compacted", message, "aether backup list shows the commits of earlier times");
}

/** Refuses a time at which a leader's clock ran ahead: the last entry dated before it may be older than the true state of that time. */
function rejectAmbiguousTime(time: number, { from, to, aheadMs }: Stretch): Rejection {
  const minutes = Math.ceil(aheadMs / 60_000);
  const message =
    `entries ${from} to ${to} carry times that were up to ${minutes} min ahead of the clock: ` +
    `what had been written by ${new Date(time).toISOString()} cannot be told`;
  return reject("conflict", message, `aether events --from-index ${from} shows them; then: aether backup restore --at-index N`);
}

async function ofCommit(d: BackupDeps, reader: BackupReader, name: string): Promise<Found> {
  const commit = await commitNamed(d, reader, name);
  const { index, at } = await reader.manifest(commit);
  const things = await Array.fromAsync(reader.things(commit));
  return { source: { commit, index, at }, things };
}

async function atPosition(d: BackupDeps, reader: BackupReader, index: number): Promise<Found | Rejection> {
  const { registry, store } = d;
  const kept = d.backups.moments.take(index);
  if (kept !== null) return kept;
  let past = await worldAt({ registry, store, reader }, index);
  if (!past.ok) {
    await upToDate(d, reader, `index ${index}`);
    past = await worldAt({ registry, store, reader }, index);
  }
  if (!past.ok) {
    const ranges = past.ranges.map(({ from, to }) => `${from} to ${to}`).join(", ");
    return reject("compacted", past.why, ranges === "" ? "no log position can be had" : `what can be had: ${ranges}`);
  }
  return { source: { commit: null, index: past.index, at: past.at }, things: await collectDesiredState(d, past.world) };
}

async function collectDesiredState({ registry }: BackupDeps, world: World): Promise<WantedThing[]> {
  const things: WantedThing[] = [];
  for (const { name: noun, backup } of registry.nouns) {
    if (backup === undefined) continue;
    for (const { id, row } of world.all(byName(noun))) {
      if (readTurns.due) await readTurns.next();
      things.push({ noun, id, wanted: backup.wanted(row) });
    }
  }
  return things;
}

const shownSource = ({ commit, index, at }: RestoreSource): ShownSource => ({
  ...(commit === null ? {} : { commit }),
  index,
  at,
});
