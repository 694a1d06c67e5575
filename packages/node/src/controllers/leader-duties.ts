/**
 * What only the leader does: it records that it leads, keeps the membership as the rows want it, judges silence, and signs
 * checkpoints. One act at a time; what a deposed leader had begun, the next one finds undone in the rows and does again.
 */
import { LogTimeAhead } from "@aether/core/cluster/events";
import { featureLevel } from "@aether/core/cluster/feature-level";
import { aheadLeastMs } from "@aether/core/cluster/times-ahead";
import { theCluster } from "@aether/core/cluster/state";
import type { Command } from "@aether/core/kernel/command";
import type { NodeRow } from "@aether/core/node/state";
import { upgradeOf } from "@aether/core/upgrade/state";
import { settledDayMs } from "@aether/core/upgrade/versions";
import type { NodeId } from "@aether/raft/types";
import type { Answer } from "@aether/store/types";
import type { Log } from "../process/log.ts";
import type { ClusterClock } from "../member/cluster-clock.ts";
import type { RunningMember } from "../member/member.ts";
import { settledLevel, type LevelStatus } from "../member/levels.ts";
import { checkpointDue, type CheckpointPace, checkpointStatement } from "./checkpoint.ts";
import { makeContactClock, type ContactClock } from "./contact.ts";
import { makeMembershipKeeper, type MembershipKeeper } from "./membership.ts";

export interface LeaderDutiesOptions {
  readonly cluster: { readonly id: string; readonly name: string };
  readonly node: string;
  readonly member: Pick<RunningMember, "store" | "driver" | "member">;
  /** This member's certificate (PEM), and what its key makes of a statement. */
  readonly signer: { readonly certificate: string; readonly sign: (statement: Uint8Array) => string };
  /** How often checkpoints are due. */
  readonly checkpoints?: CheckpointPace;
  readonly log: Log;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Milliseconds since a member's last word; null before the first. */
  readonly heardAgoMs: (member: NodeId) => number | null;
  /** What the others said in the newest round. */
  readonly heard: () => readonly LevelStatus[];
  /** What this member says of itself. Without it the feature level is not raised. */
  readonly own?: () => Pick<LevelStatus, "uptimeMs" | "upgrading">;
  /** How long all members run before the feature level rises. Default: a day. */
  readonly settledMs?: number;
  /** What entries are dated by, and how far this computer's own clock is off. */
  readonly clock: Pick<ClusterClock, "now" | "offMs" | "sound">;
}

/** How long a leader's clock is off before it hands over, and between two tries. */
const wrongClockMs = 5_000;
const transferMs = 5_000;
/** Between two looks at rows and clocks. */
const lookMs = 200;

/** Starts looking; the function returned ends it. */
export function startLeaderDuties(o: LeaderDutiesOptions): () => void {
  const duties = makeLeaderDuties(o);
  let busy = false;
  const timer = setInterval(() => {
    duties.observeRole();
    if (busy) return;
    busy = true;
    void duties
      .look()
      .catch((error: unknown) => o.log.error("duty-failed", { message: error instanceof Error ? error.message : String(error) }))
      .finally(() => (busy = false));
  }, lookMs);
  return () => {
    duties.stopped = true;
    clearInterval(timer);
  };
}

/** What has to be called every so often. */
export interface LeaderDuties {
  /** Set when nothing more may be begun. */
  stopped: boolean;
  observeRole(): void;
  look(): Promise<void>;
}

export const makeLeaderDuties = (o: LeaderDutiesOptions): LeaderDuties => new Duties(o);

class Duties implements LeaderDuties {
  stopped = false;
  readonly #o: LeaderDutiesOptions;
  readonly #contact: ContactClock;
  readonly #membership: MembershipKeeper;
  /** Newest checkpoint seen, and when. */
  #checkpoint = { recordedAt: 0, since: 0 };
  /** Since when its clock has been off, or since it last tried to leave the lead because of that. */
  #wrongSince: number | null = null;

