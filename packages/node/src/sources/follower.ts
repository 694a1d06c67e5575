/** Decides when one git source polls, reports and is evaluated, for as long as this member leads. Its own times are monotonic. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { failpoints } from "@aether/core/internal/kernel/failpoint";
import { EvaluateGitCommit, RecordGitStatus } from "@aether/core/internal/sources/git-source/commands";
import { evaluateCommit, isFollowing, needsReapply } from "@aether/core/internal/sources/git-source/progress";
import type { DriftPatch } from "@aether/core/internal/sources/git-source/routes";
import { gitSources, type DueStatus, type GitSource } from "@aether/core/internal/sources/git-source/state";
import { withLastLines } from "@aether/core/internal/sources/git-source/status-lines";
import type { DeclaredObject } from "@aether/core/internal/sources/object/object";
import type { Clock } from "@aether/raft/internal/types";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import type { Log } from "../base/process/log.ts";
import { BackOff } from "../cluster/runner/back-off.ts";
import type { ControllerContext } from "../cluster/runner/controller.ts";
import type { Reported } from "./git/forge.ts";

export interface FollowedRepository {
  sync(source: GitSource, retries: boolean, signal: AbortSignal): Promise<void>;
  makePatch(source: GitSource, commit: string, signal: AbortSignal, proposed?: readonly DeclaredObject[]): Promise<DriftPatch>;
}

export interface FollowerPorts {
  readonly timers: Pick<Clock, "now">;
  readonly log: Log;
  readonly barrier: () => Promise<boolean>;
  readonly openRepository: (name: string) => Promise<FollowedRepository>;
  /** Never rejects. */
  readonly report: (source: GitSource, status: DueStatus, signal: AbortSignal) => Promise<Reported>;
}

/** The least time between the starts of two polls, however many webhooks come. */
const gapMs = 500;
/** A commit that was refused or waits is planned again this rarely, unless somebody asks. */
const retryMs = 15_000;
/** A program without a health check runs for a moment even if it crashes, so health must last this long. */
const provenMs = 3_000;

export class Follower {
  readonly #name: string;
  readonly #ports: FollowerPorts;
  readonly #context: ControllerContext;
  readonly #stopping = new AbortController();
  readonly #backOffs = { sync: new BackOff(1_000, 60_000), report: new BackOff(2_000, 300_000) };
  #repository: Promise<FollowedRepository> | undefined;
  /** The repository takes one piece of work at a time. */
  readonly #queue = new OneAtATime();
  /** Ends the poll that is under way. */
  #polling: AbortController | null = null;
  #reporting: Promise<void> | null = null;
  /** Polls are numbered. Whoever asks gets the number of one that begins afterwards. */
  #rounds = { begun: 0, ended: 0, asked: 0 };
  #last = { key: "", polledAt: -Infinity, retriedAt: -Infinity };
  #revision = 0;
  #healthy = { key: "", since: 0 };

  constructor(name: string, ports: FollowerPorts, context: ControllerContext) {
    this.#name = name;
    this.#ports = ports;
    this.#context = context;
  }

