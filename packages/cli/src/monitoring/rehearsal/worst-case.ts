/** The note of `aether health` about the node whose loss would do most harm. */
import type { Rehearsal } from "@aether/core/internal/monitoring/rehearsal/routes";
import { formatVerdict, worstOutcomeFirst } from "@aether/core/internal/monitoring/rehearsal/verdicts";
import { clientOf } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { Failure } from "../../base/terminal/failure.ts";

const waitMs = 3_000;

/** A member that is older or slow gives no note: the verdict on health must not depend on this. */
export async function fetchWorstCase(member: Connection["api"]): Promise<readonly string[]> {
  try {
    return describeWorstCase(await clientOf(member).rehearsal.get({ query: {}, timeoutMs: waitMs }));
  } catch (error) {
    if (error instanceof Failure) return [];
    throw error;
  }
}

export function describeWorstCase({ losses, at }: Rehearsal): readonly string[] {
  const [worst] = losses
    .flatMap(({ nodes, outcomes }) => outcomes.map((outcome) => ({ ...outcome, node: nodes.join(" ") })))
    .filter(({ verdict }) => verdict !== "serves" && verdict !== "unknown")
    .toSorted(worstOutcomeFirst);
  if (worst === undefined) return [];
  return [`if ${worst.node} dies, ${worst.application} ${formatVerdict(worst, at)}; see: aether cluster rehearse`];
}
