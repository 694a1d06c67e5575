/** Findings as warnings below a command's own output. */
import type { FindingShown } from "@aether/core/internal/monitoring/finding/shapes";
import type { Invocation, Run } from "../terminal/command.ts";
import { Failure } from "../terminal/failure.ts";
import { printable } from "../terminal/printable.ts";
import type { Shell } from "../terminal/shell.ts";
import { clientOf, type Api } from "./api.ts";
import { withKeptConnections } from "./connection.ts";

const shownMax = 5;

/** A failed read is ignored, because the command itself has succeeded. */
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

/** Runs a command that declares `findingsOf`, and then reads its findings over the command's own connection. */
export function runWithWarnings(run: Run, call: Invocation, shell: Shell): Promise<number> {
  const { findingsOf = [] } = call.command;
  const isMeant = ({ thing, rule }: FindingShown): boolean => findingsOf.some((name) => name === thing?.noun || name === rule);
  return withKeptConnections(shell, async (kept) => {
    const code = await run(call, shell);
    const [connection] = kept;
    if (connection !== undefined) await warnOfFindings(connection.api, shell, isMeant);
    return code;
  });
}
