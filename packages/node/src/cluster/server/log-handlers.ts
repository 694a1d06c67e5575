/** Handlers of the routes that read the event log. */
import { feedRoutes, logRoutes } from "@aether/core/internal/api/log-routes";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity, RecordedEntry } from "@aether/core/internal/kernel/event";
import type { World } from "@aether/core/internal/kernel/world";
import { ownEvents } from "@aether/core/internal/workloads/tenant/tenant-visibility";
import { mayReadEvidence, withoutEvidence } from "@aether/core/internal/maintenance/operation/evidence";
import type { OperationDeps } from "../gateway/operations.ts";
import { feedsMax, followEvents, parseFeedQuery, sendEvents, type FeedQuery } from "../../base/http/events-feed.ts";
import { handleLong, handleRaw, type Handler } from "./handler.ts";
import { listAudit, listHistory } from "./lists.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";
import { shareKeyOf } from "@aether/core/internal/identity/scope/rights";

/** So that no tenant, nor all of them, takes every feed of a member. */
const tenantFeedsMax = { each: 16, all: feedsMax - 64 };

export function logHandlers(): Handler<OperationDeps>[] {
  let feeds = 0;
  const tenantFeeds = new Map<object, string>();
  return [
    handleLong(logRoutes.routes.history, (d, { params, query, caller }) => listHistory(d, params.noun, params.id, query, caller)),
    handleLong(logRoutes.routes.audit, (d, { query, caller }) => listAudit(d, query, caller)),
    handleRaw(feedRoutes.routes.events, ({ store }, { res, call }) => {
      const query = parseFeedQuery(call.url.searchParams);
      if ("rejected" in query) return query;
      if (feeds >= feedsMax) return reject("too_many", `${feedsMax} feeds are open at this node`, "ask another node, or later");
      const tenant = shareKeyOf(store.world, call.caller);
      const refusal = tenant === undefined ? null : tenantRefusal(query, [...tenantFeeds.values()], tenant);
      if (refusal !== null) return refusal;
      feeds++;
      res.once("close", () => {
        feeds--;
        tenantFeeds.delete(res);
      });
      if (tenant !== undefined) {
        tenantFeeds.set(res, tenant);
        return void followEvents(store, { ...query, censor: (entry) => ownEntry(store.world, call.caller, entry) }, res);
      }
      const allowed = mayReadEvidence(call.caller) ? query : { ...query, censor: withoutEvidence };
      return query.follow ? void followEvents(store, allowed, res) : sendEvents(store, allowed, res);
    }),
  ];
}

/** `open`: the tenant of each open feed. Reading the past would have a member walk the whole log for a few events, and `limit` count others'. */
function tenantRefusal({ follow, from, limit, thing }: FeedQuery, open: readonly string[], tenant: string): Rejection | null {
  if (!follow || (from ?? limit ?? thing) !== null)
    return reject(
      "forbidden",
      `${tenant.startsWith("~") ? "you" : "a tenant's people"} may only follow the log from now on`,
      "see: aether workload history NAME",
    );
  const isFull = open.length >= tenantFeedsMax.all || open.filter((each) => each === tenant).length >= tenantFeedsMax.each;
  return isFull ? reject("too_many", "this node has no more feeds for your tenant", "close one, or ask another node") : null;
}

function ownEntry(world: World, caller: Identity, entry: RecordedEntry): RecordedEntry | undefined {
  const events = ownEvents(worldFor(world, caller), caller, entry.index, entry.events);
  return events.length === 0 ? undefined : { ...entry, events };
}
