/**
 * A job belongs to a workload, which names its repository. To read a repository that no workload names, as in a new cluster, a stopped
 * workload stands in. It never runs, and its volume is never made.
 */
import { defaultBackupPolicy, type Repository } from "../../../../workloads/spec/backup.ts";
import type { WorkloadSpec } from "../../../../workloads/spec/spec.ts";

const MiB = 2 ** 20;

export const readerVolumeOf = (workload: string): string => `${workload}.0.none`;

export const readerSpec = (repository: Repository, tenant: string | undefined): WorkloadSpec => ({
  ...(tenant !== undefined && { tenant }),
  type: "job",
  replicas: 1,
  labels: {},
  priority: 50,
  constraints: { pool: "default", classes: [], nodes: [], labels: {}, notLabels: {} },
  maxUnavailable: 1,
  backup: { ...defaultBackupPolicy, repository },
  template: {
    kind: "process",
    command: ["true"],
    resources: { cpuMillis: 100, memoryBytes: 64 * MiB, diskBytes: 0 },
    ports: [],
    environment: {},
    files: [],
    volumes: [{ name: "none", path: "none", sizeBytes: MiB, driver: "folder" }],
    mounts: [],
    restart: { when: "never", attempts: null, delayMs: 1_000, delayMaxMs: 60_000 },
    stop: { signal: "SIGTERM", graceMs: 5_000 },
    singleton: false,
  },
});
