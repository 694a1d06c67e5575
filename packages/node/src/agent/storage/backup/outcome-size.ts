/** A receipt that does not fit a frame is never sent, so its job would stay open and hold up all later jobs of its volume. */
import { agentFrameBytesMax } from "@aether/core/internal/cluster/agent-protocol/frames";
import { faultCharsMax } from "@aether/core/internal/storage/job/limits";
import type { Outcome } from "@aether/core/internal/storage/job/shapes";

/** The rest of the frame is for its stamp and the job's id. */
const outcomeBytesMax = agentFrameBytesMax - 2_048;

const bytesOf = (value: unknown): number => Buffer.byteLength(JSON.stringify(value ?? null));

/** An outcome that is too large gets a fault, and loses its largest fields. The others stay, because the leader must learn what the job has made. */
export function fitIntoFrame(outcome: Outcome): Outcome {
  const { fault: ownFault, ...results } = outcome;
  const largestFirst = Object.entries(results).toSorted(([, a], [, b]) => bytesOf(b) - bytesOf(a));
  let fitted = outcome;
  for (let count = 1; bytesOf(fitted) > outcomeBytesMax; count++) {
    const leftOut = largestFirst.slice(0, count).map(([field]) => `"${field}"`);
    const tooLarge = `the job has ended, but its result is too large to report, and lacks ${leftOut.join(", ")}`;
    const fault = ownFault === undefined ? tooLarge : `${tooLarge}; also ${ownFault}`;
    fitted = { ...Object.fromEntries(largestFirst.slice(count)), fault: fault.slice(0, faultCharsMax).toWellFormed() };
  }
  return fitted;
}
