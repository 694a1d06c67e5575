/**
 * The way to the event store for every client of this member. A command is decided locally when this member leads, and is otherwise
 * forwarded to the leader, with the caller's identity. Every caller gets an answer. The reason `ambiguous` means that the command may or may
 * not have been done, and a `leader` of 0 that none is known.
 */
import { isHarmlessToRepeat } from "@aether/core/internal/cluster/restoration/commands";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { reject, type Reason, type Rejection } from "@aether/core/internal/kernel/command";
import { isClusterItself } from "@aether/core/internal/kernel/event";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import type { Clock, Index, NodeId } from "@aether/raft/internal/types";
import type { Answer, EventStore, Submission } from "@aether/store/internal/types";
import { CallerTurns, type Work } from "./caller-turns.ts";

/** The way to the leader, over this member's own stream connection. */
export interface LeaderLink {
  /** `done` is called exactly once, also when the connection breaks (`ambiguous`) or cannot be had (`no_leader`). */
  submit(leader: NodeId, s: Submission, done: (a: Answer) => void): void;
}

export interface GatewayOptions {
  readonly store: EventStore;
  readonly link: LeaderLink;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Default: the event loop's. */
  readonly timers?: Pick<Clock, "after"> & Partial<Pick<Clock, "immediate">>;
  /** Uniform in [0, 1), for the jitter between tries. */
  readonly random: () => number;
}

export interface Gateway {
  /** Shared by all requests and streams of this member. Without it each stream takes turns by itself. */
  readonly turns?: CallerTurns;
  /** One try, no waiting: here or at the leader. For streams, whose clients retry by themselves. */
  submit(s: Submission, done: (a: Answer) => void): void;
  /**
   * Tries until the command is accepted or finally refused, or `deadlineMs` has passed. With a request id it is also tried again after
   * `ambiguous`, because the store answers a repeated id with the first answer. Without one, `ambiguous` is the answer, unless the
   * command is harmless to repeat. A try that has begun in time may take `decisionMs` longer.
   */
  settle(s: Submission, deadlineMs: number, decisionMs?: number): Promise<Answer>;
  /**
   * A read barrier. Resolves with an index that this member has applied, and that includes everything acknowledged before the call; or with
   * a rejection when no quorum confirms it in time.
   */
  barrier(deadlineMs: number): Promise<Index | Rejection>;
}

/** Refusals that say nothing was appended, so that trying again is always safe. */
const harmless: ReadonlySet<Reason> = new Set(["no_leader", "not_ready", "overloaded"]);
const pauseMinMs = 20;
const pauseMaxMs = 250;

export function makeGateway(o: GatewayOptions): Gateway {
  const { timers = systemClock } = o;
  const submit = (s: Submission, done: (a: Answer) => void): void => {
    const { role } = o.store;
    if (role.state === "leader") return o.store.submit(s, done);
    if (role.leader === 0) return done({ ok: false, rejection: noLeader(), leader: 0 });
    o.link.submit(role.leader, s, done);
  };
  const immediate = (turn: () => void): void => (timers.immediate ? timers.immediate(turn) : systemClock.immediate(turn));
  const turns = new CallerTurns({ now: o.now, immediate }, () => o.store.role);
  const submitOnce = (s: Submission, deadlineMs: number): Promise<Answer> =>
    new Promise((resolve, fail) => {
      let state: "waiting" | "submitted" | "expired" = "waiting";
      const cancel = timers.after(deadlineMs, () => {
        resolve({ ok: false, rejection: state === "waiting" ? notItsTurn : unanswered(s), leader: o.store.role.leader });
        state = "expired";
      });
      const work: Work = (release) => {
        // The caller has been told that nothing was done.
        if (state === "expired") return release();
        state = "submitted";
        try {
          submit(s, (answer) => {
            release();
            cancel();
            resolve(answer);
          });
        } catch (error) {
          // A rule that throws fails its own request, and not the caller in whose turn it ran.
          release();
          fail(error);
        }
      };
      if (isClusterItself(s.actor)) work(() => undefined);
      else turns.add({ key: `requests of ${s.actor.role}:${s.actor.name}`, usesReserve: false }, work);
    });
  return {
    turns,
    submit,
    settle: async (s, deadlineMs, decisionMs = 0) => {
      const until = o.now() + deadlineMs;
      let pause = pauseMinMs;
      let mayBeDone = false;
      for (;;) {
        const answer = await submitOnce(s, Math.max(1, until - o.now()) + decisionMs);
        if (answer.ok || !worthAnotherTry(answer.rejection.reason, s)) return answer;
        mayBeDone ||= answer.rejection.reason === "ambiguous";
        const wait = pause * (0.5 + o.random());
        if (o.now() + wait >= until) return { ...answer, rejection: outOfTime(s, answer.rejection, deadlineMs, mayBeDone) };
        await new Promise<void>((resume) => timers.after(wait, resume));
        pause = backoffMs(pause, 1, pauseMaxMs);
      }
    },
    barrier: async (deadlineMs) => {
      try {
        return await o.store.barrier(deadlineMs);
      } catch (error) {
        if (!(error instanceof Error) || error.name !== "ReadFailed") throw error;
        const { why } = error as Error & { why: string };
        const hint = "try again, ask another node, or read with ?consistency=stale";
        if (why === "deadline") return reject("deadline", `the read was not confirmed by a quorum within ${deadlineMs} ms`, hint);
        if (why === "readQuota") return reject("overloaded", "too many reads are waiting for a quorum", hint);
        return reject("no_leader", `the read was not confirmed: ${why}`, hint);
      }
    },
  };
}

function worthAnotherTry(reason: Reason, s: Submission): boolean {
  return harmless.has(reason) || (reason === "ambiguous" && (s.request !== null || isHarmlessToRepeat(s.command)));
}

const notItsTurn = reject("overloaded", "earlier commands are still unanswered", "slow down and try again");

const noLeader = (): Rejection =>
  reject("no_leader", "no leader is known at the moment", "an election usually takes less than two seconds: try again");

function unanswered(s: Submission, obstacle = ""): Rejection {
  return reject(
    "ambiguous",
    `no answer to ${s.command.type} in time${obstacle}: it may or may not have been done`,
    "look whether it was done before you repeat it: aether events",
  );
}

/** What to say when time is up. `deadline` promises that nothing was done, so one try of unknown fate rules it out. */
function outOfTime(s: Submission, last: Rejection, deadlineMs: number, mayBeDone: boolean): Rejection {
  if (mayBeDone) return unanswered(s, last.reason === "ambiguous" ? "" : ` (${last.message})`);
  return reject("deadline", `${s.command.type} was not taken within ${deadlineMs} ms: ${last.message}`, last.hint);
}
