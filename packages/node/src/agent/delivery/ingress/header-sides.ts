/**
 * Anybody can choose a release with the header `x-aether-side`. Such requests reach the same instances through a side of their own,
 * whose counters no verdict reads. A visitor can so not aim errors at one release, to have it rolled back or to hide its faults.
 */
import { sideHeader } from "@aether/core/internal/delivery/routing/plan";
import type { Routing, Rule } from "@aether/core/internal/delivery/routing/spec";

const isChosenByVisitor = ({ by, name, value }: Rule): boolean =>
  by === "header" && name === sideHeader && (value === "stable" || value === "candidate");

/** A workload's name has no dot, so no release has a side of this name. */
const headerSideOf = ({ value }: Rule): string => `header.${value}`;

export function withHeaderSides<R extends Routing>(routing: R): R {
  const chosen = routing.rules.filter(isChosenByVisitor);
  if (chosen.length === 0) return routing;
  const headerSides = chosen.flatMap((rule) => {
    const side = routing.sides.find(({ name }) => name === rule.side);
    return side === undefined ? [] : [{ ...side, name: headerSideOf(rule), weight: 0 }];
  });
  const rules = routing.rules.map((rule) => (isChosenByVisitor(rule) ? { ...rule, side: headerSideOf(rule) } : rule));
  return { ...routing, sides: [...routing.sides, ...headerSides], rules };
}

/** The side of the stable release or of the candidate, in a result of `withHeaderSides`. Undefined unless a deployment has both. */
export function sideOfRelease<R extends Routing>(
  routing: R | undefined,
  value: "stable" | "candidate",
): R["sides"][number] | undefined {
  // A deployment lists the stable release first.
  return routing?.rules.some(isChosenByVisitor) === true ? routing.sides[value === "stable" ? 0 : 1] : undefined;
}
