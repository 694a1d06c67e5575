/** A rehearsal for a terminal. */
import type { Loss, Outcome, Rehearsal } from "@aether/core/internal/monitoring/rehearsal/routes";
import { formatVerdict } from "@aether/core/internal/monitoring/rehearsal/verdicts";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { printable } from "../../base/terminal/printable.ts";
import type { Paint } from "../../base/terminal/shell.ts";

const namesMax = 8;
const colours = { serves: "green", returns: "yellow", unknown: "yellow", waits: "red", "loses-data": "red" } as const;

export function formatRehearsal(rehearsal: Rehearsal, paint: Paint): string {
  const { losses, untried } = rehearsal;
  // Nodes whose losses have the same consequences share a paragraph.
  const alike = Map.groupBy(losses, (loss) => listConsequences(loss, rehearsal, paint).join("\n"));
  const paragraphs = Array.from(alike, ([consequences, group]) => {
    const names = someOf(
      group.flatMap(({ nodes }) => nodes),
      namesMax,
    );
    return `${paint("bold", `Without ${group.length > 1 ? "one of " : ""}${names}:`)}\n${consequences}`;
  });
  if (untried.length > 0)
    paragraphs.push(`Unknown, because the rehearsal reached its limit: ${someOf(untried, namesMax)}. Name fewer nodes.`);
  return paragraphs.join("\n\n");
}

function listConsequences(
  { keepsQuorum, outcomes, notes }: Loss,
  { applications, at }: Rehearsal,
  paint: Paint,
): readonly string[] {
  const lines = outcomes.flatMap((outcome) => formatOutcome(outcome, at, paint));
  if (!keepsQuorum) lines.unshift(`the cluster ${paint("red", "loses its quorum")}: nothing can be changed or moved`);
  const listed = new Set(outcomes.map(({ application }) => application));
  const others = applications.filter((application) => !listed.has(application));
  if (others.length > 0)
    lines.push(`${someOf(others, namesMax)} ${paint("green", others.length === 1 ? "keeps serving" : "keep serving")}`);
  if (lines.length === 0) lines.push("the cluster keeps its quorum, and runs no application");
  return [...lines, ...notes.map((note) => `note: ${printable(note)}`)].map((line) => `  ${line}`);
}

const formatOutcome = (outcome: Outcome, now: number, paint: Paint): readonly string[] => [
  `${outcome.application} ${paint(colours[outcome.verdict], formatVerdict(outcome, now))}`,
  ...outcome.causes.map((cause) => `  ${printable(cause)}`),
  ...(outcome.improvement === null ? [] : [`  to improve it, ${printable(outcome.improvement)}`]),
];
