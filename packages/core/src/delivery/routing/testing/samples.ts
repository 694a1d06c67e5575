import { RoutingMaintenanceSet, RoutingPasswordsChanged, RoutingRemoved, RoutingReported, RoutingSet } from "../events.ts";
import { defaultDrain } from "../plan.ts";
import type { Routing } from "../spec.ts";

export const canary: Routing = {
  tenant: null,
  routes: [
    { host: "shop.example.com", path: "/", tls: "acme" },
    { host: "admin.example.com", path: "/shop", tls: { secret: "admin-tls" } },
    { port: 5432 },
  ],
  sides: [
    { name: "r1", weight: 9_500, instances: [{ id: "shop-r1.0.5f3a9c1e", host: "10.0.0.5", port: 20_001 }] },
    { name: "r2", weight: 500, instances: [{ id: "shop-r2.0.77aa01b2", host: "fd00::6", port: 20_002 }] },
  ],
  rules: [{ by: "header", name: "X-Aether-Side", value: "candidate", side: "r2" }],
  sticky: "d2",
  drain: defaultDrain,
  concurrency: 0,
};

const stamp = { epoch: { generation: 1, index: 40 }, boot: "boot-1", sequence: 7 };

export const samples = [
  RoutingSet.of("shop", { revision: 4, routing: canary }),
  RoutingReported.of("shop", { entrance: "edge-1", stamp, state: { revision: 4, draining: ["shop-r1.1.0c4d22e9"] } }),
  RoutingMaintenanceSet.of("shop", { revision: 5, maintenance: { retryAfterMs: 300_000, allow: ["192.0.2.0/24"] } }),
  RoutingPasswordsChanged.of("shop", { revisions: { "shop/visitors": 2 } }),
  RoutingRemoved.of("shop", {}),
];
