/** Routes that look at the whole fleet, now or before. They show what the asked member has, and need no quorum. */
import * as Schema from "effect/Schema";
import { text } from "../../kernel/fields.ts";
import { named, wholeNumber } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { Found, Moments, Overview } from "./shapes.ts";

const whole = Schema.optionalKey(wholeNumber(0, Number.MAX_SAFE_INTEGER));
const words = Schema.optionalKey(text(300));

export const overviewRoutes = routeGroup("overview", "The fleet at a glance, now and before.", {
  get: route({
    method: "GET",
    path: "/v1/overview",
    roles: readers,
    tenants: "own",
    summary: "The verdict, all nodes, running operations and the newest entries",
    description: "With `at`, as it was after that entry. A tenant's people get only what is theirs, and no nodes or members.",
    raw: "application/json",
    query: { at: whole },
    success: Overview,
  }),
  stream: route({
    method: "GET",
    path: "/v1/overview/stream",
    roles: readers,
    tenants: "own",
    summary: "The overview, then its changes, one a line",
    description:
      '{"t": "overview", …} replaces all that the reader knows; {"t": "changes", …} has what differs, and comes at least every 2 s. ' +
      "To resume, connect to any member with `after`, the last `index` seen: `entries` then begin after it.",
    raw: "application/x-ndjson",
    query: { after: whole },
    success: named("OverviewFrame", Schema.Struct({ t: Schema.Literals(["overview", "changes"]) })),
  }),
  moments: route({
    method: "GET",
    path: "/v1/moments",
    roles: readers,
    summary: "How far back `at` reaches, and the entry of a time",
    description: "With `time`, `found` is the last entry until then; with `index`, that entry. 410 `compacted` before `oldest`.",
    query: { time: whole, index: whole },
    success: Moments,
  }),
  search: route({
    method: "GET",
    path: "/v1/events/search",
    roles: readers,
    tenants: "own",
    summary: "Search the log, newest first",
    description:
      "All filters must match. `q`: words in the event, actor or cause, in any letter case. `for`: things (node/n2), separated by commas; " +
      "* is any text. `since` and `until` are times, `after` and `before` indexes. " +
      "A request reads a bounded part of the log, so a page may be empty and still have `next`.",
    query: {
      q: words,
      noun: words,
      for: Schema.optionalKey(text(1_000)),
      actor: words,
      since: whole,
      until: whole,
      before: whole,
      after: whole,
      limit: Schema.optionalKey(wholeNumber(1, 200)),
    },
    success: Found,
  }),
});
