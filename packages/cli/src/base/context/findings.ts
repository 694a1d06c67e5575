/** Findings as warnings below a command's own output. */
import type { FindingShown } from "@aether/core/internal/monitoring/finding/shapes";
import type { Invocation } from "../terminal/command.ts";
import { Failure } from "../terminal/failure.ts";
import { printable } from "../terminal/printable.ts";
import type { Shell } from "../terminal/shell.ts";
import { clientOf, type Api } from "./api.ts";
import { connectContext } from "./connection.ts";
import { resolvedContextOf } from "./resolved-context.ts";

const shownMax = 5;

/** Prints nothing for a member of 0.7.0, which lacks the route. */
export async function warnOfFindings(api: Api, shell: Shell, isMeant: (finding: FindingShown) => boolean): Promise<void> {
  try {
    const { findings } = await clientOf(api).findings.list({ query: { consistency: "stale" } });
    const meant = findings.filter(isMeant);
    const lines = meant
      .slice(0, shownMax)
      .flatMap(({ summary, remedies }) => [
        `warning: ${summary}`,
        ...remedies.map(({ when, command }) => `  ${when}: ${command}`),
      ]);
    if (meant.length > shownMax) lines.push(`and ${meant.length - shownMax} more; see: aether alert list`);
    for (const line of lines) shell.err(`${printable(line)}\n`);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
}

/** For a command that declares `findingsOf`, after it has run. */
export async function warnBelowList({ command: { findingsOf = [] } }: Invocation, shell: Shell): Promise<void> {
  const context = resolvedContextOf(shell);
  if (context === undefined) return;
  const connection = await connectContext(context);
  const isMeant = ({ thing, rule }: FindingShown): boolean => findingsOf.some((name) => name === thing?.noun || name === rule);
  await warnOfFindings(connection.api, shell, isMeant).finally(() => connection.close());
}
