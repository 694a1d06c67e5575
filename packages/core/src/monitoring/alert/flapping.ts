/** An alert that comes and goes stays for longer each time, so that it writes few events. */
import { backoffMs } from "../../kernel/backoff.ts";
import type { AlertRow } from "./state.ts";

const windowMs = 6 * 3_600_000;
const risesFree = 3;

/**
 * How long a subject must stay better before its alert is lowered or resolved: 2 minutes at the fourth rise in six hours, doubling to 32.
 * Else 0.
 */
export function flapHoldMs({ rises }: Pick<AlertRow, "rises">): number {
  const recent = rises.filter((at) => at > (rises.at(-1) ?? 0) - windowMs).length;
  return recent <= risesFree ? 0 : backoffMs(60_000, recent - risesFree);
}
