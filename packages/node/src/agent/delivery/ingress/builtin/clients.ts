/** One pool's counts by client, and its failed requests. `haproxy/counters.ts` gets the same from HAProxy. */
import { clientGroups, countedRoutesMax } from "@aether/core/internal/delivery/routing/bounds";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { latencyBucket } from "@aether/core/internal/delivery/routing/latency";
import { rememberedMs, requestCharsMax } from "../failed-requests.ts";
import { parseVisitor } from "../networks.ts";
import type { ProxyReading } from "../ports.ts";

const failuresMax = 64;
const djb2Seed = 5_381;

/**
 * The group that HAProxy's `ipmask(32,64),djb2,mod(8)` gives, so that a client has one group at all entrances. The hash multiplies by 33,
 * which changes no remainder of 8. One IPv6 client has a whole /64.
 */
export function clientGroupOf(address: string): number {
  const { bits = 32, value = 0n } = parseVisitor(address) ?? {};
  let sum = djb2Seed;
  for (let rest = bits === 32 ? value : value >> 64n; rest > 0n; rest >>= 8n) sum += Number(rest & 255n);
  return sum % clientGroups;
}

/** How one request has ended. */
export type Outcome =
  | { readonly kind: "answered"; readonly status: number; readonly latencyMs: number }
  /** The instance took the request, and gave no valid answer. */
  | { readonly kind: "broken" };

const newRouteCounts = (route: string) => ({
  route,
  requests: 0,
  errors: 0,
  requestsByClient: Array.from({ length: clientGroups }, () => 0),
  errorsByClient: Array.from({ length: clientGroups }, () => 0),
});

export class ClientCounts {
  readonly #groups = Array.from({ length: clientGroups }, () => ({
    requests: 0,
    errors: 0,
    latency: [...noTraffic.latency],
    hung: 0,
  }));
  /** The oldest first. */
  readonly #failures = new Map<string, { readonly count: number; readonly until: number }>();
  readonly #routes = new Map<string, ReturnType<typeof newRouteCounts>>();
  #clientErrors = 0;

  read(): Pick<ProxyReading, "clients" | "clientErrors" | "failures" | "routes"> {
    for (const [request, { until }] of this.#failures) if (until < performance.now()) this.#failures.delete(request);
    return {
      clients: this.#groups,
      clientErrors: this.#clientErrors,
      failures: Array.from(this.#failures, ([request, { count }]) => ({ request, count })),
      ...(this.#routes.size > 0 && { routes: [...this.#routes.values()] }),
    };
  }

  /** The request counts as hung until the returned function is given an answer. */
  begin(address: string, request: string, route?: string): (outcome: Outcome) => void {
    const client = clientGroupOf(address);
    const group = this.#groups[client]!;
    group.hung++;
    return (outcome) => {
      group.requests++;
      const hasFailed = outcome.kind === "broken" || outcome.status >= 500;
      if (hasFailed) group.errors++;
      if (route !== undefined) this.#countRoute(route, client, hasFailed);
      if (outcome.kind === "broken") return;
      group.hung--;
      const bucket = latencyBucket(Math.round(outcome.latencyMs));
      group.latency[bucket] = (group.latency[bucket] ?? 0) + 1;
      if (outcome.status >= 500) this.#remember(request.slice(0, requestCharsMax));
      else if (outcome.status >= 400) this.#clientErrors++;
    };
  }

  /** A route is counted from its first error on, so healthy routes add nothing to a reading. */
  #countRoute(route: string, client: number, hasFailed: boolean): void {
    if (hasFailed && !this.#routes.has(route) && this.#routes.size < countedRoutesMax)
      this.#routes.set(route, newRouteCounts(route));
    const counts = this.#routes.get(route);
    if (counts === undefined) return;
    counts.requests++;
    counts.requestsByClient[client]!++;
    if (!hasFailed) return;
    counts.errors++;
    counts.errorsByClient[client]!++;
  }

  #remember(request: string): void {
    const count = (this.#failures.get(request)?.count ?? 0) + 1;
    this.#failures.delete(request);
    this.#failures.set(request, { count, until: performance.now() + rememberedMs });
    const [oldest = ""] = this.#failures.keys();
    if (this.#failures.size > failuresMax) this.#failures.delete(oldest);
  }
}
