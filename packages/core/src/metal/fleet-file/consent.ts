/**
 * With automatic approval, whoever applied a rule or a fixed node has consented to wipes. This says when that must be given again.
 *
 * Invariant: no change of the fleet lets an automatic approval reach more machines or disks without a new consent.
 */
import { isPaused } from "../objects/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { kinds, objectText, specIn, specsIn, type FleetSpec } from "./kinds.ts";
import { profileOf } from "./references.ts";

export interface Consent {
  readonly kind: "rules" | "nodes";
  readonly name: string;
  /** Also for disks that hold data. */
  readonly coversData: boolean;
}

/** The automatic objects of `after` that would wipe something that nobody has agreed to. `world` has the rows of `before`. */
export function newConsents(world: World, before: FleetSpec, after: FleetSpec): readonly Consent[] {
  const reach = (fleet: FleetSpec, nodeClass: string) => {
    const profile = profileOf(fleet, nodeClass);
    return profile && [specIn(fleet, "classes", nodeClass)?.minimum, specIn(fleet, "diskPolicies", profile.diskPolicy ?? "")];
  };
  const widened = new Set(
    Object.keys(after.classes ?? {}).filter((name) => !isSameJson(reach(before, name), reach(after, name))),
  );
  const yielding = highestYielding(before, after);
  return (["rules", "nodes"] as const).flatMap((kind) =>
    specsIn(after, kind)
      .filter(
        ([name, spec]) =>
          spec.approval === "automatic" &&
          (widened.has(spec.class) ||
            ("priority" in spec && spec.priority <= yielding) ||
            !isSameJson(spec, specIn(before, kind, name)) ||
            isPaused(world.get(kinds[kind].table, name)?.row ?? {})),
      )
      .map(([name, spec]) => ({ kind, name, coversData: spec.disksWithData === "wipe" })),
  );
}

/**
 * A rule that is removed, lowered or given another `match` may leave machines to the rules at or below its priority. Returns the highest
 * such priority; Infinity if a fixed node's ids have changed, and -1 if nothing yields.
 */
function highestYielding(before: FleetSpec, after: FleetSpec): number {
  const idsOf = (fleet: FleetSpec, name: string) => {
    const node = specIn(fleet, "nodes", name);
    return [node?.uuid, node?.serial, node?.mac].join("\n");
  };
  if (specsIn(before, "nodes").some(([name]) => idsOf(before, name) !== idsOf(after, name))) return Infinity;
  const yielding = specsIn(before, "rules").filter(([name, { match, priority }]) => {
    const next = specIn(after, "rules", name);
    return next === undefined || next.priority < priority || !isSameJson(next.match, match);
  });
  return Math.max(-1, ...yielding.map(([, { priority }]) => priority));
}

export const consentText = ({ kind, name }: Consent): string => objectText(kind, name);