  constructor(o: LeaderDutiesOptions) {
    this.#o = o;
    this.#contact = makeContactClock(o.now);
    this.#membership = makeMembershipKeeper({
      node: o.node,
      world: o.member.store.world,
      raft: o.member.driver,
      now: o.now,
      silenceOf: (members) => this.#contact.ages(members, (id) => this.#heardAt(id)),
      submit: (command) => this.submit(command),
      log: o.log,
    });
  }

  observeRole(): void {
    const { role } = this.#o.member.store;
    this.#contact.onRole(role);
    if (role.state !== "leader") this.#membership.forget();
  }

  /** One look: does at most one thing of each kind that is due. */
  async look(): Promise<void> {
    const { store } = this.#o.member;
    if (this.stopped || store.role.state !== "leader" || theCluster(store.world) === undefined) return;
    await this.#membership.look();
    if (!this.stopped && store.role.state === "leader") await this.#raiseFeatureLevel();
    if (!this.stopped && store.role.state === "leader") await this.#recordCheckpoint();
    if (!this.stopped && store.role.state === "leader") await this.#recordTimesAhead();
    if (!this.stopped && store.role.state === "leader") await this.#leaveToSoundClock();
  }

  /** Submits as this member. Refusals are for the caller to judge; nothing is retried here, the next look does that. */
  submit(command: Command): Promise<Answer> {
    const actor = { name: this.#o.node, role: "member" } as const;
    return new Promise((resolve) => this.#o.member.store.submit({ command, actor, request: null }, resolve));
  }

  async #raiseFeatureLevel(): Promise<void> {
    const { cluster, heard, own, settledMs = settledDayMs, log, member } = this.#o;
    const reached = theCluster(member.store.world)?.row.featureLevel ?? featureLevel;
    if (reached >= featureLevel || own === undefined || upgradeOf(member.store.world, cluster.name)?.state === "running") return;
    const level = settledLevel(member.store, [...heard(), { ...own(), member: member.member, level: featureLevel }], settledMs);
    if (level === null) return;
    const answer = await this.submit({ type: "RaiseFeatureLevel", id: cluster.name, level });
    if (answer.ok) log.info("feature-level", { from: reached, level });
    else log.warn("feature-level-refused", { level, reason: answer.rejection.reason, message: answer.rejection.message });
  }

  async #recordCheckpoint(): Promise<void> {
    const { store } = this.#o.member;
    const { cluster, node, signer, checkpoints, log, now } = this.#o;
    const recordedAt = theCluster(store.world)?.row.checkpoint?.index ?? 0;
    if (recordedAt !== this.#checkpoint.recordedAt || this.#checkpoint.since === 0) {
      this.#checkpoint = { recordedAt, since: now() };
    }
    if (!checkpointDue(this.#checkpoint, store.applied, now(), checkpoints)) return;
    const { index: upTo, chain } = store.auditHead();
    const { digest: state } = store.stateDigest();
    const signature = signer.sign(checkpointStatement({ clusterId: cluster.id, upTo, chain, state, signer: node }));
    const facts = { upTo, chain, state, signer: node, certificate: signer.certificate, signature };
    const answer = await this.submit({ type: "RecordCheckpoint", id: cluster.name, ...facts });
    if (!answer.ok) log.warn("checkpoint-refused", { upTo, reason: answer.rejection.reason, message: answer.rejection.message });
  }

  /** Once for each time at which the log stands still. Before the feature level allows it, only the status tells. */
  async #recordTimesAhead(): Promise<void> {
    const { cluster, clock, log, member } = this.#o;
    const { at } = member.store.moment();
    const row = theCluster(member.store.world)?.row;
    const isKnown = row === undefined || row.featureLevel < LogTimeAhead.level || row.timesAhead?.at(-1)?.log === at;
    if (isKnown || at - clock.now() <= aheadLeastMs) return;
    const answer = await this.submit({ type: "RecordLogTimeAhead", id: cluster.name, clock: clock.now() });
    if (answer.ok && answer.changed) log.warn("log-time-ahead", { ms: at - clock.now(), index: answer.index });
  }

  /** Entries get the right time from this member too; but whoever reads its clock directly, as certificates do, would be told a wrong one. */
  async #leaveToSoundClock(): Promise<void> {
    const { clock, log, member, now } = this.#o;
    const off = clock.offMs ?? 0;
    if (off === 0) this.#wrongSince = null;
    this.#wrongSince ??= off === 0 ? null : now();
    if (this.#wrongSince === null || now() - this.#wrongSince < wrongClockMs) return;
    this.#wrongSince = now();
    const { membership, progress } = member.driver.status();
    const onDuty = new Set(
      [...member.store.world.all<NodeRow>("node")].flatMap(({ row }) => (row.duty === "on-duty" ? [row.member] : [])),
    );
    const others = membership.voters.filter((id) => id !== member.member && onDuty.has(id));
    const able = others.filter((id) => clock.sound.has(id) && progress.get(id)?.active === true);
    const to = able.toSorted((a, b) => (progress.get(b)?.match ?? 0) - (progress.get(a)?.match ?? 0) || a - b)[0];
    log.warn("wrong-clock", { ahead_ms: Math.round(off), to: to ?? "nobody" });
    if (to === undefined) return;
    await member.driver.transfer(to, transferMs).catch((error: Error) => {
      if (error.name !== "TransferFailed") throw error;
      log.warn("wrong-clock", { to, failed: error.message });
    });
  }

  #heardAt(member: NodeId): number | undefined {
    const ago = this.#o.heardAgoMs(member);
    return ago === null ? undefined : this.#o.now() - ago;
  }
}
