/** Limits the requests of each tenant's people at this member: their rate, and how many are open. Nobody else is counted. */
import type { Writable } from "node:stream";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import { TenantShares } from "../../base/http/tenant-shares.ts";
import type { Call } from "./https-server.ts";

/** Nothing of the request was done, so the client may send it again after the wait. */
export interface Throttled {
  readonly rejection: Rejection;
  readonly retryAfterSeconds: number;
}

/** A token bucket. */
interface Bucket {
  readonly tokens: number;
  readonly filledAt: number;
}

/** A tenant that has been quiet may send the requests of so many seconds at once. */
const burstSeconds = 10;
/** A list reads many rows. It costs no more than the burst at the lowest rate, so it is always possible. */
const tokensPerList = 10;
/** All tenants together get a quarter of a member's connections. A feed or a websocket counts for as long as it is open. */
const openMax = { each: 256, all: 1_024 };

export class TenantRequests {
  readonly #rateOf: (tenant: string) => number;
  readonly #now: () => number;
  readonly #buckets = new Map<string, Bucket>();
  readonly #open = new TenantShares("room for open requests", openMax);

  /** `rateOf` gives the tenant's requests per second. */
  constructor(rateOf: (tenant: string) => number, now = (): number => performance.now()) {
    this.#rateOf = rateOf;
    this.#now = now;
  }

  /** Null if the request may go on. `holder` is its answer or its socket. */
  admit({ caller, route }: Pick<Call, "caller" | "route">, holder: Writable): Throttled | null {
    const tenant = tenantOf(caller);
    if (tenant === undefined) return null;
    const rate = this.#rateOf(tenant);
    const missingTokens = this.#take(tenant, rate, "list" in route ? tokensPerList : 1);
    if (missingTokens > 0) {
      const message = `tenant ${tenant} sends more than its ${rate} requests a second`;
      const hint = `wait and try again, or ask an operator for: aether tenant set ${tenant} --requests N`;
      return { rejection: reject("too_many", message, hint), retryAfterSeconds: Math.ceil(missingTokens / rate) };
    }
    const rejection = this.#open.takeUntilClose(tenant, holder);
    return rejection === null ? null : { rejection, retryAfterSeconds: 1 };
  }

  /** Takes the tokens and returns 0, or takes none and returns how many are missing. */
  #take(tenant: string, rate: number, wanted: number): number {
    const now = this.#now();
    const { tokens: left = Infinity, filledAt = now } = this.#buckets.get(tenant) ?? {};
    const tokens = Math.min(burstSeconds * rate, left + (rate * (now - filledAt)) / 1_000);
    if (tokens < wanted) return wanted - tokens;
    this.#buckets.set(tenant, { tokens: tokens - wanted, filledAt: now });
    return 0;
  }
}
