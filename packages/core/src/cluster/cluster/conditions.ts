/** The alert condition for a log whose time is ahead of the clock: see times-ahead.ts. */
import type { Condition } from "../../kernel/condition.ts";
import type { ClusterRow } from "./state.ts";

/** A log that is less far ahead is caught up with before a missed schedule matters much. */
const criticalAheadMs = 15 * 60_000;

export const logTimeAhead: Condition<ClusterRow> = {
  name: "log-time-ahead",
  about: "the times of the log stand still, because a leader's clock was ahead",
  severity: "warning",
  forMs: 60_000,
  recheckMs: 30_000,
  check: ({ timesAhead = [] }, _name, _world, now) => {
    const stretch = timesAhead.at(-1);
    if (stretch === undefined || stretch.rewound !== undefined || stretch.log <= now) return null;
    return {
      summary: "the log's time is ahead of the clock, and stands still: schedules, volume backups and releases wait",
      next: { when: "once the members' clocks are right", command: "aether cluster repair-time" },
      ...(stretch.log - now > criticalAheadMs && { severity: "critical", needsPerson: true }),
    };
  },
};
