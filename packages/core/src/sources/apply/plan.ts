/**
 * What applying objects would change (docs/internals/sources.md). The route that plans and the command that applies both ask here.
 *
 * Invariant: but for those of owners, its events are those of ordinary commands, decided as the caller's in the order of the kinds. So an
 * apply does nothing that its caller could not do command by command.
 */
import { hash } from "node:crypto";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import type { ProjectValues } from "../../delivery/application/commands.ts";
import type { DeployPlan } from "../../delivery/application/shapes.ts";
import { services } from "../../delivery/application/state.ts";
import { backupLossRefusal } from "../data-guard/guard.ts";
import { findStakes, touchedBy } from "../data-guard/find.ts";
import { canonicalJson, isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import { entryBytesMax, type DomainEvent } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import { qualified, tenantOf } from "../../kernel/tenancy.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { World } from "../../kernel/world.ts";
import type { Steps } from "../../kernel/steps.ts";
import { listWarning } from "../../metal/fleet-file/plan.ts";
import { hasStakes } from "../../cluster/consent/shapes.ts";
import { jsonBytes } from "../../workloads/spec/rules.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { DeclareOptions, ObjectKind } from "../object/kind.ts";
import { inPlanOrder, kindNamed, objectKinds, readVisible } from "../object/kinds.ts";
import { idOf, objectText, type DeclaredObject, type Named } from "../object/object.ts";
import { findOwnership } from "../ownership/decide.ts";
import { Attempt, type WarningKind } from "./attempt.ts";
import type { ApplyRequest } from "./commands.ts";
import { attemptFleet } from "./fleet-step.ts";
import { withProvidersFirst } from "./order.ts";
import { attemptDrift, attemptOwning } from "./owner-step.ts";
import { withChangedSpecs, type Plan } from "./shapes.ts";
import { asNamedNow, renamedTwiceRefusal } from "../object/renames.ts";
import { isOfFleet, findUnlisted, listUndeclared } from "../ownership/unlisted.ts";
import { assumeSet, assumeUploaded } from "../object/assumed.ts";
import { planRefusal } from "../scope/command-decisions.ts";
import { nameOfWorkload, namesField } from "../../workloads/names/resolve.ts";
import { releaseTitle } from "../../workloads/names/words.ts";

export interface PlanRequest extends ApplyRequest, ProjectValues {
  readonly rollOut?: boolean;
  /** Digests of artifacts that count as uploaded. Only for a plan that is shown: its files are uploaded once it is accepted. */
  readonly uploads?: readonly string[];
  /** The same for the names of secrets, which a git source sets together with its objects. */
  readonly secrets?: readonly string[];
}

export interface Planned {
  readonly plan: Plan;
  /** To be written only if the plan has no faults. */
  readonly events: readonly DomainEvent[];
  readonly after: World;
  readonly warningKinds: ReadonlyMap<string, WarningKind>;
}

/** Events are counted as JSON, which is no smaller than their encoding in the log. The rest is for what an entry has around them. */
const changesBytesMax = entryBytesMax - 16 * 1024;
const faultsMax = 100;
const passesMax = 3;

/** `world` must not change between the steps. */
export function* planObjects(
  registry: Registry,
  world: World,
  request: PlanRequest,
  context: DecideContext,
): Steps<Planned | Rejection> {
  const refusal =
    actorRefusal(world, context) ??
    planRefusal(world, context.actor, request) ??
    validateRequest(request) ??
    renamedTwiceRefusal(request.objects);
  if (refusal !== null) return refusal;
  const attempt = new Attempt(registry, world, context);
  attempt.draft.apply((request.uploads ?? []).map((digest) => assumeUploaded(digest, context)));
  const owner = request.owner === undefined ? undefined : qualified(request.owner, tenantOf(context.actor));
  attempt.draft.apply((request.secrets ?? []).map((name) => assumeSet(name, context)));
  const listed = yield* listAdmitted(attempt, request.objects);
  const unlisted = findUnlisted(world, request, owner, context);
  const pruned = request.prune === true ? unlisted : [];
  const existing = pruned.filter((object) => isStillOwned(world, object, owner));

  // Removals come first, since they free fence devices, and room under limits.
  yield* attemptRemovals(attempt, existing.filter((object) => !isOfFleet(object)).toReversed());
  const fleet = attemptFleet(attempt, listed.filter(isOfFleet), existing.filter(isOfFleet), request.rollOut === true);
  yield* attemptDeclarations(
    attempt,
    world,
    listed.filter((object) => !isOfFleet(object)),
    request,
  );
  if (owner === undefined) yield* attemptDrift(attempt, world);
  else yield* attemptOwning(attempt, world, request, owner, pruned);

  const { events, warnings, questions, notes } = attempt;
  const changes = attempt.changes.toSorted(inPlanOrder);
  const bytes = Math.max(jsonBytes(events), jsonBytes(withChangedSpecs(request, changes).objects));
  if (bytes > changesBytesMax) attempt.fault(null, tooLarge);
  yield;
  // The revision of fleet files alone is that of `ApplyFleet`, so either command takes what the other has shown.
  const isFleetAlone = fleet !== undefined && owner === undefined && request.objects.every(isOfFleet);
  const reviewed = [fleet?.revision, changes, warnings, owner, request.onDrift];
  // A refused plan may name another tenant's application, whose volumes are not the caller's to know of.
  const undeclared = attempt.faults.length > 0 ? [] : listUndeclared(world, request, context.actor);
  const stakes = findStakes({ before: world, after: attempt.draft, touched: touchedBy(registry, events), undeclared });
  const backupLoss = backupLossRefusal(world, context.actor, stakes);
  if (backupLoss !== null) attempt.fault(null, backupLoss);
  yield;
  const revision = isFleetAlone ? fleet.revision : hash("sha256", canonicalJson(reviewed)).slice(0, 16);
  yield;
  const deployments = changes.flatMap((change) => change.deployments ?? []);
  const plan = {
    revision,
    changes,
    faults: attempt.faults.slice(0, faultsMax),
    warnings,
    ...(questions.length > 0 && { questions }),
    ...(fleet?.rollouts && { rollouts: fleet.rollouts }),
    notes,
    unlisted: unlisted.length,
    ...(hasStakes(stakes) && { stakes }),
    ...namesField(attempt.draft, deployments, []),
  };
  yield;
  return { plan, events, after: attempt.draft, warningKinds: attempt.warningKinds };
}

function validateRequest({ objects, owner, prune, onDrift, takeOver }: PlanRequest): Rejection | null {
  const unknown = objects.find(({ kind }) => kindNamed(kind) === undefined);
  if (unknown !== undefined)
    return reject(
      "invalid",
      `there is no kind ${unknown.kind}`,
      `the kinds are ${objectKinds.map(({ kind }) => kind).join(", ")}`,
    );
  const [twice] = [...Map.groupBy(objects, idOf).values()].find((same) => same.length > 1) ?? [];
  if (twice !== undefined) return reject("invalid", `${objectText(twice)} is there twice`, "keep one of the two");
  if (owner !== undefined) return null;
  if (onDrift !== undefined || takeOver === true)
    return reject("invalid", "--drift and --take-over need an owner", "add --owner NAME");
  // Else one workload's file would remove all other workloads.
  if (prune === true && !objects.every(isOfFleet))
    return reject("invalid", "beyond the objects for machines, --prune removes only what an owner has", "add --owner NAME");
  return null;
}

function* listAdmitted(attempt: Attempt, objects: readonly DeclaredObject[]): Steps<readonly DeclaredObject[]> {
  const admitted: DeclaredObject[] = [];
  for (const object of objects) {
    if (admit(attempt, object)) admitted.push(object);
    yield;
  }
  return admitted.toSorted(inPlanOrder);
}

/** Whether the caller may name the object at all. One without a spec issues no command, so it is checked here what that would check. */
function admit(attempt: Attempt, object: DeclaredObject): boolean {
  const isGone = object.spec === undefined && readVisible(attempt.draft, attempt.context.actor, object) === undefined;
  const refusal =
    attempt.authorize(kindNamed(object.kind)?.command ?? "") ??
    (isGone ? reject("stale", `there is no ${objectText(object)}`, "plan again") : null);
  if (refusal !== null) attempt.fault(object, refusal);
  return refusal === null;
}

/** False if the object is gone, or is now another tenant's of the same name. Then only the row of its ownership is removed. */
function isStillOwned(world: World, object: Named, owner: string | undefined): boolean {
  const spec = kindNamed(object.kind)?.read(world, object.name);
  return spec !== undefined && (owner === undefined || findOwnership(world, object, spec) !== undefined);
}

function* attemptRemovals(attempt: Attempt, objects: readonly Named[]): Steps<void> {
  const removed: string[] = [];
  for (const object of objects) {
    const kind = kindNamed(object.kind);
    if (kind?.remove === undefined) {
      attempt.notes.push(`${objectText(object)} stays, without an owner: no file removes a ${object.kind}`);
      continue;
    }
    const outcome = attempt.change(kind, object.name, kind.remove(attempt.draft, object.name));
    if ("rejected" in outcome) attempt.fault(object, outcome);
    else removed.push(objectText(object));
    yield;
  }
  attempt.warn("removal", listWarning(removed.toReversed(), "this removes"));
}

/**
 * An object that is refused is tried again after the others, which may bring what it needs: a volume to read, or a free VLAN. The work ends
 * once the plan is sure to be refused.
 */
function* attemptDeclarations(
  attempt: Attempt,
  world: World,
  objects: readonly DeclaredObject[],
  request: PlanRequest,
): Steps<void> {
  const { actor } = attempt.context;
  const { projectSecrets = [], changedSecrets = [], newSecrets = [] } = request;
  const values = { projectSecrets, changedSecrets, newSecrets };
  const options = { world: attempt.draft, actor, replace: request.replace === true, prune: request.prune === true, values };
  let pending = withProvidersFirst(objects.filter(({ spec }) => spec !== undefined));
  for (let pass = 1; pending.length > 0; pass++) {
    const refused: { readonly object: DeclaredObject; readonly rejection: Rejection }[] = [];
    for (const object of pending) {
      if (refused.length === faultsMax || attempt.eventBytes > changesBytesMax) break;
      const outcome = attemptDeclaration(attempt, object, options);
      if (!("rejected" in outcome)) noteOutcome(attempt, world, object, outcome[0], options.prune);
      // What is there just so already is no fault, even if its caller could not declare it today.
      else if (!isSameJson(readVisible(world, attempt.context.actor, object), object.spec ?? false))
        refused.push({ object, rejection: outcome });
      yield;
    }
    const isLast = pass === passesMax || [pending.length, faultsMax].includes(refused.length);
    if (isLast) for (const { object, rejection } of refused) attempt.fault(object, rejection);
    pending = isLast ? [] : refused.map(({ object }) => object);
  }
}

/** Returns the answers of the object's commands. */
function attemptDeclaration(attempt: Attempt, object: DeclaredObject, options: DeclareOptions): readonly unknown[] | Rejection {
  const kind = kindNamed(object.kind) as ObjectKind;
  if (isUnchanged(kind, object, options)) return [];
  const commands = kind.declare?.(object.name, object.spec, options) ?? [];
  return attempt.change(kind, object.name, commands, asNamedNow(attempt.draft, options.actor, object).name);
}

/** Most objects of a large plan are unchanged. Their commands would be parsed, checked and guarded only to write nothing. */
function isUnchanged(kind: ObjectKind, object: DeclaredObject, { world, actor }: DeclareOptions): boolean {
  if (kind.staysAsRead === undefined) return false;
  const stored = readVisible(world, actor, object);
  return stored !== undefined && isSameJson(stored, object.spec) && kind.staysAsRead(world, actor, object.name, stored);
}

function noteOutcome(attempt: Attempt, world: World, { kind, name }: Named, answer: unknown, prune: boolean): void {
  const { draft, notes, warnings, questions: asked } = attempt;
  if (kind === workloads.name && world.get(workloads, name)?.row.wanted === "stopped") {
    const isStarted = draft.get(workloads, name)?.row.wanted === "running";
    notes.push(
      isStarted
        ? `${name} is stopped, and its change starts it`
        : `${name} stays stopped; to run it: aether workload start ${nameOfWorkload(world, name)}`,
    );
  }
  if (kind !== "application") return;
  const { missing, replaced, renamed = [], warnings: advice, questions = [] } = answer as DeployPlan;
  asked.push(...questions);
  warnings.push(...questions.map(({ text, hint }) => `${text}; ${hint}`));
  const left = missing.filter((service) => world.get(services, service)?.row.removing === false);
  notes.push(
    ...renamed.map(({ from, to }) => `${from} is renamed to ${to}, and keeps its data`),
    ...advice,
    ...(prune
      ? []
      : left.map(
          (each) => `${each} is not in the blueprint, and runs on; to stop it: aether app remove ${nameOfWorkload(world, each)}`,
        )),
  );
  attempt.warn("pruned-services", listWarning(prune ? left : [], `this removes from ${name}:`));
  attempt.warn("rollback", listWarning(replaced.map(releaseTitle), "this rolls back"));
}

const tooLarge = reject(
  "too_large",
  `the changes take more than the ${bytesText(changesBytesMax)} of one apply`,
  "apply some of the files first, without --prune, and then all: what is unchanged takes no room",
);
