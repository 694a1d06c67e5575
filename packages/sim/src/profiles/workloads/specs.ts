/** The workloads and nodes of a run. Memory is the only scarce resource, so the checks need no formula to tell what fits. */
import type { Offer } from "@aether/core/internal/workloads/bid/protocol";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import type { Stream } from "../../world/stream.ts";

export const tenant = "shop";
export const periodMs = 20_000;

const kinds: Readonly<Record<string, readonly [Partial<WorkloadSpec>, Partial<Template>?]>> = {
  web: [{ spread: { by: "node", strict: false } }],
  api: [{ tenant }, { health: { type: "exec", command: ["true"], intervalMs: 3_000, timeoutMs: 500, graceMs: 0, failures: 2 } }],
  cache: [{ tenant, priority: 45 }],
  db: [{ priority: 60 }, { singleton: true }],
  lock: [{}, { singleton: true }],
  store: [{}, { volumes: [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" }] }],
  edge: [{}, { command: ["rare"], ports: [{ name: "http", protocol: "http", host: 80 }] }],
  fragile: [{}, { restart: { when: "never", attempts: null, delayMs: 0, delayMaxMs: 0 } }],
  urgent: [{ priority: 90 }],
  filler: [{ priority: 10 }],
  logs: [{ type: "daemon", replicas: 1 }],
  once: [{ type: "job" }],
  tick: [{ type: "job", replicas: 1, schedule: { cron: `*/${periodMs / 1_000} * * * * *`, timeZone: "UTC" } }],
};
export const workloadNames = Object.keys(kinds);

export function drawSpec(name: string, draw: Stream): WorkloadSpec {
  const [spec, template] = kinds[name] ?? [];
  const replicas = 1 + draw.below(3);
  return specOf(
    { replicas, maxUnavailable: draw.pick([1, 1, 2]), ...spec },
    {
      resources: { cpuMillis: 100, memoryBytes: draw.pick([0.5, 1, 1, 2]) * GiB, diskBytes: 0 },
      restart: { when: "on-failure", attempts: null, delayMs: 500, delayMaxMs: 4_000 },
      stop: { signal: "SIGTERM", graceMs: 8_000 },
      ...template,
      ...(name === "lock" && replicas > 1 && { whenCutOff: replicas === 2 ? "run" : "stop" }),
      ...(name === "store" && replicas > 1 && { singleton: true }),
    },
  );
}

export const singletonOnEach = (nodes: number, draw: Stream): WorkloadSpec => ({
  ...drawSpec("db", draw),
  replicas: nodes,
  spread: { by: "node", strict: true },
});

const numberOf = (node: string): number => Number(node.slice(1));

/** The memory that instances may reserve. */
export const roomOf = (node: string): number => (numberOf(node) % 3 === 0 ? 7 : 4) * GiB;
export const hasProgram = (node: string, program = ""): boolean => program !== "rare" || numberOf(node) > 2;

/** Of four nodes, one is busy, two are nearly idle, and one reports no load. */
export function loadOf(node: string): Pick<Offer, "load"> {
  const percent = [5, 150, 10][numberOf(node) % 4];
  return percent === undefined ? {} : { load: { percent, pressure: percent / 5, settledCpuMillis: 0 } };
}

export const offerOf = (node: string): Offer => ({
  cpuMillis: { total: 8_000, outside: 0 },
  memoryBytes: { total: roomOf(node) + GiB, outside: GiB },
  diskBytes: { total: 100 * GiB, outside: 0 },
  thermalMargin: [40, 40, 40, 30, 30][numberOf(node)] ?? "unknown",
  wear: numberOf(node) === 2 ? 10 : "unknown",
});
