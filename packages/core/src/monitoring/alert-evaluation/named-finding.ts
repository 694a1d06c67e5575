/** Conditions write ids. Whoever gets the alert knows the names of the blueprint, and may have several services that are called `db`. */
import type { Finding } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { typableName, withTypableHints } from "../../workloads/names/resolve.ts";
import { nounsByKind } from "../../workloads/names/words.ts";

/** The finding with full names where ids would mislead. The alert's own id keeps the subject's, so that silences outlast a rename. */
export function withNames(world: World, noun: string, subject: string, finding: Finding): Finding {
  const { when, command } = finding.next;
  const next = { when: withTypableHints(world, when), command: withTypableHints(world, command) };
  return { ...finding, summary: nameSubject(world, noun, subject, finding.summary), next };
}

/** Only the first mention is replaced. The rest of a summary may be a program's own words. */
function nameSubject(world: World, noun: string, subject: string, summary: string): string {
  const kind = (["workload", "volume"] as const).find((each) => nounsByKind[each].includes(noun));
  if (kind === undefined) return summary;
  // The summary of a placement or a job names its instance or volume, so the stem is looked for.
  const [stem = subject] = subject.split(".", 1);
  const name = typableName(world, subject, kind);
  if (name === subject) return summary;
  const fullStem = name.slice(0, name.length - subject.length + stem.length);
  return summary.replace(new RegExp(`(?<![\\w./-])${stem}(?![\\w/-])`), fullStem);
}
