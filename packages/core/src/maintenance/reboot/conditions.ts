/** The alert for a rolling reboot that has failed. */

import type { Condition } from "../../kernel/condition.ts";
import { reboots, type RebootRow } from "./state.ts";

export const rebootFailed: Condition<RebootRow> = {
  name: "reboot-failed",
  about: "the newest rolling reboot has stopped at a node",
  severity: "warning",
  forMs: 0,
  recheckMs: 10_000,
  check: ({ stopped, requested }, id, world) =>
    stopped?.as === "failed" && [...world.all(reboots)].every(({ row }) => row.requested.index <= requested.index)
      ? {
          summary: `a rolling reboot has stopped: ${stopped.why}`,
          next: { when: "to see how far it came", command: `aether operation show ${id}` },
          needsPerson: true,
        }
      : null,
};
