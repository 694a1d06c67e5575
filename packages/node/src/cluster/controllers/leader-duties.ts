/**
 * The leader's controllers for the Raft group itself. They keep the membership, raise the feature level, record checkpoints, and watch the
 * clocks.
 * The feature level says which events the cluster may write. A checkpoint is the leader's signature over the log's hash chain and the
 * state's digest. A pass that calls `wake()` asks for the next one, so its controller samples once in each `gapMs`.
 */
import { RaiseFeatureLevel, RecordCheckpoint, RecordLogTimeAhead } from "@aether/core/internal/cluster/cluster/commands";
import { isRaiseHeldByUpgrade } from "@aether/core/internal/cluster/cluster/decide";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { aheadLeastMs } from "@aether/core/internal/cluster/cluster/times-ahead";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { membersOnDuty } from "@aether/core/internal/cluster/member/state";
import { settledDayMs } from "@aether/core/internal/cluster/upgrade/versions";
import type { NodeId } from "@aether/raft/internal/types";
import type { Signer } from "../../base/pki/signing.ts";
import type { Log } from "../../base/process/log.ts";
import type { ClusterClock } from "../member/cluster-clock.ts";
import type { RunningMember } from "../member/member.ts";
import { findEarlierRaise } from "../old-data/earlier-raise.ts";
import { settledFeatureLevel, type FeatureLevelStatus } from "../member/feature-levels.ts";
import type { ControllerContext, NodeController } from "../runner/controller.ts";
import { checkpointDue, checkpointMs, type CheckpointPace, checkpointStatement } from "./checkpoint.ts";
import { makeContactClock } from "./member-silence.ts";
import { makeMembershipExecutor } from "./membership.ts";
import { roundMs } from "./peer-rounds.ts";

export interface LeaderDutiesOptions {
  readonly cluster: { readonly id: string; readonly name: string };
  readonly node: string;
  readonly member: Pick<RunningMember, "store" | "driver" | "member">;
  /** This member's certificate (PEM), and what its key makes of a statement. */
  readonly signer: Signer;
  /** How often checkpoints are due. */
  readonly checkpoints?: CheckpointPace;
  readonly log: Log;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Milliseconds since a member was last heard; null if it never was. */
  readonly heardAgoMs: (member: NodeId) => number | null;
  /** What the other members said in the newest round of peer statuses. */
  readonly heard: () => readonly FeatureLevelStatus[];
  /** What this member says of itself. Without it the feature level is not raised. */
  readonly own?: () => Pick<FeatureLevelStatus, "uptimeMs" | "upgrading">;
  /** How long all members run before the feature level rises. Default: a day. */
  readonly settledMs?: number;
  /** Cluster time, which dates entries, and how far this computer's own clock is off. `sound` names the voters with accurate clocks. */
  readonly clock: Pick<ClusterClock, "now" | "offMs" | "sound">;
}

/** How long a leader's clock is off before it hands over, and between two tries. */
const wrongClockMs = 5_000;
/** A clock that is off by more than this is no error of measurement, so its member hands over without that wait. */
const farOffMs = 60_000;
const transferMs = 5_000;
/** Between two samples of what changes without an entry: Raft's progress and peer status. */
const sampleMs = 200;
/** The same while all members answer. A silence is then noticed long before it counts. */
const calmSampleMs = 1_000;

export const leaderControllers = (o: LeaderDutiesOptions): readonly NodeController[] => [
  membershipController(o),
  featureLevelController(o),
  checkpointController(o),
  clockController(o),
];

function membershipController({ node, member, now, heardAgoMs, log }: LeaderDutiesOptions): NodeController {
  const contact = makeContactClock(now);
  const heardAt = (id: NodeId): number | undefined => {
    const ago = heardAgoMs(id);
    return ago === null ? undefined : now() - ago;
  };
  const silenceOf = (members: readonly NodeId[]) => contact.ages(members, heardAt);
  return {
    name: "membership",
    gapMs: sampleMs,
    onRole: (role) => contact.onRole(role),
    start: ({ world, submit, wake, wakeIn }) => {
      const membership = makeMembershipExecutor({ node, world, raft: member.driver, now, silenceOf, submit, log });
      return {
        reconcile: async ({ changed, sweep }) => {
          await membership.poll(sweep || changed.size > 0);
          if (membership.isCalm) wakeIn(calmSampleMs);
          else wake();
          return [];
        },
      };
    },
  };
}

function featureLevelController(o: LeaderDutiesOptions): NodeController {
  const { cluster, heard, own, settledMs = settledDayMs, log, member } = o;
  return {
    name: "feature-level",
    runsBelowFloor: true,
    start: ({ world, submit, wakeIn }) => ({
      reconcile: async () => {
        const reached = theCluster(world)?.row.featureLevel ?? featureLevel;
        if (reached >= featureLevel || own === undefined || isRaiseHeldByUpgrade(world, cluster.name)) return [];
        wakeIn(sampleMs);
        const readSettledLevel = () =>
          settledFeatureLevel(member.store, [...heard(), { ...own(), member: member.member, level: featureLevel }], settledMs);
        const level = readSettledLevel();
        if (level === null) return [];
        const earlierRaise = await findEarlierRaise(member.store, cluster.name);
        // A member may have gone back to an older release during the search.
        if (readSettledLevel() !== level) return [];
        const answer = await submit(RaiseFeatureLevel.of(cluster.name, { level, ...earlierRaise }));
        if (answer.ok) log.info("feature-level", { from: reached, level });
        else log.warn("feature-level-refused", { level, reason: answer.rejection.reason, message: answer.rejection.message });
        return [];
      },
    }),
  };
}

