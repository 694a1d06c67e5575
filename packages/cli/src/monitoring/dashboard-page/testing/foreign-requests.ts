/** Every change that a tenant's session may ask for, aimed at the things of the tenant `rival` that access.process.test.ts makes. */

export interface RivalThings {
  /** Of the workload `ledger`. */
  readonly spec: object;
  readonly placement: string;
  readonly volume: string;
  readonly job: string;
  readonly operation: string;
  readonly services: readonly object[];
}

const post = (prefix: string, ...verbs: string[]) => verbs.map((verb) => [`POST ${prefix}/${verb}`, {}] as const);

/** Each is valid, so that it is refused for whose it is. Uploads are missing: an artifact's name belongs to the tenant that gives it. */
export const foreignRequests = (rival: RivalThings): readonly (readonly [line: string, body?: object])[] => [
  ["PUT /v1/workloads/ledger", { spec: rival.spec }],
  ...post("/v1/workloads/ledger", "stop", "start", "restart", "recover", "remove"),
  ["PUT /v1/objects", { objects: [{ kind: "workload", name: "ledger", spec: rival.spec }], revision: "0".repeat(16) }],
  ["DELETE /v1/artifacts/books@rival"],
  ["PUT /v1/applications/bank", { services: rival.services, tenant: "rival" }],
  ...post("/v1/applications/bank", "stop", "start", "restart", "backups", "expire"),
  ["POST /v1/application-copies/stolen", { original: "bank", source: { kind: "present" } }],
  [`POST /v1/volumes/${rival.volume}/switchover`, {}],
  ["POST /v1/applications/bank/restore", { backup: "0123abcd" }],
  ...post("/v1/app-services/vault", "stop", "start", "restart"),
  ...post("/v1/workload-instances/ledger.0", "stop", "start", "restart"),
  ["PUT /v1/routings/vault/maintenance", { retryAfterMs: 60_000 }],
  ["DELETE /v1/routings/vault/maintenance"],
  ["POST /v1/app-services/vault/scale", { total: 2, cause: "test" }],
  ["POST /v1/app-services/vault/revert", {}],
  ["DELETE /v1/app-services/vault"],
  ...post("/v1/deployments/vault.1", "promote", "pause", "resume", "rollback", "complete"),
  ["DELETE /v1/secrets/tenants/rival/combination"],
  ["POST /v1/volumes/strongbox/grow", { sizeBytes: 2 ** 25 }],
  ["DELETE /v1/volumes/strongbox"],
  [`POST /v1/volumes/${rival.volume}/promote`, { maxLossMs: 0 }],
  [`POST /v1/volumes/${rival.volume}/jobs`, { task: { kind: "snapshot", name: "stolen" } }],
  [`POST /v1/volume-jobs/${rival.job}/cancel`, {}],
  ["PUT /v1/volume-migrations/0123abcd", { volume: rival.volume }],
  ["PUT /v1/migrations/0123abce", { placement: rival.placement }],
  [`POST /v1/operations/${rival.operation}/cancel`, {}],
  ["POST /v1/vm-backups/ledger.0", {}],
  ["POST /v1/vm-backups/ledger.0/drill", {}],
  ["POST /v1/vm-backups/ledger.0/restore", { backup: "0123abcd" }],
  ["PUT /v1/vm-snapshots/ledger.0.stolen", {}],
  ["DELETE /v1/vm-snapshots/ledger.0.stolen"],
  ["POST /v1/vm-snapshots/ledger.0.stolen/revert", {}],
  ["POST /v1/vm-snapshots/ledger.0.stolen/clone", { workload: "copy" }],
  ["POST /v1/git-sources/rivals-repo/suspend", { reason: "test" }],
  ["POST /v1/git-sources/rivals-repo/approve", { digest: "0".repeat(16) }],
  ...post("/v1/git-sources/rivals-repo", "resume", "sync"),
  ["GET /v1/git-sources/rivals-repo/patch"],
  ["POST /v1/git-sources/rivals-repo/patch", { objects: [] }],
];