  /** Starts what is due. `now` is cluster time. */
  pass(source: GitSource, now: number): void {
    const isOn = isFollowing(this.#context.world, source.row, now);
    const isRevised = source.row.revision !== this.#revision;
    this.#revision = source.row.revision;
    // New settings or a suspension wait neither for a fetch that hangs, nor for a back-off.
    if (isRevised || !isOn) this.#polling?.abort();
    if (isRevised) this.#backOffs.report.done();
    if (isOn) this.#pollIfDue(source);
    else {
      this.#last.key = "";
      this.#rounds.ended = this.#rounds.asked;
    }
    if (source.row.sponsor !== null) this.#reportIfDue(source, now);
    this.#evaluate(source, now);
  }

  /** Gives the number of the poll that it asks for. */
  ask(): number {
    this.#context.wake();
    return (this.#rounds.asked = Math.max(this.#rounds.begun, this.#rounds.ended) + 1);
  }

  hasEnded = (round: number): boolean => this.#rounds.ended >= round;

  makePatch = (source: GitSource, commit: string, proposed?: readonly DeclaredObject[]): Promise<DriftPatch> =>
    this.#enqueue((repository) => repository.makePatch(source, commit, this.#stopping.signal, proposed));

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all([this.#queue.settle(), this.#reporting]);
  }

  #pollIfDue(source: GitSource): void {
    if (this.#polling !== null) return;
    const { row } = source;
    const { world, wake, wakeIn } = this.#context;
    const now = this.#ports.timers.now();
    const rounds = this.#rounds;
    const key = `${row.revision} ${row.blocked?.gate?.approvedBy ?? ""}`.trimEnd();
    const isAsked = rounds.asked > rounds.ended || key !== this.#last.key;
    const isDrifted = row.blocked === null && row.fetchFault === null && needsReapply(world, source);
    const at = this.#last.polledAt + (isAsked || isDrifted ? gapMs : row.spec.intervalMs);
    // After a failure the back-off replaces the interval, or a webhook whose fetch fails once would be lost for all of it.
    const retryAt = this.#backOffs.sync.until;
    const dueAt = isAsked || retryAt === -Infinity ? at : retryAt;
    if (now < dueAt) return wakeIn(dueAt - now);
    const retries = isAsked || now >= this.#last.retriedAt + retryMs;
    const round = (rounds.begun = Math.max(rounds.begun, rounds.ended) + 1);
    const abort = new AbortController();
    const signal = AbortSignal.any([abort.signal, this.#stopping.signal]);
    this.#last = { key, polledAt: now, retriedAt: retries ? now : this.#last.retriedAt };
    this.#polling = abort;
    void this.#enqueue((repository) => repository.sync(source, retries, signal))
      .then(
        () => this.#noteOutcome(null),
        (error: unknown) => signal.aborted || this.#noteOutcome(errorText(error)),
      )
      .finally(() => {
        this.#polling = null;
        rounds.ended = Math.max(rounds.ended, round);
        wake();
      });
  }

  /** A fault of the fetch is in the row. `failure` is any other, such as a lost quorum. */
  #noteOutcome(failure: string | null): void {
    if (failure !== null) this.#ports.log.warn("git-sync-failed", { source: this.#name, why: failure });
    const hasFailed = failure !== null || this.#context.world.get(gitSources, this.#name)?.row.fetchFault != null;
    if (hasFailed) this.#backOffs.sync.failed(this.#ports.timers.now());
    else this.#backOffs.sync.done();
  }

  #enqueue<T>(work: (repository: FollowedRepository) => Promise<T>): Promise<T> {
    return this.#queue.run(async () => work(await (this.#repository ??= this.#ports.openRepository(this.#name))));
  }

  #reportIfDue(source: GitSource, clusterNow: number): void {
    const [status] = source.row.statuses;
    const backOff = this.#backOffs.report;
    const { world, submit, isActive, wake, wakeIn } = this.#context;
    if (status === undefined || this.#reporting !== null) return;
    const waitMs = backOff.until - this.#ports.timers.now();
    if (waitMs > 0) return wakeIn(waitMs);
    const report = async (): Promise<boolean> => {
      // A leader that has been replaced must stay quiet, or its "pending" could follow the next one's "success".
      if (!(await this.#ports.barrier()) || !isActive()) return false;
      const described = withLastLines(world, source, status, clusterNow);
      const { isDone, fault } = await this.#ports.report(source, described, this.#stopping.signal);
      await failpoints.at?.("afterGitStatus");
      if (this.#stopping.signal.aborted) return false;
      return (
        (await submit(RecordGitStatus.of(this.#name, { commit: status.commit, state: status.state, isDone, fault }))).ok && isDone
      );
    };
    this.#reporting = report()
      .catch(() => false)
      .then((isDone) => {
        if (isDone) backOff.done();
        else backOff.failed(this.#ports.timers.now());
        this.#reporting = null;
        wake();
      });
  }

  #evaluate(source: GitSource, clusterNow: number): void {
    const { applied } = source.row;
    const { world, submit, wakeIn } = this.#context;
    const now = this.#ports.timers.now();
    if (applied === null) return;
    const { health } = evaluateCommit(world, source, applied, clusterNow);
    const key = `${health} ${applied.changedAt}`;
    if (key !== this.#healthy.key) this.#healthy = { key, since: now };
    const isProven = health === "failed" || applied.workloads.length === 0 || now - this.#healthy.since >= provenMs;
    if (health !== "pending" && health !== applied.health && isProven) void submit(EvaluateGitCommit.of(this.#name, {}));
    // Workloads change too often to be watched. A rollback comes with a change of a deployment, which is.
    if (applied.health !== "healthy") wakeIn(health === "failed" ? 10_000 : 500);
  }
}
