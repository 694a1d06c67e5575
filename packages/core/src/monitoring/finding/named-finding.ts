/**
 * Conditions write the ids of workloads. Whoever gets the alert knows the names of the blueprint, and may have several
 * services that are called `db`.
 */
import type { Condition, Finding } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { nameOfVolume, typableName } from "../../workloads/names/resolve.ts";
import { nounsByKind, splitEnding } from "../../workloads/names/words.ts";

/** Asks a condition, and completes its finding. */
export function checkCondition(
  world: World,
  condition: Condition & { readonly noun: string },
  { id, row }: { readonly id: string; readonly row: unknown },
  now: number,
): Finding | "unknown" | null {
  const found = condition.check(row, id, world, now);
  if (found === null || found === "unknown") return found;
  const trace = condition.trace?.(world, id, now);
  return withNames(world, condition.noun, id, {
    effect: condition.effect ?? "other",
    ...(trace && { origin: trace.origin }),
    ...found,
    ...(trace?.isPlanned === true && { severity: "warning" }),
  });
}

/** The finding with a full name where the id would mislead. The alert's own id keeps the subject's, so that silences outlast a rename. */
export function withNames(world: World, noun: string, subject: string, found: Finding): Finding {
  if (!nounsByKind.workload.includes(noun)) return found;
  const name = subjectName(world, noun, subject);
  if (name === subject) return found;
  // The summary of a placement names its instance, so the stem is looked for.
  const { name: stem, ending } = splitEnding(subject);
  const fullStem = name.slice(0, name.length - ending.length);
  // Only the first mention is replaced. The rest of a summary may be a program's own words.
  return { ...found, summary: found.summary.replace(new RegExp(`(?<![\\w./-])${stem}(?![\\w/-])`), fullStem) };
}

export function subjectName(world: World, noun: string, subject: string): string {
  if (nounsByKind.volume.includes(noun)) return nameOfVolume(world, subject);
  return nounsByKind.workload.includes(noun) ? typableName(world, subject, "workload") : subject;
}
