/** Sets the log's time back to the cluster's clock (docs/internals/cluster.md). */
import { reject, type DecideContext, type Decision } from "../../kernel/command.ts";
import { replacedKeptMs } from "../../kernel/retention.ts";
import { spanText } from "../../kernel/text/span-text.ts";
import type { TimeRule } from "../../kernel/time-rewind.ts";
import type { World } from "../../kernel/world.ts";
import { removedKeptMs } from "../../workloads/workload/state.ts";
import type { RepairLogTime } from "./commands.ts";
import { LogTimeRewound } from "./events.ts";
import { clusters } from "./state.ts";
import { aheadLeastMs } from "./times-ahead.ts";

/** How far the caller's clock may be from the cluster's. */
const witnessToleranceMs = 5 * 60_000;

/** The keys under which rows hold cluster time. Where one of them holds an index instead, that is far too small to be touched. */
const timeFields =
  `appliedAt asOf at attachedAt behindSince changedAt created createdAt deadline deferredUntil dueAt endedAt expires healthyAt
  keptUntil offAt openedAt pushed receivedAt relayedUntil requestedAt retiredAt since soakUntil startedAt stoppedAt takenAt touched
  trialUntil until uploaded`.split(/\s+/);

export const timeRules: readonly TimeRule[] = [
  ...timeFields.map((field): TimeRule => ({ noun: null, field, treatment: { as: "shifted" } })),
  { noun: "backup-repository", field: "retryAt", treatment: { as: "shifted" } },
  { noun: "database", field: "retryAt", treatment: { as: "shifted" } },
  // The same key of a certificate is the date that it really bears.
  { noun: "fence", field: "notBefore", treatment: { as: "shifted" } },
  // The repair must delete nothing, so it never brings a purge nearer than a removal at this moment would.
  { noun: "workload", field: "purgeAt", treatment: { as: "capped", afterMs: removedKeptMs } },
  { noun: "volume-backup", field: "keptUntil", treatment: { as: "capped", afterMs: replacedKeptMs } },
  // The scheduler takes the next time from the schedule. A job must not run at a time that its schedule does not name.
  { noun: "workload", field: "nextRunAt", treatment: { as: "cleared" } },
  // Backups have been missed, so one is due at once.
  { noun: "volume-backup", field: "at", treatment: { as: "capped", afterMs: 0 } },
  // While the time stood still, a change and a placement got the same time. The change must count as the later, or it restarts nothing.
  { noun: "secret", field: "at", treatment: { as: "capped", afterMs: 0 } },
  { noun: "secret-version", field: "at", treatment: { as: "capped", afterMs: 0 } },
  // A run that has started was told its due time.
  { noun: "placement", field: "dueAt", treatment: { as: "kept" } },
  // The repair must not lock out a person whose access was granted by a clock that was right.
  { noun: "operator", field: "until", treatment: { as: "shifted-if-open" } },
];

const opaque = ["setting", clusters.name];

export function decideRepairTime(world: World, command: typeof RepairLogTime.Type, context: DecideContext): Decision {
  const { at: from, clock: to = from } = context;
  if (world.get(clusters, command.id) === undefined)
    return reject("not_found", `there is no cluster ${command.id} here`, "aether cluster bootstrap FILE initialises it");
  // A log that is right also looks ahead to a clock that is behind. Setting it back would let everything expire once the clock is corrected.
  if (Math.abs(command.clock - to) > witnessToleranceMs) {
    const message = `the cluster's clock is ${spanText(Math.abs(to - command.clock))} ${to > command.clock ? "ahead of" : "behind"} yours`;
    return reject("conflict", message, "set the clocks that are wrong, keep them right with NTP, and run the command again");
  }
  if (from - to <= aheadLeastMs) return { events: [], answer: { from: to, to } };
  return { events: [LogTimeRewound.of(command.id, { from, to, rules: timeRules, opaque })], answer: { from, to } };
}
