/** The command and the dashboard load this file, so it imports types only. */
import type { StandbyShown } from "./standby-shape.ts";

/** "n2, in sync", or why there is no protection. */
export function standbyText({ node, why, percent, isSwitching }: StandbyShown): string {
  if (isSwitching) return `${node}, about to take over`;
  if (why === null) return `${node}, in sync`;
  return `not protected: ${why}${percent === null ? "" : ` (${percent} %)`}`;
}
