/** When a download tries all members again, and when it gives up. */
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { MemberAway, MemberBusy } from "./request.ts";

const stalledRoundsMax = 5;
/** Five minutes or more. */
const awayRoundsMax = 120;
const waitMs = 5_000;
/** Each refusal costs a member a TLS handshake, and a whole fleet may be waiting for the same download slots. */
const busyWaitMsMax = 30_000;

export class Rounds {
  readonly #isPatient: boolean;
  #stalled = 0;
  #away = 0;
  #busy = 0;

  /**
   * `isPatient`: the download waits out a network outage. Operations need that, because one node's failure stops them, whereas an instance
   * can go to another node.
   */
  constructor(isPatient: boolean) {
    this.#isPatient = isPatient;
  }

  /** After a round in which every member has failed: the pause before the next, or null to give up. A busy member is waited for. */
  pauseMs(faults: readonly unknown[], hasProgressed: boolean): number | null {
    const isAway = this.#isPatient && faults.length > 0 && faults.every((fault) => fault instanceof MemberAway);
    const isBusy = faults.some((fault) => fault instanceof MemberBusy);
    if (isAway) this.#away += 1;
    else if (!hasProgressed && !isBusy) this.#stalled += 1;
    if (this.#stalled >= stalledRoundsMax || this.#away >= awayRoundsMax) return null;
    if (hasProgressed) this.#busy = 0;
    if (isBusy) return Math.random() * backoffMs(waitMs, this.#busy++, busyWaitMsMax);
    return Math.random() * (isAway ? waitMs : backoffMs(200, this.#stalled));
  }
}
