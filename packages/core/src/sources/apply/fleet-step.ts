/** The objects of fleet files within a plan. They refer to each other, so one `ApplyFleet` takes them together. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { ApplyFleet } from "../../metal/fleet-file/commands.ts";
import { allKinds, kinds, readFleetSpec } from "../../metal/fleet-file/kinds.ts";
import { planFleet, type FleetPlan } from "../../metal/fleet-file/plan.ts";
import { fileKeyOf } from "../../metal/objects/keys.ts";
import { fromFleetSpec, toFleetSpec } from "../object/kinds.ts";
import { idOf, type DeclaredObject, type Named } from "../object/object.ts";
import type { Attempt } from "./attempt.ts";

export function attemptFleet(
  attempt: Attempt,
  listed: readonly DeclaredObject[],
  removed: readonly Named[],
  rollOut: boolean,
): FleetPlan | undefined {
  if (listed.length + removed.length === 0) return undefined;
  // `ApplyFleet` removes only by pruning, so it is given all that stays.
  const prune = removed.length > 0;
  const replaced = new Set([...removed, ...listed.filter(({ spec }) => spec !== undefined)].map(idOf));
  const staying = prune ? fromFleetSpec(readFleetSpec(attempt.draft)).filter((each) => !replaced.has(idOf(each))) : [];
  const fields = { objects: toFleetSpec([...staying, ...listed]), prune, rollOut };
  const parsed = attempt.parse(ApplyFleet.unparsed("fleet", { ...fields, revision: "0".repeat(16) }));
  if (!("type" in parsed)) return attempt.fault(null, parsed);
  const plan = planFleet(attempt.draft, fields.objects, prune);
  for (const fault of plan.faults) {
    const kind = allKinds.find((each) => fileKeyOf(each) === fault.path[0]);
    attempt.faults.push({
      ...fault,
      reason: "conflict",
      object: kind === undefined ? null : `${kinds[kind].noun}/${fault.path[1]}`,
    });
  }
  if (plan.faults.length > 0) return plan;
  const decision = attempt.decide({ ...parsed, revision: plan.revision });
  if ("rejected" in decision) return attempt.fault(null, decision);
  attempt.draft.apply(decision.events);
  attempt.events.push(...decision.events);
  attempt.warnings.push(...plan.warnings);
  for (const text of plan.removalWarnings) attempt.warningKinds.set(text, "removal");
  for (const { kind, name, before, after } of plan.changes) {
    attempt.changes.push({
      kind: kinds[kind].noun,
      name,
      action: nameAction(before, after),
      before,
      after,
    });
  }
  return plan;
}

function nameAction(before: unknown, after: unknown): "add" | "remove" | "consent" | "change" {
  if (before === null) return "add";
  if (after === null) return "remove";
  return isSameJson(before, after) ? "consent" : "change";
}
