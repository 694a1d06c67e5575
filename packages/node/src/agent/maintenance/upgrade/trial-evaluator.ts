/**
 * Evaluates an agent on trial by what it says on its control socket. It needs no member: an agent that is not heard fails.
 *
 * A trial must fail early enough for the old release to be heard again, before the lease ends the node's singletons, and before the
 * cluster takes the node for lost and starts its workloads elsewhere.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { beatMs, leaseMs, lostMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { isSameRelease } from "@aether/core/internal/cluster/upgrade/versions";
import type { AgentStatus } from "../../control.ts";
import type { Contact } from "../../ports.ts";

export type AgentVerdict = { readonly kind: "passed" } | { readonly kind: "open" | "failed"; readonly why: string };

const silentMsMax = { leased: leaseMs - beatMs, other: lostMs - 2 * beatMs };
/** A hung agent is failed quickly, because it still receives a share of the DNS resolver's queries. */
const hangMsMax = beatMs;

/** A restart begins right after a confirmation, which takes up to a second and a half. */
export const isFresh = ({ heardAt }: Contact, now: number): boolean => heardAt > 0 && now - heardAt <= beatMs / 2;

/**
 * Whether a trial failed only because the agent was late, as a good release is on a busy machine. Released supervisors report nothing but
 * these words, so they must stay.
 */
export const isMissedDeadline = (why: string): boolean => /^(?:it hangs:|the cluster has not heard it for )/.test(why);

export class AgentTrialEvaluator {
  readonly #release: string;
  #heardAt: number;
  #needsLease: boolean;
  #answeredAt: number | null = null;
  #reportedAt: number | null = null;
  #fault = "it does not answer on its socket";

  /** `before`: of the agent that has stopped for the trial. */
  constructor(release: string, before: Contact) {
    this.#release = release;
    this.#heardAt = before.heardAt;
    this.#needsLease = before.needsLease;
  }

  /** `status`: null when it gave none. `now`: milliseconds since the boot. */
  evaluate(status: Pick<AgentStatus, "release" | "contact" | "fault"> | null, now: number): AgentVerdict {
    if (status !== null && !isSameRelease(status.release ?? "", this.#release))
      return { kind: "failed", why: `it calls itself ${status.release ?? "nothing"}` };
    if (status !== null) this.#fault = status.fault || "it has no session";
    if (status?.contact !== undefined) {
      const { heardAt, hasReported, needsLease } = status.contact;
      this.#answeredAt = now;
      this.#heardAt = Math.max(this.#heardAt, heardAt);
      this.#needsLease = needsLease;
      if (hasReported) this.#reportedAt ??= now;
      // A heartbeat from a while after its report: it has got through its first views.
      if (heardAt >= (this.#reportedAt ?? Infinity) + beatMs / 2 && isFresh(status.contact, now)) return { kind: "passed" };
    }
    if (now - (this.#answeredAt ?? now) > hangMsMax)
      return { kind: "failed", why: "it hangs: it has stopped answering on its socket" };
    const limitMs = this.#needsLease ? silentMsMax.leased : silentMsMax.other;
    if (now - this.#heardAt > limitMs)
      return { kind: "failed", why: `the cluster has not heard it for ${limitMs / 1_000} s (${this.#fault})` };
    return { kind: "open", why: "the cluster has not recorded its report" };
  }
}

/**
 * Returns a function that gives the answer of `ask`, or null after `withinMs`. An answer that comes later is kept for the next call: on a busy
 * machine every answer is late, and an agent that works would otherwise seem to hang.
 */
export function keepLateAnswers<A>(ask: () => Promise<A>, withinMs: number): () => Promise<A | null> {
  let pending: Promise<{ readonly answer: A }> | undefined;
  return async () => {
    pending ??= ask().then((answer) => ({ answer }));
    const answered = await Promise.race([pending, sleep(withinMs, null)]);
    if (answered === null) return null;
    pending = undefined;
    return answered.answer;
  };
}