function checkpointController({
  cluster,
  node,
  signer,
  checkpoints,
  now,
  clock,
  member: { store },
}: LeaderDutiesOptions): NodeController {
  return {
    name: "checkpoints",
    watchesLog: true,
    gapMs: sampleMs,
    start: ({ world, wakeIn, isActive }) => {
      // The index of the newest checkpoint (-1 before the first pass), and the monotonic time from which the wait for the next one counts.
      let last = { recordedAt: -1, since: 0 };
      return {
        reconcile: async () => {
          const row = theCluster(world)?.row;
          if (row === undefined) return [];
          const recordedAt = row.checkpoint?.index ?? 0;
          if (recordedAt !== last.recordedAt) {
            // A new leader goes on with the wait of the one before, so it reads the time of the entries at the last checkpoint.
            const page = last.recordedAt < 0 ? await store.entries(Math.max(1, recordedAt), 8) : { entries: [] };
            const at = "entries" in page ? page.entries.find((entry) => entry.at > 0)?.at : 0;
            last = { recordedAt, since: now() - (at === undefined ? 0 : Math.max(0, clock.now() - at)) };
            if (!isActive()) return [];
          }
          if (!checkpointDue(last, store.applied, now(), checkpoints)) {
            if (store.applied > recordedAt) wakeIn(last.since + (checkpoints?.ms ?? checkpointMs) - now());
            return [];
          }
          const { index: upTo, chain } = store.auditHead();
          const facts = { upTo, chain, state: store.stateDigest().digest, signer: node };
          const signature = signer.sign(checkpointStatement({ clusterId: cluster.id, ...facts }));
          return [RecordCheckpoint.of(cluster.name, { ...facts, certificate: signer.certificate, signature })];
        },
      };
    },
  };
}

function clockController(o: LeaderDutiesOptions): NodeController {
  return {
    name: "clocks",
    // What it knows of the clocks comes with these rounds.
    gapMs: roundMs,
    start: (context) => {
      /** Since when this member's clock has been off, or since it last tried to hand over because of that. */
      let wrongSince: number | null = null;
      return {
        reconcile: async () => {
          context.wake();
          await recordTimesAhead(o, context);
          const off = o.clock.offMs ?? 0;
          if (off === 0 || theCluster(context.world) === undefined) {
            wrongSince = null;
            return [];
          }
          const isUrgent = wrongSince === null && Math.abs(off) > farOffMs;
          wrongSince ??= o.now();
          const isDue = isUrgent || o.now() - wrongSince >= wrongClockMs;
          if (!isDue || !context.isActive()) return [];
          wrongSince = o.now();
          await transferToAccurateClock(o, off);
          return [];
        },
      };
    },
  };
}

/** Records that the log's time is ahead of the clock, once for each such time. */
async function recordTimesAhead(
  { cluster, clock, log, member }: LeaderDutiesOptions,
  { world, submit }: ControllerContext,
): Promise<void> {
  const { at } = member.store.moment();
  if (at - clock.now() <= aheadLeastMs) return;
  const row = theCluster(world)?.row;
  if (row === undefined || row.timesAhead?.at(-1)?.log === at) return;
  const answer = await submit(RecordLogTimeAhead.of(cluster.name, { clock: clock.now() }));
  if (answer.ok && answer.changed) log.warn("log-time-ahead", { ms: at - clock.now(), index: answer.index });
}

/**
 * Hands leadership to a voter with an accurate clock. Entries get the right time from this member too, but code that reads its clock
 * directly, as for certificates, would not.
 */
async function transferToAccurateClock({ clock, log, member }: LeaderDutiesOptions, off: number): Promise<void> {
  const { membership, progress } = member.driver.status();
  const onDuty = new Set(membersOnDuty(member.store.world).map((row) => row.member));
  const others = membership.voters.filter((id) => id !== member.member && onDuty.has(id));
  const able = others.filter((id) => clock.sound.has(id) && progress.get(id)?.active === true);
  // Choose the voter that has most of the log; among equals, the lowest id.
  const to = able.toSorted((a, b) => (progress.get(b)?.match ?? 0) - (progress.get(a)?.match ?? 0) || a - b)[0];
  log.warn("wrong-clock", { ahead_ms: Math.round(off), to: to ?? "nobody" });
  if (to === undefined) return;
  await member.driver.transfer(to, transferMs).catch((error: Error) => {
    if (error.name !== "TransferFailed") throw error;
    log.warn("wrong-clock", { to, failed: error.message });
  });
}
