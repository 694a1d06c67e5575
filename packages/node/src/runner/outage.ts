import type { Role } from "@aether/raft/types";

/** A leader excuses no more silence than this. */
export const graceMsMax = 60_000;

/** How long this member has known no leader. Whatever silenced the old one may have silenced others, so a new leader grants them that time. */
export class Outage {
  readonly #now: () => number;
  #since: number | null;

  /** `now` is monotonic. A member starts without a leader. */
  constructor(now: () => number) {
    this.#now = now;
    this.#since = now();
  }

  onRole({ state, leader }: Role): void {
    if (state !== "leader") this.#since = leader === 0 ? (this.#since ?? this.#now()) : null;
  }

  /** This member leads now. Returns the milliseconds to grant. */
  end(): number {
    const ms = this.#since === null ? 0 : this.#now() - this.#since;
    this.#since = null;
    return Math.min(graceMsMax, ms);
  }
}
