/**
 * Limits the requests of each tenant's people at this member: their rate, and how many are open. All who have the same scope or right to
 * propose count like one tenant, because each job of a pipeline has a new name. Nobody else is counted.
 */
import type { Writable } from "node:stream";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import type { Identity } from "@aether/core/internal/kernel/event";
import type { Rights } from "@aether/core/internal/kernel/access-rights";
import { rightsTag } from "@aether/core/internal/identity/scope/rights";
import { defaultRequestsPerSecond } from "@aether/core/internal/workloads/tenant/quotas";
import { TenantShares } from "../../base/http/tenant-shares.ts";
import type { Call } from "./https-server.ts";

export type Admission = { readonly kind: "admitted"; readonly delayMs: number } | Throttled;

/** Nothing of the request was done, so the client may send it again after the wait. */
export interface Throttled {
  readonly kind: "throttled";
  readonly rejection: Rejection;
  readonly retryAfterSeconds: number;
}

/** A token bucket. It has fewer than no tokens while requests are delayed. */
interface Bucket {
  readonly tokens: number;
  readonly filledAt: number;
}

/** A tenant that has been quiet may send the requests of so many seconds at once. */
const burstSeconds = 10;
/**
 * A request is delayed for up to so long rather than refused. So a client that waits for its answers is only slowed down, also if it does
 * not know Retry-After. Clients allow a member 2 s beyond the deadline of a write.
 */
const delayMsMax = 2_000;
/** A list reads many rows. It costs no more than the burst at the lowest rate, so it is always possible. */
const tokensPerList = 10;
/** All tenants together get a quarter of a member's connections. A feed or a websocket counts for as long as it is open. */
const openMax = { each: 256, all: 1_024 };

export class TenantRequests {
  readonly #rateOf: (tenant: string) => number;
  readonly #now: () => number;
  readonly #rightsOf: (caller: Identity) => Rights;
  readonly #buckets = new Map<string, Bucket>();
  readonly #open = new TenantShares("room for open requests", openMax);

  /** `rateOf` gives the tenant's requests per second. */
  constructor(
    rateOf: (tenant: string) => number,
    now = (): number => performance.now(),
    rightsOf = (_caller: Identity): Rights => ({}),
  ) {
    this.#rateOf = rateOf;
    this.#now = now;
    this.#rightsOf = rightsOf;
  }

  /** `holder` is the request's answer or its socket. */
  admit({ caller, route }: Pick<Call, "caller" | "route">, holder: Writable): Admission {
    const tenant = tenantOf(caller);
    const tag = rightsTag(this.#rightsOf(caller));
    const key = tag === undefined ? tenant : `~${tag}`;
    if (key === undefined) return { kind: "admitted", delayMs: 0 };
    const rate = tenant === undefined ? defaultRequestsPerSecond : this.#rateOf(tenant);
    const now = this.#now();
    const tokens = this.#countTokens(key, rate, now) - ("list" in route ? tokensPerList : 1);
    const delayMs = Math.max(0, (-1_000 * tokens) / rate);
    if (delayMs > delayMsMax)
      return { kind: "throttled", rejection: tooFast(tenant, rate), retryAfterSeconds: Math.ceil(delayMs / 1_000) };
    const rejection = this.#open.takeUntilClose(key, holder);
    if (rejection !== null) return { kind: "throttled", rejection, retryAfterSeconds: 1 };
    this.#buckets.set(key, { tokens, filledAt: now });
    return { kind: "admitted", delayMs };
  }

  #countTokens(key: string, rate: number, now: number): number {
    const { tokens = Infinity, filledAt = now } = this.#buckets.get(key) ?? {};
    return Math.min(burstSeconds * rate, tokens + (rate * (now - filledAt)) / 1_000);
  }
}

function tooFast(tenant: string | undefined, rate: number): Rejection {
  if (tenant === undefined) return reject("too_many", `your access allows ${rate} requests a second`, "wait and try again");
  const hint = `wait and try again, or ask an operator for: aether tenant set ${tenant} --requests N`;
  return reject("too_many", `tenant ${tenant} sends more than its ${rate} requests a second`, hint);
}
