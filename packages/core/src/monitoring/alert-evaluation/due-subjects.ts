/** The subjects of one condition whose verdict time alone will change. Times are cluster time. */

/** The cluster's clock may be stepped, so no timer is trusted for longer. */
const waitMsMax = 60_000;

export class DueSubjects {
  readonly #dueAt = new Map<string, number>();
  /** No subject is due before it. */
  #earliest = Infinity;

  /** A subject is due just after its next time, so that a condition may compare with `<` or with `<=`. */
  set(subject: string, times: readonly number[], now: number): void {
    const dueAt = Math.min(...times.filter((time) => time >= now)) + 1;
    if (dueAt === Infinity) this.#dueAt.delete(subject);
    else this.#dueAt.set(subject, dueAt);
    this.#earliest = Math.min(this.#earliest, dueAt);
  }

  take(now: number): readonly string[] {
    if (now < this.#earliest) return [];
    const due: string[] = [];
    this.#earliest = Infinity;
    for (const [subject, dueAt] of this.#dueAt) {
      if (dueAt <= now) due.push(subject);
      else this.#earliest = Math.min(this.#earliest, dueAt);
    }
    for (const subject of due) this.#dueAt.delete(subject);
    return due;
  }

  /** How long the next {@link take} can wait. */
  waitMs(now: number): number {
    return this.#dueAt.size === 0 ? Infinity : Math.min(waitMsMax, this.#earliest - now);
  }
}
