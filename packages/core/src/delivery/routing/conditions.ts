import { entrances } from "../ingress/state.ts";
import type { Condition } from "../../kernel/condition.ts";
import type { RoutingRow } from "./state.ts";

/** It does not fire for an entrance that is open but silent: the alert of that node covers the case. */
export const routesUnserved: Condition<RoutingRow> = {
  name: "routes-unserved",
  about: "a service has routes, and no node is an entrance",
  severity: "warning",
  forMs: 30_000,
  check: ({ routing }, name, world) =>
    routing.routes.length === 0 || world.count(entrances) > 0
      ? null
      : {
          summary: `the routes of ${name} lead nowhere: no node is an entrance`,
          next: { when: "to open one", command: "aether ingress open NODE" },
          needsPerson: true,
        },
};
