/** Conditions write ids. Whoever gets the alert knows the names of the blueprint, and may have several services that are called `db`. */
import type { Condition, Finding } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { typableName, withTypableHints } from "../../workloads/names/resolve.ts";
import { nounsByKind } from "../../workloads/names/words.ts";
import type { Remedy } from "../../kernel/remedy.ts";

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

/** The finding with full names where ids would mislead. The alert's own id keeps the subject's, so that silences outlast a rename. */
export function withNames(world: World, noun: string, subject: string, found: Finding): Finding {
  const named = (remedy: Remedy): Remedy => ({
    ...remedy,
    when: withTypableHints(world, remedy.when),
    command: withTypableHints(world, remedy.command),
  });
  return {
    ...found,
    summary: nameSubject(world, noun, subject, found.summary),
    next: named(found.next),
    ...(found.alternatives && { alternatives: found.alternatives.map(named) }),
  };
}

/** Only the first mention is replaced. The rest of a summary may be a program's own words. */
function nameSubject(world: World, noun: string, subject: string, summary: string): string {
  // The summary of a placement or a job names its instance or volume, so the stem is looked for.
  const [stem = subject] = subject.split(".", 1);
  const name = subjectName(world, noun, subject);
  if (name === subject) return summary;
  // The name of an application's volume does not end as its id does.
  if (!name.endsWith(subject.slice(stem.length))) return summary.replace(subject, name);
  const fullStem = name.slice(0, name.length - subject.length + stem.length);
  return summary.replace(new RegExp(`(?<![\\w./-])${stem}(?![\\w/-])`), fullStem);
}

export function subjectName(world: World, noun: string, subject: string): string {
  const kind = (["workload", "volume"] as const).find((each) => nounsByKind[each].includes(noun));
  return kind === undefined ? subject : typableName(world, subject, kind);
}
