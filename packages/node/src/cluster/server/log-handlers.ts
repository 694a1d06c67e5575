/** Handlers of the routes that read the event log. */
import { feedRoutes, logRoutes } from "@aether/core/internal/api/log-routes";
import { hideEntry } from "@aether/core/internal/api/viewer-filter";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity, RecordedEntry } from "@aether/core/internal/kernel/event";
import { mayReadValues } from "@aether/core/internal/kernel/private-fields";
import type { World } from "@aether/core/internal/kernel/world";
import { ownEvents } from "@aether/core/internal/workloads/tenant/tenant-visibility";
import { feedsMax, followEvents, parseFeedQuery, sendEvents, type FeedQuery } from "../../base/http/events-feed.ts";
import { handleLong, handleRaw, type Handler } from "./handler.ts";
import { listAudit, listHistory, type LogParts } from "./lists.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";
import { shareKeyOf } from "@aether/core/internal/identity/scope/rights";
import { isConfined, tenantOf } from "@aether/core/internal/kernel/tenancy";
import { TenantShares } from "../../base/http/tenant-shares.ts";

/** So that no tenant or grant, nor all of them, takes every feed of a member. */
const tenantFeedsMax = { each: 16, all: feedsMax - 64 };

export function logHandlers(): Handler<LogParts>[] {
  let feeds = 0;
  const tenantFeeds = new TenantShares("feeds", tenantFeedsMax);
  return [
    handleLong(logRoutes.routes.history, (d, { params, query, caller }) => listHistory(d, params.noun, params.id, query, caller)),
    handleLong(logRoutes.routes.audit, (d, { query, caller }) => listAudit(d, query, caller)),
    handleRaw(feedRoutes.routes.events, ({ store }, { res, call }) => {
      const query = parseFeedQuery(call.url.searchParams);
      if ("rejected" in query) return query;
      if (feeds >= feedsMax) return reject("too_many", `${feedsMax} feeds are open at this node`, "ask another node, or later");
      const isFiltered = isConfined(worldFor(store.world, call.caller), call.caller);
      if (isFiltered && !isFromNowOn(query)) return refusePast(call.caller);
      const key = shareKeyOf(store.world, call.caller);
      const refusal = key === undefined ? null : tenantFeeds.takeUntilClose(key, res);
      if (refusal !== null) return refusal;
      feeds++;
      res.once("close", () => void feeds--);
      if (isFiltered)
        return void followEvents(store, { ...query, censor: (entry) => ownEntry(store.world, call.caller, entry) }, res);
      const allowed = mayReadValues(call.caller) ? query : { ...query, censor: hideEntry };
      return query.follow ? void followEvents(store, allowed, res) : sendEvents(store, allowed, res);
    }),
  ];
}

/** Reading the past would have a member walk the whole log for a few events, and `limit` count others'. */
const isFromNowOn = ({ follow, from, limit, thing }: FeedQuery): boolean => follow && (from ?? limit ?? thing) === null;

const refusePast = (caller: Identity): Rejection =>
  reject(
    "forbidden",
    `${tenantOf(caller) === undefined ? "you" : "a tenant's people"} may only follow the log from now on`,
    "see: aether workload history NAME",
  );

function ownEntry(world: World, caller: Identity, entry: RecordedEntry): RecordedEntry | undefined {
  const events = ownEvents(worldFor(world, caller), caller, entry.index, entry.events);
  if (events.length === 0) return undefined;
  return mayReadValues(caller) ? { ...entry, events } : hideEntry({ ...entry, events });
}
