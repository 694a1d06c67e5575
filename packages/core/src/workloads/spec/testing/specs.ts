import type { Template, WorkloadSpec } from "../spec.ts";

export const MiB = 2 ** 20;
export const GiB = 2 ** 30;

export const templateOf = (changes: Partial<Template> = {}): Template => ({
  kind: "process",
  command: ["sleep", "600"],
  resources: { cpuMillis: 100, memoryBytes: 128 * MiB, diskBytes: 0 },
  ports: [],
  environment: {},
  files: [],
  volumes: [],
  mounts: [],
  restart: { when: "on-failure", attempts: null, delayMs: 1_000, delayMaxMs: 60_000 },
  stop: { signal: "SIGTERM", graceMs: 5_000 },
  singleton: false,
  ...changes,
});

export const specOf = (changes: Partial<WorkloadSpec> = {}, template: Partial<Template> = {}): WorkloadSpec => ({
  type: "service",
  replicas: 1,
  labels: {},
  priority: 50,
  constraints: { pool: "default", classes: [], nodes: [], labels: {}, notLabels: {} },
  maxUnavailable: 1,
  template: templateOf(template),
  ...changes,
});
