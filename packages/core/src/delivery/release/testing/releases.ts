import { specOf } from "../../../workloads/spec/testing/specs.ts";
import type { ServiceRelease } from "../release.ts";
import type { Rollout } from "../rollout.ts";

export const releaseOf = (number: number): ServiceRelease => ({
  number,
  version: `1.${number}`,
  spec: specOf({}, { ports: [{ name: "http", protocol: "http" }], environment: { RELEASE: String(number) } }),
  routes: [{ host: "shop.example.com", path: "/" }],
  drain: { requestsMs: 30_000, connectionsMs: 300_000 },
  concurrency: 0,
  inPlace: false,
});

export const rolloutOf = (): Rollout => ({
  strategy: "canary",
  steps: [
    { size: 500, split: 500, observeMs: 300_000, gate: false },
    { size: 10_000, split: 10_000, observeMs: 0, gate: true },
  ],
  matches: [{ by: "header", name: "x-beta", value: "yes" }],
  holdMs: 300_000,
  shrinks: false,
  minRequests: 50,
  maxErrorRate: 100,
  maxLatencyMs: 500,
  evaluateMs: 10_000,
  healthyMs: 10_000,
  startMs: 300_000,
  deadlineMs: 600_000,
  gateMs: null,
});
