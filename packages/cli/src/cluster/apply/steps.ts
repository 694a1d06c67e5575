/** The configurations to send, one after the other: more than one only where Raft's timing must not change at once. */
import { parseMemberSettings } from "@aether/core/internal/config/member-settings";
import { timingSteps, type RaftTiming } from "@aether/core/internal/config/raft-timing";

/** The wanted configuration, once for each Raft timing on the way to the wanted timing. Both arguments are as the cluster's row has them. */
export function stepsTo(now: unknown, wanted: unknown): readonly unknown[] {
  const from = parseMemberSettings(now)?.raft;
  const to = parseMemberSettings(wanted)?.raft;
  if (from === undefined || to === undefined) return [wanted];
  return timingSteps(from, to).map((timing) => ({ ...(wanted as object), raft: sectionOf(timing) }));
}

const sectionOf = ({ tickMs, electionTicks, heartbeatTicks }: RaftTiming) => ({
  tick_ms: tickMs,
  election_ticks: electionTicks,
  heartbeat_ticks: heartbeatTicks,
});
