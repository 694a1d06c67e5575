import {
  AddressRemoved,
  AddressSet,
  EndpointListed,
  EndpointUnlisted,
  FeedObserved,
  FeedRemovalOrdered,
  FeedRemoved,
  FeedSet,
} from "../events.ts";

const ports = [{ name: "sql", protocol: "tcp", port: 5432 }] as const;

export const samples = [
  EndpointListed.of("db.0.5f3a9c1e", { endpoint: { node: "a1", pool: "default", tenant: "shop", host: "10.0.0.7", ports } }),
  EndpointUnlisted.of("db.0.5f3a9c1e", {}),
  AddressSet.of("api", {
    address: {
      tenant: "shop",
      ports: [{ name: "http", protocol: "http", port: 8000, isFixed: false }],
      sides: [
        { workload: "api-r1", weight: 9_500 },
        {
          workload: "api-r2",
          weight: 500,
          check: { port: "http", timeoutMs: 2_000, path: "/ready", isTls: false, headers: { Host: "api.example.com" } },
        },
      ],
      hasContainers: false,
      drainMs: 30_000,
    },
  }),
  AddressRemoved.of("api", {}),
  FeedSet.of("office", {
    target: {
      type: "dns",
      server: "10.0.0.53:53",
      zone: "example.org",
      domain: "aether.example.org",
      keyName: "aether",
      algorithm: "hmac-sha256",
      secret: "${secrets:dns/office}",
      tenants: ["shop"],
    },
  }),
  FeedRemovalOrdered.of("office", {}),
  FeedObserved.of("office", { order: 41, fault: "10.0.0.53:53 does not answer" }),
  FeedRemoved.of("office", {}),
];
