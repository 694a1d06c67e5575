/** The note of `aether health` about the node whose loss would do most harm. */
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import type { Verdict } from "@aether/core/internal/monitoring/health/shapes";
import type { Outcome, Rehearsal } from "@aether/core/internal/monitoring/rehearsal/routes";
import {
  formatDataLoss,
  formatDowntime,
  formatVerdict,
  worstOutcomeFirst,
} from "@aether/core/internal/monitoring/rehearsal/verdicts";
import { clientOf } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { Failure } from "../../base/terminal/failure.ts";

const waitMs = 3_000;

export async function withWorstCase({ api }: Connection, verdict: Verdict): Promise<Verdict> {
  const { status, quorum } = verdict;
  // During a real outage the answer must come quickly, and say only what is.
  if (status === "critical" || status === "down" || quorum.answering < quorum.voters) return verdict;
  try {
    const notes = describeWorstCase(await clientOf(api).rehearsal.get({ query: {}, timeoutMs: waitMs }));
    return notes.length === 0 ? verdict : { ...verdict, notes: [...(verdict.notes ?? []), ...notes] };
  } catch (error) {
    // A member that is older or slow gives no note.
    if (error instanceof Failure) return verdict;
    throw error;
  }
}

export function describeWorstCase({ losses, untried, at }: Rehearsal): readonly string[] {
  const [worst, ...others] = losses
    .flatMap(({ nodes, outcomes }) => outcomes.map((outcome) => ({ ...outcome, node: nodes.join(" ") })))
    .filter(({ verdict }) => verdict !== "serves" && verdict !== "unknown")
    .toSorted(worstOutcomeFirst);
  if (worst === undefined) return [];
  const doubt = untried.length === 0 ? "" : " (not all nodes were tried)";
  const otherNodes = [...new Set(others.map(({ node }) => node))].filter((node) => node !== worst.node);
  const more = otherNodes.length === 0 ? "" : `; the loss of ${someOf(otherNodes, 3)} does harm too`;
  const harm = `${worst.application} ${describeOutcome(worst, at)}`;
  return [`if ${worst.node} dies, ${harm}${doubt}${more}; see: aether cluster rehearse`];
}

function describeOutcome(outcome: Outcome, now: number): string {
  if (outcome.verdict !== "loses-data") return formatVerdict(outcome, now);
  const [ofData = "", ofDowntime = ""] = outcome.causes;
  // The cause of a loss of data begins with the volume, and where it comes back from.
  const volume = `(${ofData.split(";")[0]})`;
  if (outcome.availability !== "unknown") return `${formatVerdict(outcome, now)} ${volume}`;
  const loss = `${formatDataLoss(outcome, now)} ${volume}`;
  // A service that is down has its own line.
  return outcome.isDownAlready === true ? loss : `${loss}, and ${formatDowntime(outcome)}, because ${ofDowntime}`;
}
