/** One thing that is read again and again, and is unknown when its newest reading has failed or is old. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { factLimits } from "@aether/core/internal/sites/facts/bounds";
import { freshMs } from "@aether/core/internal/sites/facts/protocol";

export type Reading<T> = { readonly value: T; readonly ageMs: number } | { readonly unknown: string };

export const whyText = (error: unknown): string =>
  errorText(error)
    .replaceAll(/\p{Cc}/gu, " ")
    .slice(0, factLimits.whyChars)
    .toWellFormed();

export class Source<T> {
  everyMs: number;
  readonly #name: string;
  readonly #read: () => T | Promise<T>;
  readonly #createdAt: number;
  /** `at`: when the reading began. */
  #newest: { readonly value: T; readonly at: number } | { readonly unknown: string; readonly at: number } | null = null;
  #dueAt = 0;
  #isReading = false;

  constructor(name: string, read: () => T | Promise<T>, everyMs: number, now: number) {
    this.#name = name;
    this.#read = read;
    this.everyMs = everyMs;
    this.#createdAt = now;
  }

  /** Null until the first reading has ended, or is late. */
  reading(now: number): Reading<T> | null {
    const newest = this.#newest;
    if (newest !== null && "unknown" in newest) return { unknown: newest.unknown };
    const ageMs = now - (newest?.at ?? this.#createdAt);
    if (ageMs > freshMs) return { unknown: `${this.#name} has not answered for ${freshMs / 1_000} s` };
    return newest && { value: newest.value, ageMs };
  }

  /** The next poll reads. */
  hurry(): void {
    this.#dueAt = 0;
  }

  /** Reads if that is due. A reading that hangs gets no second one beside it. */
  async poll(now: number): Promise<void> {
    if (this.#isReading || now < this.#dueAt) return;
    this.#isReading = true;
    this.#dueAt = now + this.everyMs;
    try {
      this.#newest = { value: await this.#read(), at: now };
    } catch (error) {
      // A fault's text may hold a number that differs each time, and each new text is an event.
      const before = this.#newest;
      const isKept = before !== null && "unknown" in before && withoutNumbers(before.unknown) === withoutNumbers(whyText(error));
      if (!isKept) this.#newest = { unknown: whyText(error), at: now };
    }
    this.#isReading = false;
  }
}

const withoutNumbers = (text: string): string => text.replaceAll(/\d+/g, "");
