/**
 * Sends one receiver its notifications, tests and heartbeats, one step at a time, for as long as this member leads. Its own times are
 * monotonic.
 *
 * A notification takes two steps: `OrderNotification` commits the message as the row's `pending`, and then it is sent until it has arrived
 * or is abandoned.
 */
import { alerts, type Alert } from "@aether/core/internal/monitoring/alert/state";
import type { World } from "@aether/core/internal/kernel/world";
import {
  OrderNotification,
  RecordHeartbeat,
  RecordNotification,
  RecordReceiverTest,
} from "@aether/core/internal/monitoring/receiver/commands";
import { clusterOf } from "@aether/core/internal/monitoring/receiver/decide";
import type { Message } from "@aether/core/internal/monitoring/receiver/events";
import { deliveryStatus } from "@aether/core/internal/monitoring/receiver/pending-notifications";
import { receivers, type ReceiverRow } from "@aether/core/internal/monitoring/receiver/state";
import type { Target } from "@aether/core/internal/monitoring/receiver/target";
import { keyOf, type Notification } from "@aether/core/internal/monitoring/receiver/text";
import type { Clock } from "@aether/raft/internal/types";
import { BackOff } from "../../cluster/runner/back-off.ts";
import type { ControllerContext } from "../../cluster/runner/controller.ts";

/** The outcome of one attempt to send. A message that has arrived may have a fault too, when some of its addresses were refused. */
export interface Outcome {
  readonly arrived: boolean;
  readonly fault: string;
}

export interface CourierPorts {
  readonly timers: Pick<Clock, "now">;
  readonly gateway: { barrier(withinMs: number): Promise<unknown> };
  /** Never rejects. */
  readonly deliver: (target: Target, notification: Notification, signal: AbortSignal) => Promise<Outcome>;
}

const retryMs = [5_000, 300_000] as const;
/** A message that has failed for so long makes way for one that is up to date. */
const abandonMs = 3_600_000;
const barrierMs = 2_000;
/** The pause after a step that could not finish, such as for lack of a quorum. */
const pauseMs = 1_000;

/** Heartbeats stop once all other receivers have failed for this long. */
const unreachedMs = 300_000;

/** Whether every receiver of messages has been failing. Heartbeats then stop, because only their absence can still alert somebody. */
function reachesNobody(world: World, clusterNow: number): boolean {
  const told = [...world.all(receivers)].filter(({ row }) => row.paused === null && row.spec.target.type !== "heartbeat");
  return (
    told.length > 0 && told.every(({ row }) => row.pending !== null && clusterNow - (row.fault?.since ?? Infinity) > unreachedMs)
  );
}

export class Courier {
  /** The step that is under way. */
  busy: Promise<void> | null = null;
  readonly #name: string;
  readonly #ports: CourierPorts;
  readonly #context: ControllerContext;
  readonly #signal: AbortSignal;
  readonly #backOff = new BackOff(...retryMs);
  /** The receiver's revision and last delivery for which the times below were computed. `delivered: -1` forces a new computation. */
  #known = { revision: -1, delivered: -1 };
  #nextNotificationAt = Infinity;
  #remindAt = Infinity;
  #beatAt = -Infinity;
  #notBefore = -Infinity;
  /** What has arrived and is not recorded yet must not be sent again. */
  #arrived: { readonly index: number; readonly outcome: Outcome } | null = null;

  constructor(name: string, ports: CourierPorts, context: ControllerContext, signal: AbortSignal) {
    this.#name = name;
    this.#ports = ports;
    this.#context = context;
    this.#signal = signal;
  }

