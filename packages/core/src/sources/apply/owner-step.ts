/** The owners within a plan: what its owner gains and gives up, and what it changes of other owners' objects. */
import type { World } from "../../kernel/world.ts";
import type { Steps } from "../../kernel/steps.ts";
import { listWarning } from "../../metal/fleet-file/plan.ts";
import { kindNamed } from "../object/kinds.ts";
import { idOf, objectText, type Named } from "../object/object.ts";
import { findOwnership, decideDrift, moveOwnership, tenantOfSpec } from "../ownership/decide.ts";
import { DriftRecorded, OwnerRemoved, OwnerSet } from "../ownership/events.ts";
import { ownedRefusal } from "../ownership/refusal.ts";
import type { Attempt } from "./attempt.ts";
import { ApplyObjects, type ApplyRequest } from "./commands.ts";
import { asNamedNow } from "../object/renames.ts";

/** For a plan without an owner. */
export function* attemptDrift(attempt: Attempt, world: World): Steps<void> {
  for (const change of attempt.changes.filter(({ action }) => action !== "consent")) {
    yield;
    const spec = change.after ?? change.before;
    const object = { kind: change.kind, name: change.renamedFrom ?? change.name };
    const drift = spec === null ? [] : decideDrift(world, object, spec, { command: ApplyObjects.type });
    const owner = spec === null ? undefined : findOwnership(world, object, spec)?.owner;
    if ("rejected" in drift) attempt.fault(change, drift, owner);
    else attempt.events.push(...drift, ...moveOwnership(world, drift, object, change));
    if (!("rejected" in drift) && drift[0]?.type === DriftRecorded.type)
      attempt.notes.push(`${objectText(change)} belongs to the owner ${owner}: this is recorded as drift`);
  }
}

/** A git source has no flag --take-over. */
function howToTake(object: Named, from: string, to: string): string {
  if (!to.startsWith("git:")) return "to take it, add --take-over";
  const byHand = `aether fleet owner remove ${idOf(object)}`;
  return from.startsWith("git:")
    ? `that source hands it over once its files no longer have it; or: ${byHand}`
    : `to take it: ${byHand}`;
}

/** `pruned`: what the owner had, and no longer lists. */
export function* attemptOwning(
  attempt: Attempt,
  world: World,
  request: ApplyRequest,
  owner: string,
  pruned: readonly Named[],
): Steps<void> {
  const changed = new Set(attempt.changes.map(idOf));
  const refused = new Set(attempt.faults.map(({ object }) => object));
  const note = (object: Named, action: "own" | "disown"): void => {
    if (!changed.has(idOf(object)))
      attempt.changes.push({ kind: object.kind, name: object.name, action, before: null, after: null });
  };
  const taken: string[] = [];
  for (const object of request.objects.filter((each) => !refused.has(idOf(each)))) {
    yield;
    const spec = kindNamed(object.kind)?.read(attempt.draft, object.name);
    if (spec === undefined) continue;
    const former = asNamedNow(world, attempt.context.actor, object);
    const isRenamed = former.name !== object.name;
    const row = findOwnership(world, former, spec);
    if (row !== undefined && row.owner !== owner) {
      // Two owners would undo each other's changes for ever, so this is refused also where the first lets others change the object.
      const refusal = { ...ownedRefusal(idOf(former), row), hint: howToTake(former, row.owner, owner) };
      if (request.takeOver === true) taken.push(`${objectText(object)} from ${row.owner}`);
      else attempt.fault(object, refusal);
    }
    const onDrift = request.onDrift ?? row?.onDrift ?? "refuse";
    if (isRenamed && row !== undefined) attempt.events.push(OwnerRemoved.of(idOf(former), {}));
    if (!isRenamed && row?.owner === owner && row.onDrift === onDrift && row.drift === null) continue;
    if (row?.drift != null && changed.has(idOf(object)))
      attempt.notes.push(`this overwrites what ${row.drift.by} has changed of ${objectText(object)}`);
    attempt.events.push(OwnerSet.of(idOf(object), { owner, tenant: tenantOfSpec(object, spec), onDrift }));
    note(object, "own");
  }
  for (const object of pruned) {
    attempt.events.push(OwnerRemoved.of(idOf(object), {}));
    note(object, "disown");
  }
  attempt.warnings.push(...listWarning(taken.toSorted(), "this takes over"));
}
