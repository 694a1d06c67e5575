/** Handlers of `aether why` and `aether diff --from`. Their code is loaded at the first request. */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { whyRoutes } from "@aether/core/internal/monitoring/why/routes";
import { waitUntil } from "@aether/system/internal/wait";
import { TenantShares } from "../../base/http/tenant-shares.ts";
import { readPoint } from "../../cluster/gateway/operations.ts";
import type { WorldParts } from "../../cluster/server/declared-handlers.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import type { Past } from "../history/past.ts";
import type { TelemetryService } from "../telemetry/service.ts";
import { shareKeyOf } from "@aether/core/internal/identity/scope/rights";

interface WhyParts extends WorldParts {
  readonly past: Past;
  readonly telemetry: Pick<TelemetryService, "ownTraffic" | "readRecentTraffic">;
}

/** Each request holds some megabytes of the log while it runs. Tenants have as many again, so they cannot keep operators out. */
const requestsMax = 8;
const turnWaitMs = 5_000;

export function whyHandlers(): Handler<WhyParts>[] {
  const ofTenants = new TenantShares("explanations", { each: 2, all: requestsMax });
  let running = 0;

  const takeTurn = (tenant: string | undefined): (() => void) | Rejection => {
    if (tenant !== undefined) return ofTenants.take(tenant);
    if (running >= requestsMax)
      return reject("too_many", `${requestsMax} explanations are being made at this member`, "try again");
    running++;
    return () => void running--;
  };

  /** The jobs of one pipeline often fail together, and an explanation takes only a moment. */
  const awaitTurn = (tenant: string | undefined): Promise<(() => void) | Rejection> =>
    waitUntil(() => takeTurn(tenant), turnWaitMs, { isDone: (turn) => !("rejected" in turn) });

  async function inTurn<A>(parts: WhyParts, caller: Identity, isStale: boolean, work: () => Promise<A>): Promise<A | Rejection> {
    const index = await readPoint(parts, isStale ? "stale" : "linearizable");
    const release = typeof index === "number" ? await awaitTurn(shareKeyOf(parts.store.world, caller)) : index;
    return "rejected" in release ? release : work().finally(release);
  }

  return [
    handle(whyRoutes.routes.explain, (parts, { query, caller }) =>
      inTurn(parts, caller, query.consistency === "stale", async () => {
        const { answerWhy } = await import("./answer-why.ts");
        const trafficOf = (service: string, lastMs: number) => parts.telemetry.ownTraffic(service, lastMs);
        const { countsOf } = await parts.telemetry.readRecentTraffic();
        return answerWhy(parts.store, { thing: query.thing, caller, now: parts.clock(), trafficOf, countsOf });
      }),
    ),
    handle(whyRoutes.routes.changes, (parts, { query, caller, res }) =>
      inTurn(parts, caller, query.consistency === "stale", async () => {
        const { answerChanges } = await import("./answer-changes.ts");
        return answerChanges(parts, query, caller, () => !res.destroyed);
      }),
    ),
  ];
}
