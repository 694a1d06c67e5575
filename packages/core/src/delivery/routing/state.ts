import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table } from "../../kernel/world.ts";
import type { RoutingEvent } from "./events.ts";
import { hasCloudTls, usesHttp2 } from "./features.ts";
import { pageBytesOf, passwordPathsOf } from "./guards.ts";
import { wildcardOver, isHttp } from "./plan.ts";
import type { Maintenance, Routing, RoutingReport } from "./spec.ts";

export interface RoutingRow {
  /** From 1; it grows by one with each change. */
  readonly revision: number;
  /** The index of its first entry. A receipt from an earlier view is about a routing that was removed. */
  readonly created: number;
  readonly routing: Routing;
  /** The newest receipt of each entrance. */
  readonly reports: readonly { readonly entrance: string; readonly stamp: Stamp; readonly state: RoutingReport }[];
  readonly maintenance?: Maintenance;
  /** The revision of each secret with passwords that the cluster holds. A change makes the entrances read that secret again. */
  readonly passwordRevisions?: Readonly<Record<string, number>>;
}

export const routingsMax = 1_000;
/** The receipt of an entrance that is so far behind is dropped: it may have closed long ago. */
const revisionsKept = 16;

export const routings: Table<RoutingRow, "host" | "wildcard" | "port" | "tenant" | "needs" | "secret"> = {
  name: "routing",
  indexes: {
    host: ({ routing }) => [...new Set(routing.routes.filter(isHttp).map(({ host }) => host))],
    wildcard: ({ routing }) => [...new Set(routing.routes.filter(isHttp).map(({ host }) => wildcardOver(host)))],
    needs: ({ routing }) => [
      ...(usesHttp2(routing) ? ["haproxy"] : []),
      ...(passwordPathsOf(routing).length > 0 ? ["passwords"] : []),
      ...(routing.routes.some(hasCloudTls) ? ["cloud"] : []),
      ...(pageBytesOf(routing.routes) > 0 ? ["pages"] : []),
    ],
    secret: ({ routing }) => passwordPathsOf(routing),
    port: ({ routing }) => routing.routes.flatMap((route) => (isHttp(route) ? [] : [String(route.port)])),
    tenant: ({ routing }) => (routing.tenant === null ? [] : [routing.tenant]),
  },
};

export function evolveRouting(row: RoutingRow | undefined, event: RoutingEvent, { index }: EventContext): RoutingRow | undefined {
  switch (event.type) {
    case "RoutingSet": {
      const { revision, routing } = event;
      return {
        ...row,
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
    case "RoutingMaintenanceSet": {
      if (row === undefined) throw new Error(`${event.type} of routing ${event.id}, which does not exist`);
      const { maintenance: _before, ...rest } = row;
      return { ...rest, revision: event.revision, ...(event.maintenance !== null && { maintenance: event.maintenance }) };
    }
    case "RoutingPasswordsChanged":
      if (row === undefined) throw new Error(`${event.type} of routing ${event.id}, which does not exist`);
      return { ...row, passwordRevisions: event.revisions };
    case "RoutingRemoved":
      return undefined;
    default:
      throw foreignEvent("routing", event);
  }
}
