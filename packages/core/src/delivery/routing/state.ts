import { routingNeeds } from "../ingress/abilities.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table } from "../../kernel/world.ts";
import type { RoutingEvent } from "./events.ts";
import { level6RouteKeys, usesHttp2 } from "./features.ts";
import { wildcardOver } from "./plan.ts";
import { isHttp, type Routing, type RoutingReport } from "./spec.ts";

export interface RoutingRow {
  /** From 1; it grows by one with each change. */
  readonly revision: number;
  /** The index of its first entry. A receipt from an earlier view is about a routing that was removed. */
  readonly created: number;
  readonly routing: Routing;
  /** The newest receipt of each entrance. */
  readonly reports: readonly { readonly entrance: string; readonly stamp: Stamp; readonly state: RoutingReport }[];
}

export const routingsMax = 1_000;
/** The receipt of an entrance that is so far behind is dropped: it may have closed long ago. */
const revisionsKept = 16;

export const routings: Table<RoutingRow, "host" | "wildcard" | "port" | "tenant" | "needs"> = {
  name: "routing",
  indexes: {
    host: ({ routing }) => [...new Set(routing.routes.filter(isHttp).map(({ host }) => host))],
    wildcard: ({ routing }) => [...new Set(routing.routes.filter(isHttp).map(({ host }) => wildcardOver(host)))],
    needs: ({ routing }) => [
      ...(level6RouteKeys(routing).length > 0 ? [routingNeeds.level6] : []),
      ...(usesHttp2(routing) ? [routingNeeds.haproxy] : []),
    ],
    port: ({ routing }) => routing.routes.flatMap((route) => (isHttp(route) ? [] : [String(route.port)])),
    tenant: ({ routing }) => (routing.tenant === null ? [] : [routing.tenant]),
  },
};

export function evolveRouting(row: RoutingRow | undefined, event: RoutingEvent, { index }: EventContext): RoutingRow | undefined {
  switch (event.type) {
    case "RoutingSet": {
      const { revision, routing } = event;
      return {
        revision,
        created: row?.created ?? index,
        routing,
        reports: row?.reports.filter(({ state }) => state.revision >= revision - revisionsKept) ?? [],
      };
    }
    case "RoutingReported": {
      if (row === undefined) throw new Error(`${event.type} of routing ${event.id}, which does not exist`);
      const { entrance, stamp, state } = event;
      return { ...row, reports: [...row.reports.filter((other) => other.entrance !== entrance), { entrance, stamp, state }] };
    }
    case "RoutingRemoved":
      return undefined;
    default:
      throw foreignEvent("routing", event);
  }
}
