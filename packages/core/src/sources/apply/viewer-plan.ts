/**
 * The plan that a viewer gets. It must be the same whether a value that the viewer gives is right or wrong, or it would confirm guesses.
 * So no given value reaches a rule. One that looks like the present one when hidden is planned as the present one, and then listed as not
 * compared. Any other is planned as a stand-in.
 */
import { hash } from "node:crypto";
import { canonicalJson, isSameJson } from "../../kernel/canonical-json.ts";
import type { DecideContext, Rejection } from "../../kernel/command.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import type { Steps } from "../../kernel/steps.ts";
import { hideValue, isHidden, uncomparedMark } from "../../workloads/spec/hidden-values.ts";
import { asNewValue, hideChange, listPrivateValues, looksAlike, mapPairs, mapRequest } from "../object/hidden-values.ts";
import { inPlanOrder, readVisible } from "../object/kinds.ts";
import { idOf } from "../object/object.ts";
import { planObjects, type Planned, type PlanRequest } from "./plan.ts";
import type { Change } from "./shapes.ts";

const uncomparedNote = "a viewer's plan does not compare hidden values; where one differs, applying it also replaces instances";

export function* planForViewer(
  registry: Registry,
  world: World,
  request: PlanRequest,
  context: DecideContext,
): Steps<Pick<Planned, "plan" | "after"> | Rejection> {
  const withoutGuesses = mapRequest(world, context.actor, request, (pair) =>
    looksAlike(pair) ? pair.present : asNewValue(pair),
  );
  const planned = yield* planObjects(registry, world, withoutGuesses, context);
  if ("rejected" in planned) return planned;
  const { plan, after } = planned;

  const byId = new Map(plan.changes.map((change) => [idOf(change), change]));
  let hasUncompared = false;
  for (const { kind, name, spec } of request.objects) {
    yield;
    const before = readVisible(world, context.actor, { kind, name });
    const change = byId.get(idOf({ kind, name }));
    const base: Change = change?.after == null ? { kind, name, action: "change", before, after: before } : change;
    const marked = markUncompared(base.after, spec, before);
    if (marked === base.after) continue;
    byId.set(idOf(base), { ...base, after: marked });
    hasUncompared = true;
  }
  const changes = Array.from(byId.values(), hideChange).toSorted(inPlanOrder);
  if (isSameJson(changes, plan.changes)) return { plan, after };
  // The true revision is a digest of the hidden values too, against which a viewer could try guesses at home.
  const reviewed = [request.objects.toSorted(inPlanOrder), changes, plan.warnings, request.owner, request.onDrift];
  const revision = hash("sha256", canonicalJson(reviewed)).slice(0, 16);
  return { plan: { ...plan, revision, changes, notes: hasUncompared ? [...plan.notes, uncomparedNote] : plan.notes }, after };
}

/** Marks the values of `after` that the viewer has given in `spec`, and that were planned as those of `before`. */
function markUncompared(after: unknown, spec: unknown, before: unknown): unknown {
  const givenValues = listPrivateValues(spec);
  return mapPairs(after, before, (pair) => {
    const given = givenValues.get(pair.path);
    if (given === undefined || isHidden(given) || !looksAlike(pair)) return pair.given;
    const marked = hideValue(pair.given, pair.privacy, uncomparedMark);
    // A value that viewers may read, such as a single reference, has been compared.
    return isSameJson(marked, pair.given) ? pair.given : marked;
  });
}
