/** A dry run tells whether a project's value is the one that it offered last, and leaves no entry in the log. So it can try only a few. */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { OfferOutcome } from "@aether/core/internal/workloads/secret/routes";

const wrongValuesMax = 10;
const periodMs = 3_600_000;

export class GuessLimit {
  /** The fingerprints of this period's wrong values, by the secret's path. */
  readonly #wrong = new Map<string, Set<string>>();
  #periodEndsAt = 0;

  /** Is asked once the outcome is known, so that parallel requests count, and refused ones do not. At the limit it refuses the right value too. */
  admit(path: string, fingerprint: string, outcome: OfferOutcome, now: number): Rejection | null {
    if (now >= this.#periodEndsAt) {
      this.#wrong.clear();
      this.#periodEndsAt = now + periodMs;
    }
    const wrong = this.#wrong.get(path) ?? new Set<string>();
    if (wrong.size >= wrongValuesMax)
      return reject(
        "conflict",
        `dry runs have tried ${wrongValuesMax} other values for the secret ${path}`,
        "wait an hour, or: aether deploy FILE",
      );
    if (outcome === "changed" || outcome === "kept") this.#wrong.set(path, wrong.add(fingerprint));
    return null;
  }

  /** A value that is deployed is in the log. So a project whose secret changes with each `apply` never meets the limit. */
  forget(path: string, fingerprint: string): void {
    this.#wrong.get(path)?.delete(fingerprint);
  }
}
