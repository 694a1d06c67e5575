/** Rate limits for logins: how much callers without a certificate may ask of a member, and through it of the provider. */

const perAddress = { burst: 60, perSecond: 2 };
const inAll = { burst: 200, perSecond: 20 };
const addressesMax = 10_000;

type Rate = typeof inAll;

/** Token buckets, each kept as the time at which it is full again. */
export class StrangerLimits {
  /** Least recently admitted first. */
  readonly #fullAt = new Map<string, number>();
  #allFullAt = 0;

  /** `now`: monotonic milliseconds. What one address is refused does not count against the others. */
  admits(address: string, now: number): boolean {
    const own = take(this.#fullAt.get(address) ?? 0, perAddress, now);
    const all = take(this.#allFullAt, inAll, now);
    if (own === null || all === null) return false;
    this.#allFullAt = all;
    this.#fullAt.delete(address);
    this.#fullAt.set(address, own);
    if (this.#fullAt.size > addressesMax) this.#fullAt.delete(this.#fullAt.keys().next().value ?? "");
    return true;
  }
}

function take(fullAt: number, { burst, perSecond }: Rate, now: number): number | null {
  const next = Math.max(fullAt, now) + 1_000 / perSecond;
  return next - now > (burst * 1_000) / perSecond ? null : next;
}