  /** Starts the next step if it is due. `changed`: the alerts that have changed, or null when any may have. */
  pass(row: ReceiverRow, changed: readonly Alert[] | null, clusterNow: number): void {
    const now = this.#ports.timers.now();
    this.#schedule(row, changed, now, clusterNow);
    if (this.busy !== null) return;
    const { at, step } = this.#next(row, now, clusterNow);
    const waitMs = Math.max(at, this.#notBefore) - now;
    if (waitMs > 0) return this.#context.wakeIn(waitMs);
    this.busy = step().then((isDone) => {
      this.busy = null;
      this.#notBefore = this.#ports.timers.now() + (isDone ? 0 : pauseMs);
      this.#context.wake();
    });
  }

  /**
   * Brings the times of the next notification and the next reminder up to date. They are computed again when the receiver was changed or a
   * message was delivered. Otherwise only the changed alerts can bring them forward.
   */
  #schedule(row: ReceiverRow, changed: readonly Alert[] | null, now: number, clusterNow: number): void {
    const known = { revision: row.revision, delivered: row.delivered?.index ?? 0 };
    const isRevised = known.revision !== this.#known.revision;
    const isFresh = isRevised || known.delivered !== this.#known.delivered;
    if (isRevised) this.#backOff.done();
    if (isFresh) {
      this.#known = known;
      this.#nextNotificationAt = Infinity;
      this.#remindAt = Infinity;
      this.#beatAt = -Infinity;
    }
    const { groupMs, repeatMs } = row.spec;
    // The log's time may be ahead of the clock, so no wait is longer than its whole span.
    const after = (at: number, spanMs: number): number => now + Math.min(spanMs, at + spanMs - clusterNow);
    // A sweep reads the same alerts again. If it could shorten a wait, a clock that was set ahead would end the wait early.
    const keepsWait = changed === null && this.#nextNotificationAt < Infinity;
    for (const alert of isFresh || changed === null ? this.#context.world.all(alerts) : changed) {
      const status = deliveryStatus(row, alert);
      // A status with a time is news: the alert has begun to fire, or is resolved.
      if (status !== null && "at" in status && !keepsWait)
        this.#nextNotificationAt = Math.min(this.#nextNotificationAt, after(status.at, groupMs));
      else if (status?.is === "unanswered" && repeatMs > 0 && this.#remindAt === Infinity)
        this.#remindAt = after(row.delivered?.at ?? 0, repeatMs);
    }
  }

  /** The next step, and when it is due. A step resolves with whether it came to its end. */
  #next(row: ReceiverRow, now: number, clusterNow: number): { readonly at: number; readonly step: () => Promise<boolean> } {
    const { spec, test, pending } = row;
    const name = this.#name;
    const { target } = spec;
    const empty = (at: number): Message => ({ cluster: clusterOf(this.#context.world), at, groups: [] });
    // A test's `fault` is null until it has been sent. It goes out even to a paused receiver.
    if (test?.fault === null)
      return {
        at: now,
        step: () =>
          this.#send(test.index, empty(test.at), ({ fault }) => RecordReceiverTest.of(name, { request: test.index, fault })),
      };
    if (row.paused !== null) return { at: Infinity, step: () => Promise.resolve(true) };
    if (target.type === "heartbeat") {
      const step = () => {
        this.#beatAt = now + target.everyMs;
        if (reachesNobody(this.#context.world, clusterNow)) return Promise.resolve(true);
        return this.#send(null, empty(clusterNow), ({ fault }) => RecordHeartbeat.of(name, { fault }));
      };
      return { at: this.#beatAt, step };
    }
    if (pending === null) return { at: Math.min(this.#nextNotificationAt, this.#remindAt), step: () => this.#order(now) };
    const isTooOld = row.fault !== null && clusterNow - pending.message.at > abandonMs;
    const record = ({ arrived, fault }: Outcome) => {
      if (arrived) this.#backOff.done();
      else this.#backOff.failed(this.#ports.timers.now());
      if (!arrived && isTooOld) this.#known = { ...this.#known, delivered: -1 };
      const failure = isTooOld ? "abandoned" : "failed";
      return RecordNotification.of(name, {
        request: pending.index,
        outcome: arrived ? "delivered" : failure,
        fault,
      });
    };
    return { at: this.#backOff.until, step: () => this.#send(pending.index, pending.message, record) };
  }

  async #order(now: number): Promise<boolean> {
    const reminder = now >= this.#remindAt;
    this.#nextNotificationAt = Infinity;
    this.#remindAt = Infinity;
    const answer = await this.#context.submit(OrderNotification.of(this.#name, { reminder }));
    // The times are found again: there may have been nothing to say after all, or the message may never arrive.
    this.#known = { ...this.#known, delivered: -1 };
    return answer.ok && this.#context.world.get(receivers, this.#name)?.row.pending != null;
  }

  /** `index`: of the log entry that ordered the message; null for a heartbeat. */
  async #send(
    index: number | null,
    message: Message,
    receipt: (outcome: Outcome) => Parameters<ControllerContext["submit"]>[0],
  ): Promise<boolean> {
    const { world, isActive, submit } = this.#context;
    let outcome = this.#arrived?.index === index ? this.#arrived.outcome : undefined;
    if (outcome === undefined) {
      // A leader that has been replaced must stay quiet: the next one may have sent it, and a heartbeat says that a quorum stands.
      if (typeof (await this.#ports.gateway.barrier(barrierMs)) !== "number" || !isActive()) return false;
      const row = world.get(receivers, this.#name)?.row;
      if (row === undefined) return true;
      const key = keyOf(message, index ?? 0);
      outcome = await this.#ports.deliver(
        row.spec.target,
        { key, receiver: this.#name, message, incidents: row.incidents },
        this.#signal,
      );
      if (index !== null && outcome.arrived) this.#arrived = { index, outcome };
    }
    return !this.#signal.aborted && (await submit(receipt(outcome))).ok;
  }
}
