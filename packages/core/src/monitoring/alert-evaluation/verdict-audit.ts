/** Finds the verdicts of one condition that only the periodic sweep has changed (docs/internals/controllers.md). Times are cluster time. */
import type { SubjectReads } from "../../kernel/subscriptions/subject-reads.ts";

export type Verdict = "well" | "breach" | "unknown";

export class VerdictAudit {
  /** The subjects whose wake-up was missed. The reader empties it. */
  readonly missed = new Array<string>();
  /** The last checks of the subjects that were not well. The others take no memory. */
  readonly #unwell = new Map<string, { readonly verdict: Verdict; readonly at: number }>();
  /** The subjects that wait for a check only because of the sweep. */
  #audited = new Set<string>();
  #earlierReads: SubjectReads | undefined;
  #firstCheckAt = { beforeSweep: Infinity, sinceSweep: Infinity };

  /** `earlierReads` go on until {@link end}, so that a change between the sweep and a subject's check still marks the subject. */
  begin(subjects: readonly string[], earlierReads: SubjectReads): void {
    this.#audited = new Set(subjects);
    this.#earlierReads = earlierReads;
    this.#firstCheckAt = { beforeSweep: this.#firstCheckAt.sinceSweep, sinceSweep: Infinity };
  }

  /** A change has marked the subject, so its verdict may differ. */
  excuse(subject: string): void {
    this.#audited.delete(subject);
  }

  /** Call it for every check. `verdictAt` checks the present rows as of another time. */
  record(subject: string, verdict: Verdict, at: number, verdictAt: (time: number) => Verdict): void {
    const last = this.#unwell.get(subject) ?? { verdict: "well", at: Math.min(at, this.#firstCheckAt.beforeSweep) };
    if (verdict === "well") this.#unwell.delete(subject);
    else this.#unwell.set(subject, { verdict, at });
    this.#firstCheckAt.sinceSweep = Math.min(this.#firstCheckAt.sinceSweep, at);
    if (!this.#audited.delete(subject) || verdict === last.verdict) return;
    const isCausedByTime = verdictAt(last.at) !== verdict;
    if (!isCausedByTime) this.missed.push(subject);
  }

  end(): void {
    this.#audited.clear();
    this.#earlierReads?.stop();
    this.#earlierReads = undefined;
  }
}
